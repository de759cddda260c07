// @module-tag slow
// One recovery for all lanes, on real servers and processes (docs/PROTOCOL.md section 8). The operator in these tests
// does what `next` says. A key must keep its receipt, or its lane must be known to be another chain.
import { cpSync, renameSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { DataLoss } from '../../../../../src/core/change/recovery/data-loss.js';
import {
  ALL,
  cluster,
  done,
  ELSEWHERE,
  LONG_MS,
  run,
  seq,
  states,
  typed,
  type Document,
  type Nodes,
} from '../../../../support/stories/fleet-operator.js';
import { until } from '../../../../support/patience.js';
import { newHome, runSeq } from '../../../../support/spawn-seq.js';
import { client, endAllAfterEach, flagsOf, view } from '../../../../support/live-sequencers.js';

endAllAfterEach();

const GONE = ['--old-server-is-gone', 'r1,r2,r3'];

const dataLossIn = (data: unknown) => (data as { dataLoss: DataLoss }).dataLoss;

/** Begins with a dry run, runs each recovery that is offered, and accepts its risk. Returns the last answer. */
async function recover(nodes: Nodes, ...args: string[]): Promise<Document> {
  let last = await seq(nodes, 'cluster', 'recover', ...args, '--dry-run');
  for (let steps = 0; steps < 6; steps += 1) {
    const { next = [], advice = [] } = (last.error ?? last.data) as { next?: string[]; advice?: string[] };
    const accepting = advice.flatMap((one) => /seq cluster recover.* --accept-possible-loss.*/.exec(one) ?? []);
    const line = [...next, ...accepting].find((one) => one.startsWith('seq cluster recover'));
    if (line === undefined || last.error?.code === 'PARTIAL') break;
    last = await typed(line.replaceAll("'", '').split(' ').slice(1));
  }
  return last;
}

/** At once, so that no leader fills one node before the next has forgotten. */
async function wipe(nodes: Nodes, running: { pid: number }[] = []): Promise<void> {
  for (const { pid } of running) process.kill(pid, 'SIGSTOP');
  await Promise.all(Object.values(nodes).map((server) => client(server).flushall()));
  for (const { pid } of running) process.kill(pid, 'SIGCONT');
}

/** Until a dumped heartbeat expires, its killed process seems to run, and the expiry makes an earlier plan stale. */
async function restartFromDumps(nodes: Nodes, heartbeatsOf = '_fleet'): Promise<void> {
  await Promise.all(Object.values(nodes).map((server) => server.restart()));
  const pattern = `seq:${heartbeatsOf}:sequencer:s*`;
  for (const redis of Object.values(nodes).map(client))
    await until('the heartbeats to expire', async () => (await redis.keys(pattern)).length === 0);
}

/** Without what the first leader notes a moment after its first block. */
const settingsOf = async ({ r1 }: Nodes, lane: string): Promise<string | undefined> =>
  (await client(r1!).hget(`seq:${lane}:node:admission`, 'config'))?.replace(
    /^\S+ | (open|producer|fence|began|rewinds)=\S+| \|.*/g,
    '',
  );

test(
  'dumps are older than the removal of a lane → it stays removed, and status leads to the end of its keys',
  async () => {
    const nodes = await cluster(['t-1', 'gone']);
    const fleet = await run(nodes, ALL);
    for (const lane of ['t-1', 'gone']) await fleet.submit(lane, 'k1');
    await Promise.all(Object.values(nodes).map((server) => client(server).save()));
    const remove = async () =>
      done(nodes, 'lane', 'rm', 'gone', '--confirm', (await done(nodes, 'lane', 'rm', 'gone', '-n')).data!.digest);
    // The registry has no quorum for a moment while the default lane's first term begins.
    await done(nodes, 'wait', '--for', 'leader');
    await remove();
    // A process reads the registry before it starts a new lane.
    await done(nodes, 'lane', 'add', 'late');
    await fleet.submit('late', 'k1');
    await fleet.kill();
    await restartFromDumps(nodes);

    expect(states(await recover(nodes, '--store', fleet.store))).toMatchObject({
      gone: 'not-needed',
      't-1': 'changed',
    });
    expect((await seq(nodes, 'status', '--lane', 'gone')).data).toMatchObject({
      reasonCode: 'LANE_REMOVED',
      powerCut: { recovers: false, why: 'the lane was removed' },
      next: [expect.stringMatching(/^seq lane rm gone --dry-run(?!.* --lane )/)],
    });
    expect(await client(nodes['r1']!).exists('seq:gone:block:stream')).toBe(1);
    await remove();
    expect(await client(nodes['r1']!).exists('seq:gone:block:stream')).toBe(0);
  },
  LONG_MS,
);

test(
  'a fleet starts on dumps → the status of its lanes leads to one recovery, also after a lane was recovered alone',
  async () => {
    const nodes = await cluster(['t-1', 't-2']);
    const before = await run(nodes, ALL);
    for (const lane of ['t-1', 't-2']) await before.submit(lane, 'k1');
    await until('its record', async () => (await client(nodes['r1']!).zcard('seq:t-2:sequencers')) || undefined);
    await before.kill();
    await Promise.all(Object.values(nodes).map((server) => client(server).save()));
    await restartFromDumps(nodes);
    const status = async (...args: string[]) =>
      (await seq(nodes, 'status', ...args)).data as unknown as { reason: string; next: string[] };
    expect((await status('--lanes', '*')).next[0]).toMatch(/^seq cluster recover --dry-run(?!.* --lane )/);

    await recover(nodes, '--lane', 't-1', '--store', before.store);
    await run(nodes, ALL, before.store, [], {}, before.id);
    for (const flag of ['--lane', '--lanes']) {
      const told = await until('the status to name the default lane', async () => {
        const now = await status(flag, 't-1');
        return now.reason.includes('the default lane has no quorum') ? now : undefined;
      });
      expect(JSON.stringify(told)).toContain('recover the default lane too');
    }
    await until('the process to be shown as waiting in the other lane', async () =>
      JSON.stringify(await status('--lane', 't-2')).includes('"waiting":true') ? true : undefined,
    );
  },
  LONG_MS,
);

test(
  'dumps are older than a lane, and know two processes → the plan for that lane alone asks for both stores',
  async () => {
    const nodes = await cluster(['t-1']);
    const first = await run(nodes, ALL);
    await first.submit('t-1', 'k1');
    await first.kill();
    const second = await run(nodes, ALL);
    await second.submit('t-1', 'k2');
    await Promise.all(Object.values(nodes).map((server) => client(server).save()));
    await done(nodes, 'lane', 'add', 'late');
    await second.submit('late', 'k1');
    await second.kill();
    await restartFromDumps(nodes);

    const holders = async (...args: string[]): Promise<string[]> => {
      const { data } = await done(nodes, 'cluster', 'recover', ...args, '--store', second.store, ...GONE, '-n');
      return dataLossIn(data).holders.map(({ lane, source }) => `${lane}: ${source}`);
    };
    const missed = `late: the store of ${first.id}`;
    expect(await holders('--lane', 'late')).toContain(missed);
    expect(await holders('--lanes', 'late')).toContain(missed);
    expect(await holders('--lanes', '*')).toContain(`t-1: the store of ${first.id}`);
    expect(await holders('--lanes', 'late', '--store', first.store)).toEqual([]);
    for (const flags of [[], ['--accept-possible-loss']]) {
      const { error } = await seq(nodes, 'cluster', 'recover', '--store', second.store, ...GONE, ...flags);
      expect(error).toMatchObject({ code: 'CONFIRMATION_NEEDED' });
      expect(error!.next.join()).not.toContain('--confirm');
      expect(JSON.stringify(error)).toMatch(/--accept-possible-loss --confirm/);
    }
  },
  LONG_MS,
);

test(
  'everything is lost but a store → each lane is back with its receipts and settings, and no removed lane is',
  async () => {
    const nodes = await cluster(['t-1', 't-2', 'gone'], ['--dedup-window', '72h']);
    const fleet = await run(nodes, ALL);
    for (const lane of ['t-1', 't-2', 'gone']) await fleet.submit(lane, 'k1');
    const k2 = await fleet.submit('t-1', 'k2');
    await done(nodes, 'cluster', 'set', '--lane', 't-2', '--dedup-items', '77', '--yes');
    await done(nodes, 'lane', 'rm', 'gone', '--confirm', (await done(nodes, 'lane', 'rm', 'gone', '-n')).data!.digest);
    // A process reads the registry before it starts a new lane.
    await done(nodes, 'lane', 'add', 'late');
    await fleet.submit('late', 'k1');
    await fleet.kill();
    // The same store, now for one lane alone.
    const single = await run(nodes, ['--lane', 't-1'], fleet.store);
    const k3 = await single.submit('t-1', 'k3');
    await single.kill();
    const settings = [await settingsOf(nodes, 't-1'), await settingsOf(nodes, 't-2')];
    expect(settings[1]).toContain('dedup-ms=259200000 dedup-items=77');
    await wipe(nodes);

    const recovered = await recover(nodes, '--store', fleet.store);
    expect(recovered).toMatchObject({ error: null, data: { result: 'recovered' } });
    expect(recovered.data!.lanes!.map(({ lane }) => lane)).toEqual(['gone', 'late', 't-1', 't-2', '']);
    expect(states(recovered)).toMatchObject({ gone: 'not-needed', 't-1': 'changed', '': 'changed' });
    expect([await settingsOf(nodes, 't-1'), await settingsOf(nodes, 't-2')]).toEqual(settings);
    expect(states(await done(nodes, 'lane', 'ls'))).toEqual({ late: 'open', 't-1': 'open', 't-2': 'open' });
    expect((await seq(nodes, 'lane', 'add', 'gone')).error?.code).toBe('LANE_REMOVED');
    await done(nodes, 'lane', 'add', 't-1', '--list-was-lost');
    const fresh = await run(nodes, ALL);
    expect([await fresh.submit('t-1', 'k2'), await fresh.submit('t-1', 'k3')]).toEqual([k2, k3]);
  },
  LONG_MS,
);

test(
  'the store of a lane is missing → a name that is known stays reserved, and one that is not is another chain',
  async () => {
    const nodes = await cluster(['a', 'b']);
    const first = await run(nodes, ['--lanes', 'a']);
    const other = await run(nodes, ['--lanes', 'b,c']);
    await first.submit('a', 'k');
    await first.kill();
    await done(nodes, 'lane', 'add', 'c');
    const kept = await other.submit('b', 'k');
    await other.submit('c', 'k');
    const old = await other.status('c');
    await other.kill();
    await wipe(nodes);

    const partial = await seq(nodes, 'cluster', 'recover', '--store', first.store, ...GONE, '-n');
    expect(states(partial)).toEqual({ a: 'planned', b: 'refused', '': 'planned' });
    expect((await recover(nodes, '--store', first.store)).error?.code).toBe('PARTIAL');
    expect(states(await done(nodes, 'lane', 'ls'))).toEqual({ a: 'open', b: 'open' });
    expect((await seq(nodes, 'cluster', 'init', '--lane', 'b')).error?.code).toBe('LANE_LOST');
    expect((await seq(nodes, 'lane', 'add', 'c', '--list-was-lost')).error?.code).toBe('LANE_LOST');
    expect((await done(nodes, 'lane', 'add', 'b', 'c')).warnings).toEqual([
      expect.stringMatching(/^c: started as a new chain/),
    ]);
    const fresh = await run(nodes, ['--lanes', 'c']);
    await fresh.submit('c', 'k');
    expect((await fresh.status('c')).cluster.split('.')[0]).not.toBe(old.cluster.split('.')[0]);

    // The missing store turns up. It brings its lane b back, and its old lane c joins nothing.
    expect(states(await recover(nodes, '--store', other.store))).toMatchObject({ b: 'changed', c: 'not-needed' });
    const back = await run(nodes, ['--lanes', 'b,c'], other.store);
    expect(await back.submit('b', 'k')).toBe(kept);
    expect(await back.line(/STORE_FOREIGN/)).toMatchObject({ lane: 'c' });
  },
  LONG_MS,
);

test(
  'all servers restart empty under a running fleet → the recovery asks the processes, and every lane goes on',
  async () => {
    const nodes = await cluster(['a', 'b'], ['--dedup-items', '77']);
    // A leader that sees one empty node before the others begins to refill it, and that node is then no longer empty.
    const fleet = await run(nodes, [...ALL, '--no-readmit']);
    const before = [await fleet.submit('a', 'k'), await fleet.submit('b', 'k')];
    const settings = await settingsOf(nodes, 'a');
    const servers = Object.values(nodes).map(client);
    // The first time no process has held the default lane yet. The second time it has blocks.
    for (const round of [1, 2]) {
      await wipe(nodes, [fleet]);
      await until('the process to announce itself', async () => {
        const counts = await Promise.all(servers.map((one) => one.exists('seq:_fleet:sequencers', 'seq:a:sequencers')));
        return counts.every((count) => count === 2) || undefined;
      });
      const { error } = await seq(nodes, 'cluster', 'init');
      expect(error?.code, error?.message).toBe('CHAIN_EXISTS');
      // The lane that was added after the first recovery has a cluster id of its own.
      const added = round === 2 && { 'new-1': 'changed' };
      expect(states(await recover(nodes))).toEqual({ a: 'changed', b: 'changed', ...added, '': 'changed' });
      expect([await fleet.submit('a', 'k'), await fleet.submit('b', 'k')]).toEqual(before);
      // A lane of the old generation still answers for old keys. Only a new key shows that the lane runs again.
      for (const lane of ['a', 'b']) await fleet.submit(lane, `after ${round}`);
      await done(nodes, 'lane', 'add', `new-${round}`);
      await fleet.submit(`new-${round}`, 'k');
      expect(await settingsOf(nodes, 'a')).toBe(settings);
      expect(await settingsOf(nodes, `new-${round}`)).toContain('dedup-items=77');
      const r1 = client(nodes['r1']!);
      await until('a block in the default lane', async () => (await r1.xlen('seq:block:stream')) > 0 || undefined);
    }
  },
  LONG_MS,
);

test(
  'processes on two hosts have started on nodes without a quorum → the plan names the store that holds more',
  async () => {
    const nodes = await cluster(['t-1']);
    const first = await run(nodes, ALL);
    const second = await run(nodes, ALL);
    await first.submit('t-1', 'k1');
    await Promise.all(Object.values(nodes).map((server) => client(server).save()));
    await done(nodes, 'lane', 'add', 'late');
    await first.submit('late', 'k1');
    await first.kill();
    const kept = [await second.submit('t-1', 'k2'), await second.submit('late', 'k2')];
    await second.kill();
    await Promise.all(Object.values(nodes).map((server) => server.kill('SIGKILL')));
    await restartFromDumps(nodes);
    const behind = await run(nodes, ALL, first.store, [], ELSEWHERE, first.id);
    const ahead = await run(nodes, ALL, second.store, [], ELSEWHERE, second.id);
    const peers = ['--peer', behind.address, '--peer', ahead.address];

    const elsewhere = await until('the store that is ahead is known', async () => {
      const plan = await seq(nodes, 'cluster', 'recover', '--store', behind.store, ...peers, '-n');
      return plan.data && states(plan)['t-1'] === 'refused' && states(plan)['late'] === 'refused' ? plan : undefined;
    });
    expect(JSON.stringify(elsewhere)).toContain(`run this command on elsewhere with --store ${ahead.store}`);
    const there = await recover(nodes, '--store', ahead.store, ...peers);
    expect(states(there)).toMatchObject({ 't-1': 'changed', late: 'changed' });
    expect([await behind.submit('t-1', 'k2'), await behind.submit('late', 'k2')]).toEqual(kept);
  },
  LONG_MS,
);

test(
  'a lane that was made and never listed → status passes it over, and the same lane add lists it',
  async () => {
    const nodes = await cluster(['t-1', 'half']);
    await Promise.all(Object.values(nodes).map((server) => client(server).hdel('seq:lanes', 'half')));
    await (await run(nodes, ALL)).submit('t-1', 'k1');
    expect(Object.keys(states(await seq(nodes, 'status', ...ALL)))).toEqual(['t-1']);
    const added = await done(nodes, 'lane', 'add', 't-1', 'half');
    expect(added.data!.lanes).toEqual([
      { name: 't-1', how: 'listed' },
      { name: 'half', how: 'found' },
    ]);
  },
  LONG_MS,
);

test(
  'a store was copied to a new disk at its old path → the recovery from it does not say to delete that path',
  async () => {
    const nodes = await cluster(['t-1'], ['--auto-recover']);
    const first = await run(nodes, ALL);
    const height = await first.submit('t-1', 'k1');
    await first.kill();
    await wipe(nodes);
    renameSync(first.store, `${first.store}.old`);
    cpSync(`${first.store}.old`, first.store, { recursive: true });
    const second = await run(nodes, ALL, first.store);
    await until('the copy has posted', async () => {
      const { error } = await seq(nodes, 'store', 'forget', second.id, '--dry-run');
      return error?.code === 'STORE_LOCKED' || undefined;
    });
    const { error, warnings = [] } = await recover(nodes, '--store', first.store, ...GONE);
    expect(error).toBeNull();
    expect(warnings.filter((line) => line.includes('automatic recovery no longer waits for'))).toEqual([
      expect.stringContaining('SAVE'),
    ]);
    expect(await second.submit('t-1', 'k1')).toBe(height);
  },
  LONG_MS,
);

test.each([
  ['its process runs → an empty store catches up from it', true],
  ['its process is down → the advice of status makes the lane commit again', false],
])(
  'only an abandoned store has the beginning of a chain, and %s',
  async (_, isRunning) => {
    const nodes = await cluster(['t-1']);
    const servers = Object.values(nodes);
    const short = ['--retain-uncopied=0', '--retain-blocks', '40', '--rest'];
    const away = await run(nodes, ALL, undefined, short, ELSEWHERE);
    const first = await away.submit('t-1', 'k0');
    for (let at = 1; at < 120; at++) await away.submit('t-1', `k${at}`);
    await Promise.all(servers.map((server) => client(server).save()));
    await done({}, 'backup', 'create', `${away.store}-copy`, '--store', away.store);
    const copy = `${newHome()}/copy`;
    await done({}, 'backup', 'restore', `${away.store}-copy`, '--store', copy);
    await away.submit('t-1', 'given-up');
    await away.kill();
    await Promise.all(servers.map((server) => server.restart()));
    await until('a recovery without that store', async () => {
      const words = ['cluster', 'recover', '--store', copy, '--accept-possible-loss'];
      const { data } = await seq(nodes, ...words, '--dry-run');
      return (data && (await seq(nodes, ...words, '--confirm', data.digest)).data) ?? undefined;
    });
    const lost = await run(nodes, ALL, copy, short);
    const later = await lost.submit('t-1', 'later');
    await lost.kill();

    const status = async () => JSON.stringify(await seq(nodes, 'status', '--lane', 't-1'));
    const abandoned = await run(nodes, ALL, away.store, short, ELSEWHERE, away.id);
    await until('its refusal', async () => (await status()).includes('CHAIN_MISMATCH'));
    if (!isRunning) await abandoned.kill();
    const empty = await run(nodes, ALL, undefined, short);
    if (!isRunning) {
      const steps = /seq (backup create [^,]*), then seq (backup restore [^,]*),/;
      const lines = await until('the advice', async () => steps.exec(await status())?.slice(1));
      const blanks = { TARGET: `${newHome()}/backup`, DIR: away.store, NEW: `${newHome()}/new` };
      for (const line of lines) await done({}, ...line.split(' ').map((word) => blanks[word as 'DIR'] ?? word));
      await run(nodes, ALL, blanks.NEW, short);
    }
    expect([await empty.submit('t-1', 'k0'), await empty.submit('t-1', 'later')]).toEqual([first, later]);
    expect(await empty.submit('t-1', 'new')).toBeGreaterThan(later);
  },
  LONG_MS,
);

test(
  'the dumps are older than the first sequencer of a lane → the risk is unknown, and its store brings the items back',
  async () => {
    const nodes = await cluster(['t-1', 'late']);
    const fleet = await run(nodes, ['--lanes', 't-*']);
    await fleet.submit('t-1', 'k1');
    await Promise.all(Object.values(nodes).map((server) => client(server).save()));
    const late = await run(nodes, ['--lane', 'late']);
    const height = await late.submit('late', 'k1');
    await Promise.all([fleet.kill(), late.kill()]);
    await restartFromDumps(nodes);
    const words = ['cluster', 'recover', '--store', fleet.store, '--accept-possible-loss'];
    const plan = await done(nodes, ...words, '--dry-run');
    expect(dataLossIn(plan.data)).toMatchObject({ risk: 'unknown', storesRead: [fleet.store] });
    const whole = await runSeq(newHome(), [...words, '--store', late.store, '-n', '-o', 'plain', ...flagsOf(nodes)]);
    expect(whole.stdout).toContain(`stores read\t${[fleet.store, late.store].sort().join(', ')}\n`);
    expect(whole.stdout).toMatch(/^evidence\t\d+ doubts?$/m);
    await done(nodes, ...words, '--confirm', plan.data!.digest);
    for (const scope of [
      ['--lane', 'late'],
      ['--lanes', 'l*'],
    ]) {
      const told = (await seq(nodes, 'status', ...scope)).data as unknown as { next: string[]; advice: string[] };
      expect(told.next.filter((line) => line.startsWith('seq run'))).toEqual([]);
      expect(told.advice[0]).toMatch(/: seq run --again --store DIR$/);
    }
    const back = await run(nodes, ['--lane', 'late'], late.store);
    expect(await back.submit('late', 'k2')).toBeGreaterThan(height);
    expect(await back.submit('late', 'k1')).toBe(height);
  },
  LONG_MS,
);

test(
  'holds begin and end while automatic recovery is off → it brings back only those that stand',
  async () => {
    const nodes = await cluster(['ended', 'begun'], ['--auto-recover']);
    const fleet = await run(nodes, ALL);
    for (const lane of ['ended', 'begun']) await fleet.submit(lane, 'k1');
    const hold = (lane: string) => done(nodes, 'hold', '--lane', lane, '--for', '1h', '--reason', 'work');
    await done(nodes, 'wait', '--for', 'leader', '--lane', '_default', '--timeout', '1m');
    await hold('ended');
    await done(nodes, 'cluster', 'set', '--auto-recover', 'off', '--yes');
    await done(nodes, 'resume', '--lane', 'ended');
    await hold('begun');
    await done(nodes, 'cluster', 'set', '--auto-recover', 'on', '--yes');
    await fleet.kill();
    await wipe(nodes);
    const back = await run(nodes, ALL, fleet.store, [], {}, fleet.id);
    await back.submit('ended', 'k2');
    expect((await seq(nodes, 'status', '--lane', 'begun')).data).toMatchObject({ hold: { reason: 'work' } });
  },
  LONG_MS,
);

test(
  'the dumps are older than a lane, whose lone sequencer is late → its own recovery lists it, and a fleet runs it',
  async () => {
    const nodes = await cluster(['t-1']);
    const first = await run(nodes, ['--lane', 't-1']);
    await first.submit('t-1', 'k1');
    await Promise.all(Object.values(nodes).map((server) => client(server).save()));
    await done(nodes, 'lane', 'add', 'late');
    const late = await run(nodes, ['--lane', 'late']);
    const height = await late.submit('late', 'k1');
    await Promise.all([first.kill(), late.kill()]);
    await restartFromDumps(nodes, 't-1');
    const confirmed = async (...scope: string[]) => {
      const words = ['cluster', 'recover', ...scope, '--accept-possible-loss'];
      await done(nodes, ...words, '--confirm', (await done(nodes, ...words, '--dry-run')).data!.digest);
    };
    await confirmed('--store', first.store);
    const fleet = await run(nodes, ALL);
    await done(nodes, 'wait', '--for', 'leader', '--timeout', '1m');
    // Only a heartbeat shows that these servers, which lack the lane, are not stand-ins for others.
    for (const server of Object.values(nodes))
      await until('the first heartbeat in the default lane', async () => (await view(server)).sequencers.length > 0);
    await confirmed('--store', late.store, '--lane', 'late');
    expect(await fleet.submit('late', 'k1')).toBe(height);
  },
  LONG_MS,
);

test(
  'the stores at hand are of two clusters, and none has the default lane → one recovery covers them, and begins none',
  async () => {
    const nodes = await cluster(['added']);
    await done(nodes, 'cluster', 'init', '--lane', 'own');
    const before = [];
    for (const lane of ['added', 'own']) {
      const one = await run(nodes, ['--lane', lane]);
      before.push({ lane, store: one.store, height: await one.submit(lane, 'k1') });
      await one.kill();
    }
    await wipe(nodes);
    const stores = before.flatMap(({ store }) => ['--store', store]);
    const last = await recover(nodes, ...stores);
    expect(last.error).toMatchObject({ code: 'PARTIAL', message: expect.stringMatching(/^2 of 3 lanes are done/) });
    expect((await seq(nodes, 'status')).data).toMatchObject({ reasonCode: 'NOT_INITIALISED' });
    for (const { lane, store, height } of before)
      expect(await (await run(nodes, ['--lane', lane], store)).submit(lane, 'k1')).toBe(height);
  },
  LONG_MS,
);
