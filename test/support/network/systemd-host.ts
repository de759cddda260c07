// A host whose first process is a real systemd: a container of systemd-nspawn with a network of its own, on a layer in
// memory over this machine's root folder. It starts no service of this machine. It needs root.
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import { mayDeploy, output, PACKAGE, PATH } from './debian-hosts.js';
import { STANDSTILL_MS } from '../patience.js';
import { root } from '../spawn-seq.js';

export const mayBoot = mayDeploy && existsSync('/usr/bin/systemd-nspawn');

/** systemd manages the control groups below its own. So it gets a new one, below that of this process. */
function ownGroups(hostName: string): string[] {
  const own = readFileSync('/proc/self/cgroup', 'utf8');
  const unified = existsSync('/sys/fs/cgroup/unified') ? 'unified' : '';
  const hierarchies = [
    [unified, /^0::(.*)$/m.exec(own)?.[1]],
    ['systemd', /name=systemd:(.*)$/m.exec(own)?.[1]],
  ];
  return hierarchies.flatMap(([name, path]) =>
    path ? [join('/sys/fs/cgroup', name!, path, `seq-${process.pid}-${hostName}`)] : [],
  );
}

export class SystemdHost {
  private readonly groups: string[];
  private readonly container: ChildProcess;
  private said = '';
  /** By default a store is in the host's root, which is an overlay in memory. A printed unit copies the setting. */
  variables: Record<string, string> = { SEQ_VOLATILE_STORE: 'ignore' };

  /**
   * With `neighbour`, which must have booted, both hosts share that host's private network. `mounts` are options of
   * systemd-nspawn, such as `--bind=OUTSIDE:INSIDE`.
   */
  constructor(name: string = 'host', neighbour?: SystemdHost, mounts: readonly string[] = []) {
    this.groups = ownGroups(name);
    const network = neighbour ? `--network-namespace-path=/proc/${neighbour.firstPid()}/ns/net` : '--private-network';
    const folder = mkdtempSync(join(tmpdir(), 'seq-boot-'));
    const script = [
      ...this.groups.map((group) => `mkdir ${group} && echo $$ > ${group}/cgroup.procs`),
      `mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs ${folder} && cd ${folder} && mkdir upper work root`,
      'mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root',
      'rm -rf root/etc/systemd/system/* root/lib/systemd/system/timers.target.wants root/etc/seq root/etc/fstab',
      `echo ${name} > root/etc/hostname`,
      `ln -sf ${PACKAGE}/bin/run.js root/usr/local/bin/seq`,
      `exec systemd-nspawn -D root --register=no --keep-unit ${network} --bind-ro=${root}:${PACKAGE} ` +
        `${mounts.join(' ')} --link-journal=no --boot -- systemd.unit=basic.target systemd.firstboot=off`,
    ];
    this.container = spawn('unshare', ['--mount', 'bash', '-ec', script.join('\n')]);
    for (const stream of [this.container.stdout, this.container.stderr])
      stream?.on('data', (data: Buffer) => (this.said += data.toString()));
  }

  async booted(): Promise<void> {
    await vi.waitUntil(() => /Basic System/.test(this.said) || this.container.exitCode !== null, STANDSTILL_MS);
    if (this.container.exitCode !== null) throw new Error(this.said);
  }

  /** Runs lines there as root, and returns what they wrote. Rejects at the first one that fails. */
  run(lines: string): Promise<string> {
    const inside = ['-t', String(this.firstPid()), '-m', '-u', '-i', '-n', '-p', '-r', '-w'];
    const variables = Object.entries({ PATH, HOME: '/run/home', ...this.variables }).map((pair) => pair.join('='));
    return output('nsenter', [...inside, 'env', '-i', ...variables, 'bash', '-ec', lines]);
  }

  private firstPid(): number {
    const { pid } = this.container;
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
  }

  async close(): Promise<void> {
    if (this.container.exitCode === null) {
      process.kill(this.firstPid(), 'SIGKILL');
      await once(this.container, 'close');
    }
    for (const group of this.groups) spawnSync('find', [group, '-depth', '-type', 'd', '-delete']);
  }
}
