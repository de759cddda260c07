// @module-tag slow
// The Python and Go programs of examples/http, across a kill -9 of the leader and of each one.
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startHttpProxy } from '../../../support/network/http-proxy.js';
import { startLab } from '../../../support/lab.js';
import { until } from '../../../support/patience.js';

const root = resolve(import.meta.dirname, '../../../..');
const LINES = 200;
const numbers = (count: number): string => Array.from({ length: count }, (_, at) => `${at + 1}\n`).join('');

async function commandOf(folder: string, file: string): Promise<string[]> {
  const path = join(folder, file);
  copyFileSync(join(root, 'examples/http', file), path);
  if (file.endsWith('.py')) return ['python3', path];
  const env = { ...process.env, CGO_ENABLED: '0', GOCACHE: join(root, '.cache/go'), GOPATH: join(folder, 'go') };
  await promisify(execFile)('go', ['build', '-o', `${path}.bin`, path], { cwd: folder, env });
  return [`${path}.bin`];
}

function start([program, ...args]: string[]) {
  const child = spawn(program!, args, { env: { PATH: process.env['PATH'] }, stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  let said = '';
  child.stdout.on('data', (chunk: Buffer) => (said += chunk.toString()));
  child.stdin.on('error', () => undefined);
  const printed = (): number[] => said.split('\n').slice(0, -1).map(Number);
  return { child, printed, ended: once(child, 'close') };
}

const isMissing = (program: string): boolean => spawnSync(program, ['--help']).error !== undefined;

test.skipIf(isMissing('go') || isMissing('python3'))(
  'languages: callers and consumers in Python and Go, all killed once, and the leader too → each item counts once',
  async () => {
    const cluster = await startLab({ nodes: 3, sequencers: 3, eager: true });
    onTestFinished(() => cluster.close());
    const commands = [];
    for (const file of ['caller.py', 'caller.go', 'consumer.py', 'consumer.go'])
      commands.push(await commandOf(cluster.directory, file));
    const leader = await cluster.waitForLeader();
    const urls = [cluster.url(leader), ...cluster.sequencers.map(({ name }) => cluster.url(name))];
    const names = ['python', 'go', join(cluster.directory, 'account.db'), join(cluster.directory, 'account.json')];
    const drained = await startHttpProxy(urls[0]!);
    onTestFinished(() => drained.close());
    drained.instead = () => ({ status: 503, body: '{"error":{"code":"LANE_MOVED","retryable":true}}\n' });
    const before = (at: number): string[] => (at % 2 === 1 ? [drained.url] : []);
    const lines = commands.map((command, at) => [...command, names[at]!, ...before(at), ...urls]);
    const allPrint = (programs: ReturnType<typeof start>[], count: number) =>
      until(`${count} lines of each program`, () => programs.every(({ printed }) => printed().length >= count));

    const first = lines.map(start);
    const firstCallers = first.slice(0, 2);
    for (const { child } of firstCallers) child.stdin.write(numbers(LINES / 2));
    await allPrint(first, 10);
    await cluster.kill(leader);
    for (const { child } of firstCallers) child.stdin.write(numbers(LINES - 10).slice(numbers(LINES / 2).length));
    await allPrint(firstCallers, LINES / 2 + 10);
    await allPrint(first.slice(2), LINES + 20);
    for (const { child } of first) child.kill('SIGKILL');
    await Promise.all(first.map(({ ended }) => ended));

    const second = lines.map(start);
    for (const [at, { child, ended, printed }] of second.slice(0, 2).entries()) {
      child.stdin.end(numbers(LINES));
      expect([await ended, printed().length]).toEqual([[0, null], LINES]);
      expect(printed().slice(0, first[at]!.printed().length)).toEqual(first[at]!.printed());
    }
    // The last item is larger than all others together, so a consumer that shows it has seen them all.
    const LAST = 1_000_000;
    const last = start([...commands[0]!, 'last', ...urls]);
    last.child.stdin.end(`${LAST}\n`);
    for (const { printed } of second.slice(2)) {
      await until('the last item', () => printed().at(-1)! >= LAST);
      expect(printed().at(-1)).toBe(LAST + LINES * (LINES + 1));
    }
  },
);
