// @module-tag slow
// A sequencer as a container's command, under a limit of tasks, and while its programs are replaced.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  closeSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { kill, processIds, readProc, statOf } from '../../../../src/core/base/processes.js';
import { eventually, until } from '../../../support/patience.js';
import { onFreePort, startRedis } from '../../../support/servers/redis-server.js';
import { bin, environment, newHome, root, runSeq } from '../../../support/spawn-seq.js';

const TOKEN = 'token-0123456789abcdef0123456789abcdef';
const TALLY = join(root, 'examples/tally.mjs');
const BACKUP = ['--backup-every', '1s', '--keep', '20', '--retain-blocks', '10'];
const NAMESPACE = ['unshare', '--pid', '--fork', '--mount-proc', '--kill-child'];

/** The limit counts all tasks of a user, so each sequencer gets a user of its own. */
function limitedTo(tasks: number): string[] {
  const user = String(randomInt(100_000, 2 ** 30));
  return ['setpriv', '--reuid', user, '--regid', user, '--clear-groups', 'prlimit', '--core=0', `--nproc=${tasks}`];
}

const canStart = (prefix: string[]): boolean =>
  spawnSync(prefix[0]!, [...prefix.slice(1), process.execPath, bin, '--version']).status === 0;
const mayLimit = canStart(limitedTo(100));
const mayContain = canStart([...NAMESPACE, ...limitedTo(100)]);

const commandOf = (pid: number): string => readProc(`${pid}/cmdline`).replaceAll('\0', ' ');
const isAlive = (pid: number): boolean => statOf(pid)?.isDead === false;

function descendantsOf(pid: number): number[] {
  const all = processIds().flatMap((one) => statOf(one) ?? []);
  const below = (parent: number): number[] =>
    all.filter((one) => one.parent === parent).flatMap((one) => [one.pid, ...below(one.pid)]);
  return below(pid);
}

/** A cluster of one node, and a folder that any user can write. */
async function openSite(host = '127.0.0.1') {
  const dir = mkdtempSync('/tmp/seq-host-');
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  chmodSync(dir, 0o777);
  const server = await startRedis();
  onTestFinished(() => server.stop());
  const port = await onFreePort(async (free) => free);
  const home = newHome();
  const nodes = { SEQ_NODE: `r1=redis://${host}:${server.port}`, SEQ_NODE_TIMEOUT: '3s', SEQ_TTL: '8s' };
  const seq = (...args: string[]) => runSeq(home, args, { env: nodes });
  expect(await seq('cluster', 'init')).toMatchObject({ code: 0 });
  const request = (path: string, body?: string): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}${path}`, {
      headers: {
        authorization: `Bearer ${TOKEN}`,
        ...(path === '/v1/query' && { 'content-type': 'application/json' }),
      },
      ...(body !== undefined && { method: 'POST', body }),
    });
  const succeeds = (path: string, body?: string): Promise<string> =>
    eventually(async () => {
      const response = await request(path, body);
      const text = await response.text();
      expect(response.status, text).toBe(200);
      return text;
    });
  const commit = async (): Promise<void> => expect(await succeeds('/v1/submit', 'item')).toContain('"height"');
  return {
    dir,
    seq,
    succeeds,
    commit,
    read: (name: string): string => readFileSync(join(dir, name), 'utf8'),
    async readFromBackup(): Promise<void> {
      await until('a trimmed store', async () => {
        await commit();
        return /"firstHeight":[1-9]\d/.test(await succeeds('/v1/status'));
      });
      expect(await succeeds('/v1/blocks?from=1&to=2')).toContain('"hash"');
    },
    start([program, ...args]: string[], variables: Record<string, string> = {}) {
      const own = { SEQ_ID: 'a', SEQ_STORE: join(dir, 'store'), SEQ_HTTP: `127.0.0.1:${port}`, SEQ_EAGER: 'true' };
      const files = ['out', 'err'].map((name) => openSync(join(dir, name), 'a'));
      // The backup is on the store's device, and must still let the nodes trim.
      const env = environment(dir, { SEQ_ACCEPT_SINGLE_COPY: 'true', ...variables, ...nodes, ...own });
      const child = spawn(program!, args, { cwd: dir, env, stdio: ['ignore', ...files] });
      files.forEach((fd) => closeSync(fd));
      const exited = once(child, 'exit');
      onTestFinished(async () => {
        child.kill('SIGKILL');
        await exited;
      });
      return { pid: child.pid!, exited };
    },
  };
}

interface Manifest {
  kind: string;
  data: Record<string, string>;
  spec: { template: { spec: { containers: [{ command: string[] }] } } };
}

test.skipIf(!mayContain)(
  'the printed container, as process 1 within 100 tasks: each process is killed → items commit, and no zombie stays',
  async () => {
    const site = await openSite('localhost');
    const { dir } = site;
    writeFileSync(join(dir, 'http-token'), TOKEN);
    symlinkSync(bin, join(dir, 'seqctl'));
    const child = ['sh', '-c', `sleep 1000 & exec node ${TALLY}`];
    const flags = ['--http', '0.0.0.0:7070', '--http-token-file', join(dir, 'http-token'), '--apply'];
    const printed = await site.seq('service', 'print', 'kubernetes', ...flags, '--', ...child);
    expect(printed.code, printed.stderr).toBe(0);
    const manifests = parseAllDocuments(printed.stdout).map((one) => one.toJS() as Manifest);
    const { data } = manifests.find(({ kind }) => kind === 'ConfigMap')!;
    const [{ command }] = manifests.find(({ kind }) => kind === 'StatefulSet')!.spec.template.spec.containers;
    const variables = {
      ...Object.fromEntries(
        Object.entries(data).map(([name, text]) => [name, text.replace(/^(\/run\/secrets|\/tmp)/, dir)]),
      ),
      PATH: `${dir}:${dirname(process.execPath)}:/usr/sbin:/usr/bin:/bin`,
      SEQ_BACKUP: join(dir, 'backup'),
      SEQ_BACKUP_EVERY: '1s',
      SEQ_KEEP: '20',
      SEQ_RETAIN_BLOCKS: '10',
      SEQ_SNAPSHOT_EVERY: '5',
    };
    const container = [...NAMESPACE, ...limitedTo(100), ...command];
    const first = site.start(container, variables);
    const expectToWork = async (): Promise<void> => {
      await site.commit();
      await site.succeeds('/v1/query', '{}');
      await site.succeeds('/v1/blocks?from=1&to=2');
    };
    await site.readFromBackup();

    const ioProcesses = ['log', 'secrets', 'names', 'snapshots', 'backup'].map((kind) => `io-main.js ${kind}`);
    const ofChild = ['sleep 1000', `node ${TALLY}`];
    const others = ['backup create', 'seq-helper-guard', 'seq-guard', ...ofChild];
    // The arguments of the sequencer also contain the child's command.
    const victimOf = (text: string): number | undefined =>
      descendantsOf(first.pid).find((pid) =>
        ofChild.includes(text) ? commandOf(pid).trim() === text : commandOf(pid).includes(text),
      );
    const victims = [...ioProcesses, ...others];
    await eventually(() => expect(victims.filter((text) => !victimOf(text))).toEqual([]));
    const tasks = descendantsOf(first.pid).flatMap((pid) => readdirSync(`/proc/${pid}/task`));
    // This leaves room for a prune and a readiness probe.
    expect(tasks.length).toBeLessThanOrEqual(80);

    for (const text of victims) {
      const pid = await until(text, () => victimOf(text));
      kill(pid, 'SIGKILL');
      await until('its end', () => !isAlive(pid));
      await expectToWork();
    }
    await eventually(() => expect(others.filter((text) => !victimOf(text))).toEqual([]));
    await eventually(() => expect(descendantsOf(first.pid).filter((pid) => !isAlive(pid))).toEqual([]));

    const [, sequencer] = descendantsOf(first.pid);
    kill(sequencer!, 'SIGKILL');
    expect(await first.exited).toEqual([137, null]);
    const second = site.start(container, variables);
    await expectToWork();
    kill(descendantsOf(second.pid)[0]!, 'SIGTERM');
    expect(await second.exited).toEqual([0, null]);
  },
  400_000,
);

test.skipIf(!mayContain)(
  'a sequencer is process 1 itself, and its child leaves a zombie → the child is restarted',
  async () => {
    const site = await openSite();
    const child = ['sh', '-c', `sleep 1000 & exec ${process.execPath} ${TALLY}`];
    const { pid } = site.start([...NAMESPACE, process.execPath, bin, 'run', '--apply', '--', ...child]);
    const findChild = () => descendantsOf(pid).find((one) => commandOf(one) === `${process.execPath} ${TALLY} `);
    await site.commit();
    const crashed = findChild()!;
    kill(crashed, 'SIGKILL');
    await until('another child', () => (findChild() ?? crashed) !== crashed);
    await site.commit();
  },
);

test.skipIf(!mayLimit).each([
  [32, /^$/],
  [17, /^$/],
  [16, /could not start: .* of 16 allowed tasks/],
  [14, /could not start: .* of 14 allowed tasks/],
  [11, /could not start: .* of 11 allowed tasks/],
])('a plain sequencer may have %i tasks → it commits and logs, and stderr matches %s', async (tasks, stderr) => {
  const site = await openSite();
  site.start([...limitedTo(tasks), process.execPath, bin, 'run']);
  await site.commit();
  await eventually(() => expect(site.read('out')).toContain('leader-changed'));
  await eventually(() => expect(site.read('err')).toMatch(stderr));
});

test.skipIf(!mayLimit)(
  'the limit has no room for the child → status names it, and nothing outlives the sequencer',
  async () => {
    const site = await openSite();
    // With 20 to 23 tasks the child hangs. With more or fewer it aborts at once, and leaves nothing to clean up.
    const { pid } = site.start([
      ...limitedTo(21),
      process.execPath,
      bin,
      'run',
      '--apply',
      '--',
      process.execPath,
      TALLY,
    ]);
    await eventually(async () =>
      expect((await site.seq('status', '-o', 'table')).stdout).toMatch(/of 21 allowed tasks/),
    );
    await until('a child', () => descendantsOf(pid).some((one) => commandOf(one) === `${process.execPath} ${TALLY} `));
    const all = descendantsOf(pid);
    kill(pid, 'SIGKILL');
    await eventually(() => expect(all.filter(isAlive)).toEqual([]));
  },
);

test.runIf(process.platform === 'linux')(
  'the helpers are stopped, and the sequencer is killed → none outlives it',
  async () => {
    const site = await openSite('localhost');
    const { pid } = site.start([process.execPath, bin, 'run', '--backup', join(site.dir, 'backup')]);
    await site.commit();
    await until('the backup process', () => descendantsOf(pid).some((one) => commandOf(one).includes('backup create')));
    const all = descendantsOf(pid);
    for (const one of all) if (commandOf(one).startsWith(process.execPath)) kill(one, 'SIGSTOP');
    kill(pid, 'SIGKILL');
    await eventually(() => expect(all.filter(isAlive)).toEqual([]));
  },
);

test.runIf(process.platform === 'linux')(
  'Node.js is removed → the backup is read; seq is replaced → status asks for a restart',
  async () => {
    const site = await openSite();
    const node = join(site.dir, 'node');
    const installed = join(site.dir, 'seq');
    mkdirSync(installed);
    for (const name of ['bin', 'dist', 'schemas', 'package.json', 'oclif.manifest.json'])
      cpSync(join(root, name), join(installed, name), { recursive: true });
    symlinkSync(join(root, 'node_modules'), join(installed, 'node_modules'));
    execFileSync('cp', [process.execPath, node]);
    site.start([node, join(installed, 'bin/run.js'), 'run', '--backup', join(site.dir, 'backup'), ...BACKUP]);
    await site.commit();
    rmSync(node);
    await site.readFromBackup();
    const status = async (): Promise<string> => (await site.seq('status', '--json')).stdout;
    expect(await status()).not.toContain('PROGRAM_REPLACED');
    rmSync(join(installed, 'dist'), { recursive: true });
    await eventually(async () => expect(await status()).toContain('PROGRAM_REPLACED'));
    await site.commit();
  },
);
