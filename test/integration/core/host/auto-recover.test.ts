// @module-tag slow
// Recovery without a person, on real servers and processes (docs/PROTOCOL.md section 8).
import { spawn, type ChildProcess } from 'node:child_process';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { Redis } from 'ioredis';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { lastHeight } from '../../../../src/adapters/store/chain-file.js';
import { laneFile, openEnvironment } from '../../../../src/adapters/store/lmdb/environment.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { heightKey } from '../../../../src/adapters/store/records/records.js';
import { laneNames } from '../../../../src/lab/plan.js';
import { withLab, type Lab } from '../../../support/lab.js';
import { eventually, until } from '../../../support/patience.js';
import { allOnRoster, cutPower, LaneLoad, powerCuts, powerOn } from '../../../support/store/power-cuts.js';
import { schemaProblems } from '../../../support/schemas.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { bin, environment, newHome, runSeq } from '../../../support/spawn-seq.js';

const AUTO = { autoRecover: true, eager: true, ttlMs: 1500, blockTimeMs: 300 };
const LONG_MS = 300_000;
const home = newHome();
const followers: ChildProcess[] = [];

async function seq(lab: Lab, ...args: string[]) {
  const nodes = args.includes('-c') ? [] : lab.nodeFlags.flatMap((node) => ['--node', node]);
  const document = JSON.parse((await runSeq(home, [...args, ...nodes, '--node-timeout', '2s', '--json'])).stdout);
  expect(schemaProblems(document)).toEqual([]);
  return document;
}

const statusWith = (lab: Lab, reason: RegExp) =>
  until(`a status with ${reason}`, async () => {
    const { data } = await seq(lab, 'status');
    return reason.test(JSON.stringify(data?.findings)) ? data : undefined;
  });

/** A command that runs until the test has ended. */
function following(...args: string[]): { output: string } {
  const shown = { output: '' };
  const all = [bin, ...args, '--follow', '--node-timeout', '2s', '-o', 'ndjson'];
  const child = spawn(process.execPath, all, { env: environment(home), stdio: ['ignore', 'pipe', 'pipe'] });
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (shown.output += text));
  followers.push(child);
  return shown;
}

const shows = (shown: { output: string }, text: RegExp) =>
  until(`an output with ${text}`, async () => text.test(shown.output) || undefined);

afterEach(() => followers.splice(0).forEach((child) => child.kill('SIGKILL')));

test.each([
  { persist: 'none', lanes: 3 },
  { persist: 'always', lanes: undefined },
] as const)(
  'two power cuts, persistence $persist, lanes $lanes → the same client and consumer go on, each item once',
  ({ persist, lanes }) =>
    withLab({ ...AUTO, persist, ...(lanes && { lanes }) }, async (lab) => {
      expect((await powerCuts(lab, 2)).items).toBeGreaterThan(5);
    }),
  LONG_MS,
);

test(
  'turned on later; a node is late; a hold and a context → the hold stands, context and tail cross, the node is taken back',
  () =>
    withLab({ ...AUTO, autoRecover: false, persist: 'everysec' }, async (lab) => {
      await lab.waitForLeader();
      expect((await seq(lab, 'cluster', 'set', '--auto-recover', 'on', '--yes')).error).toBeNull();
      const { cluster } = (await seq(lab, 'status')).data;
      const nodes = lab.nodeFlags.flatMap((node) => ['--node', node]);
      await runSeq(home, ['context', 'set', 'pinned', ...nodes, '--cluster', cluster]);
      const tail = following('stream', 'tail', '-c', 'pinned', '--from', '1');
      const events = following('events', '-c', 'pinned');
      await Promise.all([shows(tail, /"height"/), shows(events, /\n/)]);
      await seq(lab, 'hold', '--for', '1h', '--reason', 'maintenance');
      // A tail that has printed a block which no store had at the cut ends with CURSOR_LOST. So nobody writes then.
      const leader = await lab.waitForLeader();
      await lab.kill(leader, 'SIGTERM', 60_000);
      await cutPower(lab);
      for (const name of ['r1', 'r2']) lab.removeData(name);
      await powerOn(lab, ['r3']);
      // A recovery sets the hold before it admits the nodes, and only admitted nodes accept a resume.
      const held = await until('the recovery to end', async () => {
        const { data } = await seq(lab, 'status');
        return data?.reasonCode === 'NO_LEADER' ? data : undefined;
      });
      expect(held.hold).toMatchObject({ reason: 'maintenance' });
      expect(JSON.stringify(held.findings)).toMatch(/maintenance/);
      await lab.startProcess('r3');
      expect((await seq(lab, 'resume', '-c', 'pinned')).error).toBeNull();
      expect((await seq(lab, 'node', 'admit', '--on', 'r3', '--timeout', '1m', '--yes')).error).toBeNull();
      // The late node has kept the hold in its file, and could not be told of the first resume.
      await seq(lab, 'resume');
      expect((await seq(lab, 'wait', '--for', 'healthy', '--timeout', '1m', '-c', 'pinned')).error).toBeNull();
      const heights = () => [...tail.output.matchAll(/"height":"(\d+)"/g)].map(([, height]) => Number(height));
      const head = Number((await seq(lab, 'status')).data.committed.height);
      await until('the tail to go on', async () => heights().length > head || undefined);
      expect(heights()).toEqual(heights().map((_, at) => at + 1));
      await shows(events, /the cluster was recovered; now watching/);

      expect((await seq(lab, 'cluster', 'set', '--auto-recover', 'off', '--yes')).error).toBeNull();
      await cutPower(lab);
      await powerOn(lab);
      expect((await statusWith(lab, /NO_QUORUM/)).next[0]).toMatch(/^seq cluster recover/);
    }),
  LONG_MS,
);

test(
  'a store is moved, and is away after a power cut → status names its new path, and wait --lanes outlasts the recovery',
  () =>
    withLab({ ...AUTO, lanes: 2 }, async (lab) => {
      await allOnRoster(lab);
      await lab.kill('seq-b', 'SIGTERM', 60_000);
      const store = `${lab.dataDirectory('seq-b')}.moved`;
      renameSync(lab.dataDirectory('seq-b'), store);
      const nodes = lab.nodeFlags.flatMap((node) => ['--node', node]);
      const own = ['--id', 'seq-b', '--store', store, '--lanes', '*', '--node-timeout', '1s', '--http', '127.0.0.1:0'];
      const start = () => followers[followers.push(startSequencer(home, [...own, ...nodes]).child) - 1]!;
      const moved = start();
      // A store's file has the path before the transaction commits. Its heartbeat has it only afterwards.
      const redis = new Redis(lab.port('r1'), '127.0.0.1', { retryStrategy: () => null });
      onTestFinished(() => redis.disconnect());
      await until('both stores to have synced the new path', async () => {
        const heartbeats = await redis.hvals('seq:roster');
        return heartbeats.filter((text) => text.includes(store)).length === 2;
      });
      moved.kill('SIGKILL');
      await cutPower(lab);
      await powerOn(lab, ['seq-b']);
      const { findings } = await statusWith(lab, /the recovery waits for store \w+ of seq-b/);
      expect(JSON.stringify(findings)).toContain(store);

      const wait = (timeout: string) => seq(lab, 'wait', '--for', 'leader', '--lanes', '*', '--timeout', timeout);
      const waiting = wait('2m');
      expect((await wait('2s')).error).toMatchObject({ code: 'NOT_INITIALISED' });
      start();
      expect((await waiting).data).toMatchObject({ result: 'met' });
    }),
  LONG_MS,
);

test(
  'a standby is restarted with another store → its old store keeps its address, and status says which one runs',
  () =>
    withLab(AUTO, async (lab) => {
      await allOnRoster(lab);
      const { host } = new URL(lab.url('seq-b'));
      await lab.kill('seq-b', 'SIGTERM', 60_000);
      const store = `${lab.dataDirectory('seq-b')}-typo`;
      const nodes = lab.nodeFlags.flatMap((node) => ['--node', node]);
      const own = ['--id', 'seq-b', '--store', store, '--node-timeout', '1s', '--http', host];
      followers.push(startSequencer(home, [...own, ...nodes]).child);
      const { reason, next } = await statusWith(lab, /STORE_ABSENT/);
      expect(reason).toContain(store);
      const [, id] = /^seq store forget (\w+) .*--dry-run/.exec(next[0])!;
      expect((await seq(lab, 'store', 'forget', id!, '--yes')).error).toBeNull();
      await eventually(async () =>
        expect((await seq(lab, 'status')).data).toMatchObject({ verdict: 'OK', powerCut: { recovers: true } }),
      );
    }),
  LONG_MS,
);

test(
  'a store is missing, then a copy stands in for it → it waits and names it; no client crosses a person’s recovery',
  () =>
    withLab(AUTO, async (lab) => {
      const load = new LaneLoad(lab);
      await Promise.all([load.goesOn(), allOnRoster(lab)]);
      const store = lab.dataDirectory('seq-b');
      const tail = following('stream', 'tail', ...lab.nodeFlags.flatMap((node) => ['--node', node]));
      await shows(tail, /"height"/);
      await cutPower(lab);
      await powerOn(lab, ['seq-b']);
      const waiting = await statusWith(lab, /the recovery waits for store \w+ of seq-b/);
      expect(waiting.next).toContainEqual(expect.stringMatching(/^seq cluster recover --dry-run/));

      renameSync(store, `${store}.original`);
      const from = lab.logEnd('seq-b');
      await lab.startProcess('seq-b', { wait: false });
      await lab.waitForLog('seq-b', /waiting until the cluster of seq-a is recovered/, { timeoutMs: 120_000, from });
      await lab.kill('seq-b');
      rmSync(store, { recursive: true, force: true });
      cpSync(`${store}.original`, store, { recursive: true });
      await lab.startProcess('seq-b');
      await statusWith(lab, /seq-b now runs with a different store/);
      const before = load.count;
      await eventually(async () => {
        const { stores } = (await seq(lab, 'store', 'forget', '--dry-run')).data;
        expect(stores.map(({ state }: { state: string }) => state).sort()).toEqual(['absent', 'running', 'running']);
      });
      expect((await seq(lab, 'store', 'forget', 'seq-b', '--yes')).error.code).toBe('NO_QUORUM');
      const listed = lab.nodeFlags.flatMap((node) => ['--node', node]);
      const dryRun = await runSeq(home, ['store', 'forget', 'seq-b', '--dry-run', '--node-timeout', '1s', ...listed]);
      expect(dryRun.stdout + dryRun.stderr).toMatch(/^next\W+seq cluster recover --dry-run/m);
      expect(load.count).toBe(before);

      // Both the copy and the original are on the roster now, so a person decides.
      const offered = (await seq(lab, 'cluster', 'recover', '--dry-run')).data;
      expect(JSON.stringify(offered.doubts)).toMatch(/of seq-b .* was not read/);
      const confirm = ['--accept-possible-loss', '--confirm', offered.digest];
      expect((await seq(lab, 'cluster', 'recover', ...confirm)).warnings).toContainEqual(
        expect.stringMatching(/automatic recovery no longer waits for/),
      );
      await until(
        'the sequencers to end',
        async () => lab.sequencers.every(({ name }) => lab.state(name) === 'dead') || undefined,
      );
      rmSync(`${store}.original`, { recursive: true });
      await Promise.all(lab.sequencers.map(({ name }) => lab.startProcess(name)));
      await lab.waitForLeader();
      await expect(load.goesOn()).rejects.toMatchObject({ code: 'WRONG_CLUSTER' });
      load.stop();
      await shows(tail, /waiting: .*another cluster/);
    }),
  LONG_MS,
);

test(
  'turned on beside a lane that is a cluster of its own → that lane is left as it is',
  () =>
    withLab({ ...AUTO, autoRecover: false, sequencers: 1 }, async (lab) => {
      await lab.waitForLeader();
      expect((await seq(lab, 'cluster', 'init', '--lane', 'solo')).error).toBeNull();
      const { data } = await seq(lab, 'cluster', 'set', '--auto-recover', 'on', '--yes');
      expect(data.lanes).toContainEqual(expect.objectContaining({ lane: 'solo', state: 'left' }));
    }),
  LONG_MS,
);

test(
  'a newcomer while the only member is away → it neither leads nor follows until an operator says that it is gone',
  () =>
    withLab({ ...AUTO, sequencers: 1 }, async (lab) => {
      await lab.waitForHeight(await lab.waitForLeader(), 3);
      await lab.wipe('seq-a');
      await statusWith(lab, /not registered for automatic recovery yet.*seq store forget/);
      expect(await lab.leader()).toBeNull();
      expect(await lab.status('seq-a')).toMatchObject({ height: 0 });
      expect((await seq(lab, 'store', 'forget', 'seq-x', '--yes')).error.code).toBe('STORE_NOT_FOUND');
      // The new store has the path of the old one, so marking that directory would protect nothing.
      const forget = ['store', 'forget', 'seq-a', '--yes'];
      expect((await seq(lab, ...forget)).error.code).toBe('CONFIRMATION_NEEDED');
      expect((await seq(lab, ...forget, '--never-runs-again')).data.forgets).toHaveLength(1);
      await lab.waitForLeader();
    }),
  LONG_MS,
);

test(
  'the only store of a lane is away → status says how to start it, and store forget warns of the lane',
  () =>
    withLab({ ...AUTO, sequencers: 1 }, async (lab) => {
      await lab.waitForLeader();
      await seq(lab, 'lane', 'add', 'lone', 'unused');
      const nodes = lab.nodeFlags.flatMap((node) => ['--node', node]);
      const args = ['--id', 'seq-l', '--lane', 'lone', '--node-timeout', '1s', ...nodes];
      const lone = startSequencer(home, args).child;
      followers.push(lone);
      const inLone = async () => (await seq(lab, 'status', '--lane', 'lone')).data;
      await until('a block', async () => Number((await inLone()).committed?.height) > 0 || undefined);
      lone.kill('SIGKILL');
      await until('the step for a lone lane', async () => {
        const answer = JSON.stringify(await seq(lab, 'status', '--lanes', 'lone'));
        return /start seq-l on \S+: seq run --again --store /.test(answer) || undefined;
      });
      await until('the end of its presence', async () => (await inLone()).sequencers.length === 0 || undefined);
      const { warnings } = await until('a store that is away', async () => {
        const answer = await seq(lab, 'store', 'forget', 'seq-l', '--dry-run');
        return answer.ok ? answer : undefined;
      });
      expect(JSON.stringify(warnings)).toContain('no sequencer runs lone, so a power cut');
    }),
  LONG_MS,
);

test(
  'turned off and on while a member is away and nobody knows of it → it returns as a newcomer, and the roster stays on',
  () =>
    withLab(AUTO, async (lab) => {
      await allOnRoster(lab);
      await lab.waitForLeader();
      const set = async (to: string) => (await seq(lab, 'cluster', 'set', '--auto-recover', to, '--yes')).error;
      expect(await set('off')).toBeNull();
      await lab.kill('seq-b');
      await lab.wipe('seq-a');
      // As a rolling restart of the nodes does, while no store posts.
      for (const name of ['r1', 'r2', 'r3']) {
        const redis = new Redis(lab.port(name), '127.0.0.1');
        expect(await redis.del('seq:roster')).toBe(1);
        redis.disconnect();
      }
      await lab.waitForLeader();
      expect(await set('on')).toBeNull();
      await lab.kill('seq-a');
      await lab.startProcess('seq-b');
      await statusWith(lab, /not registered for automatic recovery yet/);
      expect(await lab.leader()).toBeNull();

      const from = lab.logEnd('seq-b');
      await lab.startProcess('seq-a');
      await lab.waitForLog('seq-b', /store is registered/, { timeoutMs: 120_000, from });
      // Only seq-b knew the first store of seq-a.
      await statusWith(lab, /STORE_ABSENT/);
      expect((await seq(lab, 'store', 'forget', 'seq-a', '--yes', '--never-runs-again')).data.forgets).toHaveLength(1);
      await cutPower(lab);
      await powerOn(lab);
      await lab.waitForLeader();
    }),
  LONG_MS,
);

test(
  'a drained process → no recovery waits for it, a lane that was just added is not lost, and its store joins anew',
  () =>
    withLab({ ...AUTO, lanes: 2 }, async (lab) => {
      await allOnRoster(lab);
      // A store joins the roster before its process is ready in any lane.
      const drain = async () => (await seq(lab, 'lane', 'drain', 'seq-b', '--yes')).error;
      let error = await drain();
      while (error?.code === 'NO_SUCCESSOR') error = await drain();
      expect(error).toBeNull();
      await lab.waitForLog('seq-b', /store \S+ is no longer registered/, { timeoutMs: 120_000 });
      // Until seq-a runs the default lane, the drained store may have the only copy of its blocks.
      expect((await seq(lab, 'wait', '--for', 'leader', '--timeout', '1m')).data.result).toBe('met');
      expect((await seq(lab, 'lane', 'add', 'tile-late')).error).toBeNull();
      await cutPower(lab);
      await powerOn(lab, ['seq-b']);
      const load = new LaneLoad(lab, 'tile-late');
      await load.goesOn();
      const from = lab.logEnd('seq-b');
      await lab.startProcess('seq-b');
      await lab.waitForLog('seq-b', /store is registered/, { timeoutMs: 120_000, from });
      await load.stopAndCheck();
    }),
  LONG_MS,
);

test(
  'the only store has lost the newest header of one lane → that lane waits and says why, and the other one recovers',
  () =>
    withLab({ ...AUTO, lanes: 2, sequencers: 1 }, async (lab) => {
      const [intact, damaged] = laneNames(2) as [string, string];
      const loads = [new LaneLoad(lab, intact), new LaneLoad(lab, damaged)] as const;
      await Promise.all([allOnRoster(lab), ...loads.map((load) => load.goesOn())]);
      await loads[1].stopAndCheck();
      await cutPower(lab);
      const dir = lab.dataDirectory('seq-a');
      // This moves the newest blocks from the journal into lanes.mdb.
      await (await LaneStores.open(dir)).close();
      const environment = openEnvironment(dir, `${dir}/lanes.mdb`, { afterCrash: false });
      const file = laneFile(environment, damaged);
      await file.headers.remove(heightKey(lastHeight(file)));
      await environment.root.close();
      await powerOn(lab);
      await lab.waitForLog('seq-a', new RegExp(`recovery of ${damaged} waits: .*cannot be read`), {
        timeoutMs: 120_000,
      });
      await loads[0].goesOn();
      await loads[0].stopAndCheck();
    }),
  LONG_MS,
);

test(
  'a power cut while new servers are filled → resize and replace go on with them, and with no other cluster’s server',
  () =>
    withLab(AUTO, async (lab) => {
      await Promise.all([lab.waitForLeader(), allOnRoster(lab)]);
      const { cluster } = (await seq(lab, 'status')).data;
      await cutPower(lab);
      await powerOn(lab);
      const healthy = async () => (await seq(lab, 'wait', '--for', 'healthy', '--timeout', '1m')).error;
      expect(await healthy()).toBeNull();
      const halfFilled = async (name: string, node: string, of: string): Promise<string> => {
        const port = await lab.startSpare(name);
        const redis = new Redis(port, '127.0.0.1', { protocol: 2 });
        const head_hash = 'a'.repeat(64);
        const floor_hash = 'a'.repeat(64);
        const filling = { pending: 'a-1', pending_owner: 'seq-a/a', pending_epoch: 1, run: 'before+the-cut' };
        const heads = { head: 0, head_epoch: 0, head_hash, floor: 0, floor_hash };
        await redis.hset('seq:node:admission', { cluster: of, node, ...filling, ...heads });
        redis.disconnect();
        return lab.nodeUrlAt(port);
      };
      const change = async (...args: string[]) => (await seq(lab, ...args, '--yes', '--timeout', '1m')).error;
      const stranger = await halfFilled('r5', 'r5', 'another.1');
      expect(await change('cluster', 'resize', '--add', `r5=${stranger}`)).toMatchObject({ code: 'NOT_PRISTINE' });
      const replace = ['node', 'replace', '--on', 'r3', '--to', await halfFilled('r6', 'r3', cluster)];
      const digest = (await change(...replace)).next[0].split(' ').at(-1);
      expect(await change(...replace, '--confirm', digest)).toBeNull();
      expect(await change('cluster', 'resize', '--add', `r4=${await halfFilled('r4', 'r4', cluster)}`)).toBeNull();
      const { nodes } = (await seq(lab, 'status')).data;
      expect(nodes.map(({ id, admitted }: { id: string; admitted: boolean }) => `${id} ${admitted}`)).toEqual(
        ['r1', 'r2', 'r3', 'r4'].map((id) => `${id} true`),
      );
    }),
  LONG_MS,
);

test(
  'a power cut when one lane of a fleet has its new member → every lane comes back, and the resize is finished',
  () =>
    withLab({ ...AUTO, persist: 'always', lanes: 2 }, async (lab) => {
      const [ahead] = laneNames(2) as [string];
      const load = new LaneLoad(lab, ahead);
      try {
        await Promise.all([load.goesOn(), allOnRoster(lab)]);
        const add = ['cluster', 'resize', '--add', `r4=${lab.nodeUrlAt(await lab.startSpare('r4'))}`, '--yes'];
        expect((await seq(lab, ...add, '--lane', ahead, '--timeout', '1m')).error).toBeNull();
        const all = [...lab.servers, ...lab.sequencers].map(({ name }) => name);
        await Promise.all(all.map((name) => lab.kill(name)));
        await Promise.all(all.map((name) => lab.startProcess(name)));
        await load.goesOn();
        await until('the resize to finish', async () => (await seq(lab, ...add)).error === null || undefined);
        await load.stopAndCheck();
      } finally {
        load.stop();
      }
    }),
  LONG_MS,
);

test(
  'all is lost, and one lane is left out of the restore → the other one commits, and the lost one does not begin anew',
  () =>
    withLab({ ...AUTO, lanes: 2, sequencers: 1 }, async (lab) => {
      const [kept, lost] = laneNames(2) as [string, string];
      const before = new LaneLoad(lab, kept);
      await Promise.all([allOnRoster(lab), before.goesOn()]);
      const count = await before.stopAndCheck();
      await cutPower(lab);
      const dir = lab.dataDirectory('seq-a');
      await runSeq(home, ['backup', 'create', `${dir}-backup`, '--store', dir]);
      rmSync(dir, { recursive: true });
      await runSeq(home, ['backup', 'restore', `${dir}-backup`, '--store', dir, '--lanes', kept]);
      await powerOn(lab, ['seq-a']);
      const recover = ['cluster', 'recover', '--store', dir, '--old-server-is-gone', 'r1,r2,r3'];
      const { digest } = (await seq(lab, ...recover, '--dry-run')).data;
      const { error } = await seq(lab, ...recover, '--accept-possible-loss', '--confirm', digest);
      expect(error).toMatchObject({ code: 'PARTIAL' });
      await lab.startProcess('seq-a');
      await lab.waitForLog('seq-a', new RegExp(`recovery of ${lost} waits`), { timeoutMs: 120_000 });
      const after = new LaneLoad(lab, kept);
      await until('a new item', async () => after.count > count || undefined);
      await after.stopAndCheck();
    }),
  LONG_MS,
);
