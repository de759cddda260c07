// The runbooks about backups, disks and forks, line by line. They start sequencers of their own, so they have no lab.
import { type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePort } from '../../src/lab/free-port.js';
import { shellWords } from '../support/command-lines.js';
import { afterTest, endAllAfterEach, flagsOf, initialise, redis, start } from '../support/live-sequencers.js';
import type { Nodes } from '../support/live-sequencers.js';
import { until } from '../support/patience.js';
import { startRedis } from '../support/redis-server.js';
import { diskPages } from '../support/runbooks.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, runSeq } from '../support/spawn-seq.js';

endAllAfterEach();

const threeServers = async (): Promise<Nodes> => ({ r1: await redis(), r2: await redis(), r3: await redis() });

/** A cluster whose sequencer seq-a has committed the item `order-1`. */
async function running() {
  const home = newHome();
  const nodes = await threeServers();
  await initialise(nodes);
  const a = await start('seq-a', nodes, [], join(home, 'stores/a'));
  const receipt = await until('a receipt', () => a.submit('order-1'));
  const stop = () => new Promise((ended) => a.child.once('exit', ended).kill('SIGTERM'));
  return { home, nodes, receipt, stop };
}

/** Runs the lines of a page. `seq run` stays in the background, and `beforeRun` comes before it. Returns its address. */
async function follow(
  title: string,
  home: string,
  nodes: Nodes,
  beforeRun = async (): Promise<unknown> => 0,
  more = {},
) {
  const address = `127.0.0.1:${await freePort()}`;
  const places = {
    '/mnt/backup/seq': join(home, 'backup'),
    '/var/lib/seq': join(home, 'stores'),
    'HOST:PORT': address,
    ...more,
  };
  for (const line of [
    ['set', 'prod', ...flagsOf(nodes)],
    ['use', 'prod'],
  ])
    expect(await runSeq(home, ['context', ...line])).toMatchObject({ code: 0 });
  let digest = '';
  for (const { line, exits, shows } of diskPages.find((page) => page.title === title)!.blocks.flat()) {
    const located = Object.entries<string>({ ...places, DIGEST: digest }).reduce(
      (text, [a, b]) => text.replaceAll(a, b),
      line,
    );
    const words = shellWords(located).slice(1);
    if (words[0] === 'run') {
      await beforeRun();
      const { child } = startSequencer(home, words.slice(1));
      afterTest(() => child.kill('SIGKILL'));
      continue;
    }
    const slow = ['backup', 'explain', 'context'].includes(words[0]!) ? [] : ['--node-timeout', '1s'];
    const { code, stdout, stderr } = await runSeq(home, [...words, ...slow]);
    expect([code, stdout + stderr], line).toEqual([exits, expect.stringContaining(shows ?? '')]);
    digest = /--confirm (\w+)/.exec(stdout + stderr)?.[1] ?? digest;
  }
  return `http://${address}`;
}

const placeOf = (url: string) =>
  until('the item', async () => {
    const answer = await fetch(`${url}/v1/trace?key=order-1`).catch(() => undefined);
    return ((await answer?.json()) as { item?: { height: number } } | undefined)?.item ?? undefined;
  });

test('runbook: back up and restore', async () => {
  const { home, nodes, receipt } = await running();
  expect(await placeOf(await follow('Back up and restore', home, nodes))).toMatchObject({ height: receipt.height });
});

test('runbook: the loss of everything', async () => {
  const { home, receipt, stop } = await running();
  await runSeq(home, ['backup', 'create', join(home, 'backup'), '--store', join(home, 'stores/a')]);
  await stop();
  const url = await follow('The loss of everything', home, await threeServers());
  expect(await placeOf(url)).toMatchObject({ height: receipt.height });
});

test('runbook: a quorum is gone for good', async () => {
  const home = newHome();
  const nodes = { r1: await redis(), r2: await startRedis(), r3: await startRedis() };
  for (const server of [nodes.r2, nodes.r3]) afterTest(() => server.stop());
  const init = await runSeq(home, ['cluster', 'init', '--auto-recover', ...flagsOf(nodes), '--node-timeout', '1s']);
  expect(init).toMatchObject({ code: 0 });
  const a = await start('seq-a', nodes, [], join(home, 'stores/a'));
  const ended = once(a.child, 'exit');
  const receipt = await until('a receipt', () => a.submit('order-1'));
  await Promise.all([nodes.r2.stop(), nodes.r3.stop()]);
  const addresses = { 'R1:PORT': nodes.r1.url, 'NEW2:PORT': (await redis()).url, 'NEW3:PORT': (await redis()).url };
  const listed = Object.values(addresses).flatMap((address, at) => ['--node', `r${at + 1}=${address}`]);
  const status = await runSeq(home, ['status', ...listed, '--node-timeout', '1s']);
  expect(status.stdout).toContain('seq cluster recover --dry-run');
  expect(status.stdout).not.toContain('will recover');
  const url = await follow('A quorum is gone for good', home, nodes, () => ended, addresses);
  expect(await placeOf(url)).toMatchObject({ height: receipt.height });
});

test('runbook: the disk fills up', async () => {
  const { home, nodes, receipt, stop } = await running();
  expect(await placeOf(await follow('The disk fills up', home, nodes, stop))).toMatchObject({ height: receipt.height });
});

/** A cluster with automatic recovery, whose sequencer seq-old has committed an item. */
async function withOldStore() {
  const home = newHome();
  const servers = { r1: await startRedis(), r2: await startRedis(), r3: await startRedis() };
  for (const server of Object.values(servers)) afterTest(() => server.stop());
  const nodes: Nodes = servers;
  const seq = (...words: string[]) => runSeq(home, [...words, ...flagsOf(nodes), '--node-timeout', '1s']);
  const run = (name: string) => start(`seq-${name}`, nodes, [], join(home, 'stores', name));
  const kill = ({ child }: { child: ChildProcess }) =>
    new Promise((ended) => child.once('exit', ended).kill('SIGKILL'));
  expect(await seq('cluster', 'init', '--auto-recover')).toMatchObject({ code: 0 });
  const old = await run('old');
  await until('a receipt', () => old.submit('first'));
  const cutPower = () => Promise.all(Object.values(servers).map((server) => server.restart()));
  /** Confirms the plan for one store, and returns its statement. */
  const recoverFrom = async (name: string) => {
    const words = ['cluster', 'recover', '--store', join(home, 'stores', name), '--old-server-is-gone', 'r1,r2,r3'];
    const { digest, dataLoss } = JSON.parse((await seq(...words, '--dry-run', '--json')).stdout).data;
    expect(await seq(...words, '--accept-possible-loss', '--confirm', digest)).toMatchObject({ code: 0 });
    return dataLoss;
  };
  return { home, nodes, old, seq, run, kill, cutPower, recoverFrom };
}

test('a store that a restore has left out returns → it is refused, and does not join the roster', async () => {
  const { home, old, seq, run, kill, cutPower, recoverFrom } = await withOldStore();
  const backup = join(home, 'backup');
  expect(await runSeq(home, ['backup', 'create', backup, '--store', join(home, 'stores/old')])).toMatchObject({
    code: 0,
  });
  await until('a receipt after the backup', () => old.submit('second'));
  await kill(old);
  await cutPower();
  await runSeq(home, ['backup', 'restore', backup, '--store', join(home, 'stores/new')]);
  expect(await recoverFrom('new')).toMatchObject({ risk: 'unknown', statement: expect.stringContaining('backup') });
  const restored = await run('new');
  for (const item of ['third', 'fourth']) await until('a receipt', () => restored.submit(item));

  const refused = await seq('run', '--id', 'seq-old', '--store', join(home, 'stores/old'));
  expect([refused.code, refused.stderr]).toEqual([76, expect.stringContaining('CHAIN_MISMATCH')]);
  const { stores } = JSON.parse((await seq('store', 'forget', '--dry-run', '--json')).stdout).data;
  expect(stores).toMatchObject([{ sequencer: 'seq-new' }]);
});

test.each(['automatic', 'manual'])('runbook: a forked chain, after a recovery that is %s', async (recovery) => {
  const { home, nodes, old, seq, run, kill, cutPower, recoverFrom } = await withOldStore();
  await kill(old);

  cpSync(join(home, 'stores/old'), join(home, 'stores/new'), { recursive: true });
  const moved = await run('new');
  const forgot = await until('the old store to be absent', async () => {
    const answer = await seq('store', 'forget', 'seq-old', '--yes');
    return answer.code === 0 ? answer : undefined;
  });
  expect(forgot.stderr).toContain('SAVE');
  const receipt = await until('a receipt', () => moved.submit('order-1'));

  await kill(moved);
  await cutPower();
  if (recovery === 'manual') expect(await recoverFrom('old')).toMatchObject({ risk: 'none' });
  const returned = await run('old');
  await until('a receipt on the old chain', () => returned.submit('other'));
  const refused = await seq('run', '--id', 'seq-new', '--store', join(home, 'stores/new'));
  expect([refused.code, refused.stderr]).toEqual([76, expect.stringContaining('CHAIN_MISMATCH')]);

  expect(await placeOf(await follow('A forked chain', home, nodes))).toMatchObject({ height: receipt.height });
});
