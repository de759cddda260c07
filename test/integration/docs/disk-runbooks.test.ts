// @module-tag slow
// The runbooks about backups, disks and forks, line by line. They start sequencers of their own, so they have no lab.
import { execFileSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePort } from '../../../src/lab/free-port.js';
import { shellWords } from '../../support/manual/command-lines.js';
import { afterTest, client, endAllAfterEach, flagsOf, initialise, redis, start } from '../../support/live-sequencers.js';
import type { Nodes } from '../../support/live-sequencers.js';
import { until } from '../../support/patience.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { diskPages } from '../../support/manual/runbooks.js';
import { startSequencer } from '../../support/sequencer-process.js';
import { newHome, runSeq } from '../../support/spawn-seq.js';

endAllAfterEach();

const threeServers = async () => ({ r1: await redis(), r2: await redis(), r3: await redis() });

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

/**
 * Runs the lines of a page, and returns the address of the sequencer that it starts. `beforeRun` comes before that start.
 * The host seq-a has its store in stores/a, and a process in the background stands in for its unit.
 */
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
    const filled = (written: string) =>
      Object.entries<string>({ ...places, DIGEST: digest }).reduce((text, [a, b]) => text.replaceAll(a, b), written);
    const [, host = '', command = line] = /^ssh seq-(\S+) (.*)/.exec(line) ?? [];
    const store = join(home, 'stores', host);
    const start = `seq run --id seq-${host} --store ${store} --http HOST:PORT`;
    const located = command
      .replace(/^systemctl (start|restart|enable --now) seq-prod$/, start)
      .replaceAll('/var/lib/seq-prod/store', store);
    const [program, ...words] = shellWords(filled(located));
    // These clusters have no such process, and no roster. test/long/lifecycle.test.ts runs both lines.
    if (/^(systemctl stop|seq store forget) /.test(located)) continue;
    if (program !== 'seq') {
      execFileSync(program!, words);
      continue;
    }
    if (words[0] === 'run') {
      await beforeRun();
      const { child } = startSequencer(home, words.slice(1));
      afterTest(() => child.kill('SIGKILL'));
      continue;
    }
    const slow = ['backup', 'explain', 'context'].includes(words[0]!) ? [] : ['--node-timeout', '1s'];
    const run = () => runSeq(home, [...words, ...slow], { cwd: home });
    // The first heartbeat of a sequencer may lack the free space of its disk.
    if (words[0] === 'doctor') await expect.poll(async () => (await run()).stdout).toContain('the disk of the store');
    const { code, stdout, stderr } = await run();
    expect([code, stdout + stderr], line).toEqual([exits, expect.stringContaining(filled(shows ?? ''))]);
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
  mkdirSync(join(home, 'stores/b'));
  expect(await placeOf(await follow('Back up and restore', home, nodes))).toMatchObject({ height: receipt.height });
});

test('runbook: the loss of everything', async () => {
  const { home, receipt, stop } = await running();
  await runSeq(home, ['backup', 'create', join(home, 'backup'), '--store', join(home, 'stores/a')]);
  await stop();
  rmSync(join(home, 'stores'), { recursive: true });
  const url = await follow('The loss of everything', home, await threeServers());
  expect(await placeOf(url)).toMatchObject({ height: receipt.height });
});

test('runbook: run a drill, and build a staging copy; its store and its own backup then meet production → both are refused', async () => {
  const home = newHome();
  const at = (name: string) => join(home, name);
  const guarded = async (password: string) => {
    writeFileSync(at(password), password, { mode: 0o600 });
    const server = () => redis(['--requirepass', password]);
    return { r1: await server(), r2: await server(), r3: await server() };
  };
  const nodes = await guarded('prod-secret');
  const spare = await guarded('drill-secret');
  await runSeq(home, ['context', 'set', 'live', ...flagsOf(nodes), '--password-file', at('prod-secret')]);
  const live = ['-c', 'live', '--node-timeout', '1s'];
  expect(await runSeq(home, ['cluster', 'init', '--auto-recover', ...live])).toMatchObject({ code: 0 });
  const a = startSequencer(home, [...live, '--ttl', '5s', '--store', at('stores/a'), '--http', '127.0.0.1:0', '--http-anonymous']);
  afterTest(() => a.child.kill('SIGKILL'));
  const submit = (to: string, key: string) =>
    until('a receipt', async () => {
      const answer = await fetch(`${to}/v1/submit`, { method: 'POST', body: key, headers: { 'idempotency-key': key } });
      return answer.ok ? ((await answer.json()) as { height: number }) : undefined;
    });
  const receipt = await submit(await a.url(), 'order-1');
  await runSeq(home, ['backup', 'create', at('backup'), '--store', at('stores/a')]);
  await follow('Run a drill', home, nodes);
  const url = await follow('Build a staging copy', home, nodes, undefined, {
    ...Object.fromEntries(Object.values(spare).map((server, index) => [`STAGING${index + 1}:PORT`, server.url])),
    'PROD1:PORT': nodes.r1.url,
    '/etc/seq/staging-password': at('drill-secret'),
    '--http-token-file /etc/seq/token': '--http-anonymous',
  });
  expect(await placeOf(url)).toMatchObject({ height: receipt.height });

  await submit(url, 'test-item');
  await runSeq(home, ['backup', 'create', at('drill-backup'), '--store', at('stores/staging')]);
  await runSeq(home, ['backup', 'restore', at('drill-backup'), '--store', at('stores/again')]);
  for (const store of ['stores/staging', 'stores/again']) {
    const refused = await runSeq(home, ['run', '--id', 'drill', '--store', at(store), ...live, '--ttl', '5s']);
    expect([refused.code, refused.stderr]).toEqual([76, expect.stringMatching(/CHAIN_MISMATCH.*other servers/s)]);
  }
  expect(await submit(await a.url(), 'order-1')).toMatchObject({ height: receipt.height });
});

test('a copied store starts beside dumps of production → it uses no unlisted address, and commits no item', async () => {
  const { home, nodes, stop } = await running();
  await stop();
  cpSync(join(home, 'stores/a'), join(home, 'stores/copy'), { recursive: true });
  const a = await start('seq-a', nodes, [], join(home, 'stores/a'));
  await until('a receipt', () => a.submit('order-2'));
  const staging = await threeServers();
  for (const id of ['r1', 'r2', 'r3'] as const) {
    await client(nodes[id]).save();
    cpSync(join(nodes[id].dir, 'dump.rdb'), join(staging[id].dir, 'dump.rdb'));
    await staging[id].restart();
  }
  const copy = await start('staging', staging, [], join(home, 'stores/copy'));
  await until('its port', () => copy.get('/v1/status'));
  expect(await copy.submit('test-item')).toBeUndefined();
  const events = copy.log.filter((line) => line.includes('"event":"address"')).map((line) => JSON.parse(line));
  expect(events.map(({ url, used }) => [url, used]).sort()).toEqual(
    Object.values(nodes)
      .map(({ url }) => [url, false])
      .sort(),
  );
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

test('runbook: a gap in the chain', async () => {
  const { home, nodes, receipt, stop } = await running();
  await stop();
  cpSync(join(home, 'stores/a'), join(home, 'stores/b'), { recursive: true });
  const a = await start('seq-a', nodes, ['--retain-uncopied=0', '--retain-blocks', '2'], join(home, 'stores/a'));
  for (const key of ['a', 'b', 'c', 'd', 'e']) await until('a receipt', () => a.submit(key));
  await new Promise((ended) => a.child.once('exit', ended).kill('SIGTERM'));
  rmSync(join(home, 'stores/a'), { recursive: true });
  const ended = once((await start('seq-b', nodes, [], join(home, 'stores/b'))).child, 'exit');
  await until('the last heartbeat of seq-a has expired', async () => {
    const { stdout } = await runSeq(home, ['status', ...flagsOf(nodes), '--node-timeout', '1s', '--json']);
    const { sequencers } = JSON.parse(stdout).data as { sequencers: { id: string }[] };
    return sequencers.map(({ id }) => id).join() === 'seq-b' || undefined;
  });
  const url = await follow('A gap in the chain', home, nodes, () => ended);
  expect(await placeOf(url)).toMatchObject({ height: receipt.height });
});

test('runbook: the disk fills up', async () => {
  const { home, nodes, receipt, stop } = await running();
  const url = await follow('The disk fills up', home, nodes, stop, { SIZE: '100MiB' });
  expect(await placeOf(url)).toMatchObject({ height: receipt.height });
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

test.each(['store forget seq-old', 'cluster set --auto-recover on', 'cluster recover'])('the only store is moved with %s, and the original starts first after a power cut → it waits for the copy', async (command) => {
  const { home, old, seq, run, kill, cutPower, recoverFrom } = await withOldStore();
  await kill(old);
  cpSync(join(home, 'stores/old'), join(home, 'stores/new'), { recursive: true });
  if (command === 'cluster recover') await cutPower().then(() => recoverFrom('new'));
  const moved = await run('new');
  if (command !== 'cluster recover') {
    await until('the old store to be absent', async () => (await seq('store', 'forget', 'seq-old', '-n')).code === 0 || undefined);
    await until('the mark', async () => (await seq(...command.split(' '), '--yes')).code === 0 || undefined);
  }
  const receipt = await until('a receipt', () => moved.submit('order-1'));

  await kill(moved);
  await cutPower();
  const plan = ['cluster', 'recover', '--store', join(home, 'stores/old'), '--old-server-is-gone', 'r1,r2,r3'];
  expect(JSON.parse((await seq(...plan, '--dry-run', '--json')).stdout).data.dataLoss.risk).toBe('unknown');
  const original = await run('old');
  await until('the wait', async () => original.log.some((line) => /the recovery of .* waits/.test(line)) || undefined);
  await kill(original);
  const returned = await run('new');
  expect(await until('a receipt', () => returned.submit('order-1'))).toMatchObject({ height: receipt.height });
  const rejoined = await run('old');
  await until('its new identity', async () => rejoined.log.some((line) => /is registered for/.test(line)) || undefined);
});

test("a drill on production's host → its recovery leaves no mark in production's store", async () => {
  const { home, old, kill } = await withOldStore();
  await kill(old);
  cpSync(join(home, 'stores/old'), join(home, 'stores/drill'), { recursive: true });
  const words = ['cluster', 'recover', '--store', join(home, 'stores/drill'), '--old-server-is-gone', 'r1,r2,r3'];
  words.push(...flagsOf(await threeServers()), '--node-timeout', '1s');
  const { digest } = JSON.parse((await runSeq(home, [...words, '--dry-run', '--json'])).stdout).data;
  const recovered = await runSeq(home, [...words, '--accept-possible-loss', '--confirm', digest]);
  expect(recovered).toMatchObject({ code: 0, stderr: expect.stringContaining('no longer waits for') });
  expect(readdirSync(join(home, 'stores/old')).filter((name) => name.startsWith('forgotten-'))).toEqual([]);
});

test.each(['automatic', 'manual'])('runbook: a forked chain, after a recovery that is %s', async (recovery) => {
  const { home, nodes, old, seq, run, kill, cutPower, recoverFrom } = await withOldStore();
  await kill(old);

  cpSync(join(home, 'stores/old'), join(home, 'stores/new'), { recursive: true });
  const moved = await run('new');
  // The old store is out of reach, and the operator's statement about it is wrong.
  renameSync(join(home, 'stores/old'), join(home, 'stores/away'));
  const forget = ['store', 'forget', 'seq-old', '--yes'];
  await until('the refusal of --yes alone', async () => (await seq(...forget)).code === 81 || undefined);
  const turnOn = ['cluster', 'set', '--auto-recover', 'on', '--yes'];
  await until('the refusal of the other command', async () => (await seq(...turnOn)).code === 81 || undefined);
  expect((await seq(...forget, '--never-runs-again')).code).toBe(0);
  renameSync(join(home, 'stores/away'), join(home, 'stores/old'));
  const receipt = await until('a receipt', () => moved.submit('order-1'));

  await kill(moved);
  await cutPower();
  if (recovery === 'manual') expect(await recoverFrom('old')).toMatchObject({ risk: 'none' });
  const returned = await run('old');
  await until('a receipt on the old chain', () => returned.submit('other'));
  const refused = await seq('run', '--id', 'seq-new', '--store', join(home, 'stores/new'));
  expect([refused.code, refused.stderr]).toEqual([76, expect.stringContaining('CHAIN_MISMATCH')]);
  // The runbook begins with a stopped lane, and the leader learns of the fork only with its next heartbeat.
  await until('the lane to stop', async () => ((await returned.leads()) ? undefined : true));

  expect(await placeOf(await follow('A forked chain', home, nodes))).toMatchObject({ height: receipt.height });
});
