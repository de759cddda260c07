// A container as a process with its own process and mount namespaces, a read-only root and the manifest's user. Its
// command is process 1, so its exit kills whatever `kubectl exec` has started beside it.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { shellWord } from '../../../src/core/errors/step-lines.js';

interface Probe {
  exec?: { command: string[] };
  httpGet?: { path: string; port: string; scheme: string };
  periodSeconds: number;
  failureThreshold: number;
  successThreshold: number;
}

export interface ContainerSpec {
  name: string;
  image: string;
  command: string[];
  envFrom?: { configMapRef?: { name: string }; secretRef?: { name: string } }[];
  env?: { name: string; value?: string; valueFrom?: object }[];
  ports?: { name: string; containerPort: number }[];
  volumeMounts?: { name: string; mountPath: string; readOnly?: boolean }[];
  startupProbe?: Probe;
  livenessProbe?: Probe;
  readinessProbe?: Probe;
  lifecycle?: { preStop?: { exec: { command: string[] } } };
}

export interface Mount {
  from: string;
  to: string;
  isWritable?: boolean;
}

interface Sandbox {
  /** Gets the container's `log`, and the script `exec` that runs a command inside it. */
  dir: string;
  hostname: string;
  network: string;
  address: string;
  user: number;
  restartPolicy: string;
  mounts: Mount[];
  /** The folder of the built package that stands for the image. Absent for Redis. */
  packageDir: string | undefined;
  readEnv(): Record<string, string>;
}

const PACKAGE_FILES = ['bin', 'dist', 'examples', 'node_modules', 'oclif.manifest.json', 'package.json', 'schemas'];
/** A kubelet's back-off grows to five minutes. */
const RESTART_MS = 5000;
/** A probe that has not passed yet is repeated sooner than its period, which shortens the test. */
const FIRST_PERIOD_MS = 1000;

const quote = (words: string[]): string => words.map(shellWord).join(' ');

async function succeeds(program: string, args: string[]): Promise<boolean> {
  return (await once(spawn(program, args, { stdio: 'ignore' }), 'exit'))[0] === 0;
}

export class Container {
  isReady = false;
  starts = 0;
  /** Null while it runs. */
  exitCode: number | null = null;
  private child: ChildProcess | undefined;
  private readonly stopping = new AbortController();
  private readonly finished: Promise<void>;

  constructor(
    readonly spec: ContainerSpec,
    private readonly sandbox: Sandbox,
  ) {
    this.prepareRoot();
    this.finished = this.supervise();
  }

  async stop(graceSeconds: number): Promise<void> {
    this.stopping.abort();
    const deadline = setTimeout(() => this.child?.kill('SIGKILL'), graceSeconds * 1000);
    const hook = this.spec.lifecycle?.preStop;
    if (hook) await succeeds(join(this.sandbox.dir, 'exec'), hook.exec.command);
    const pid = this.exitCode === null ? Number(readFileSync(this.pidFile(), 'utf8')) : 0;
    if (pid > 0) await succeeds('sh', ['-c', `kill -TERM ${pid}`]);
    await this.finished;
    clearTimeout(deadline);
  }

  private pidFile(): string {
    return `/proc/${this.child!.pid}/task/${this.child!.pid}/children`;
  }

  private prepareRoot(): void {
    const { dir, mounts, packageDir } = this.sandbox;
    const root = join(dir, 'root');
    for (const folder of ['opt/bin', 'opt/seqctl']) mkdirSync(join(root, folder), { recursive: true });
    for (const file of ['bin/node', 'seqctl/package.json', 'seqctl/oclif.manifest.json'])
      writeFileSync(join(root, 'opt', file), '');
    symlinkSync('/opt/seqctl/bin/run.js', join(root, 'opt/bin/seqctl'));
    const system = ['/usr', '/bin', '/lib', '/lib64', '/etc', '/dev'].filter((path) => existsSync(path));
    const all: Mount[] = [
      ...system.map((path) => ({ from: path, to: path })),
      { from: process.execPath, to: '/opt/bin/node' },
      ...(packageDir ? PACKAGE_FILES.map((name) => ({ from: join(packageDir, name), to: `/opt/seqctl/${name}` })) : []),
      ...mounts,
    ];
    const lines = all.map(
      ({ from, to, isWritable }) =>
        `${realpathSync(from)} ${root}${to} none rbind,X-mount.mkdir${isWritable ? '' : ',ro'}`,
    );
    writeFileSync(join(dir, 'fstab'), [...lines, `proc ${root}/proc proc X-mount.mkdir`, ''].join('\n'));
  }

  private async supervise(): Promise<void> {
    const { signal } = this.stopping;
    while (!signal.aborted) {
      const running = new AbortController();
      const exited = once(this.start(), 'exit');
      void this.runProbes(running.signal).catch(() => undefined);
      this.exitCode = ((await exited)[0] as number | null) ?? 137;
      running.abort();
      this.isReady = false;
      if (this.exitCode === 0 && this.sandbox.restartPolicy !== 'Always') return;
      await delay(RESTART_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  private start(): ChildProcess {
    const { dir, hostname, network, user } = this.sandbox;
    const env: Record<string, string> = { PATH: '/opt/bin:/usr/bin:/bin', HOME: '/', ...this.sandbox.readEnv() };
    const expand = (text: string): string =>
      text.replace(/\$\$|\$\((\w+)\)/g, (all, name?: string) => (name === undefined ? '$' : (env[name] ?? all)));
    // The manifests take only the pod's name from a field.
    for (const { name, value = '', valueFrom } of this.spec.env ?? []) env[name] = valueFrom ? hostname : expand(value);
    const variables = Object.entries(env).map((pair) => pair.join('='));
    const enter = quote(['chroot', `--userspec=${user}:${user}`, join(dir, 'root'), 'env', '-i', ...variables]);
    const script = `hostname ${hostname} && mount -a -T ${dir}/fstab && exec ${enter} "$@"`;
    const namespaces = [`--net=/run/netns/${network}`, 'unshare', '-mpuf', '--kill-child'];
    const log = openSync(join(dir, 'log'), 'a');
    this.child = spawn('nsenter', [...namespaces, 'sh', '-c', script, '-', ...this.spec.command.map(expand)], {
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    const exec = [
      '#!/bin/sh',
      `pid=$(cat ${this.pidFile()} 2>/dev/null) || { echo 'error: the container is not running' >&2; exit 1; }`,
      `exec nsenter -t $pid -m -p -u -n ${enter} "$@"`,
    ];
    writeFileSync(join(dir, 'exec'), exec.join('\n'), { mode: 0o755 });
    this.starts++;
    this.exitCode = null;
    return this.child;
  }

  /** Rejects when the container exits. */
  private async runProbes(signal: AbortSignal): Promise<void> {
    const { startupProbe, livenessProbe, readinessProbe } = this.spec;
    do await delay(FIRST_PERIOD_MS, undefined, { signal });
    while (startupProbe && !(await this.passes(startupProbe)));
    signal.throwIfAborted();
    this.isReady = readinessProbe === undefined;
    await Promise.all([
      livenessProbe && this.watch(livenessProbe, signal, (isLive) => isLive || this.child!.kill('SIGKILL')),
      readinessProbe && this.watch(readinessProbe, signal, (isReady) => (this.isReady = isReady)),
    ]);
  }

  private async watch(probe: Probe, signal: AbortSignal, report: (isPassing: boolean) => unknown): Promise<void> {
    for (let successes = 0, failures = 0; ;) {
      [successes, failures] = (await this.passes(probe)) ? [successes + 1, 0] : [0, failures + 1];
      signal.throwIfAborted();
      if (successes >= probe.successThreshold || failures >= probe.failureThreshold) report(successes > 0);
      const isEager = probe === this.spec.readinessProbe && !this.isReady;
      await delay(isEager ? FIRST_PERIOD_MS : probe.periodSeconds * 1000, undefined, { signal });
    }
  }

  private passes({ exec, httpGet }: Probe): Promise<boolean> {
    if (exec) return succeeds(join(this.sandbox.dir, 'exec'), exec.command);
    const port = this.spec.ports!.find(({ name }) => name === httpGet!.port)!.containerPort;
    const url = `${httpGet!.scheme.toLowerCase()}://${this.sandbox.address}:${port}${httpGet!.path}`;
    return succeeds('curl', ['-fk', '--noproxy', '*', '-m', '5', url]);
  }
}
