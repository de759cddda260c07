// @module-tag slow
// docs/UPGRADING.md, step by step, with the released programs on real servers: from each release to this one, the way
// back, and what an older program can still do after `seq cluster upgrade`.
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { builtRelease, FIFTH, FIRST, SECOND } from '../../scripts/releases.mjs';
import { RedisNode } from '../../src/adapters/redis/node.js';
import { plainClient } from '../lua/fixture.js';
import { view } from '../support/live-sequencers.js';
import { eventually, STANDSTILL_MS } from '../support/patience.js';
import { schemaProblems } from '../support/schemas.js';
import { startSequencer } from '../support/sequencer-process.js';
import { root, version } from '../support/spawn-seq.js';
import { KeyedLoad } from './keyed-load.js';
import { answerOf, onStage, PATIENT, type Receipt, type Stage } from './stage.js';

vi.setConfig({ testTimeout: 900_000 });
const TODAY = root;
const NOTICE = 'format level 5 needs seq 0.6.0 or later';
const TIMING = ['--eager', '--ttl', '4s', '--block-time', '1s', '--node-timeout', '1s'];

/** The sequencers of one cluster, each with its store, whichever program runs there. */
class Hosts {
  private readonly running = new Map<string, Awaited<ReturnType<Stage['start']>>>();

  constructor(
    readonly stage: Stage,
    private readonly flags: string[] = [],
  ) {}

  readonly addresses = (): string[] => [...this.running.values()].map(({ address }) => address);
  storeOf = (id: string): string => join(this.stage.home, `store-${id}`);

  async start(program: string, id: string, more: string[] = []) {
    const flags = [...this.stage.nodeFlags, '--store', this.storeOf(id), ...TIMING, ...this.flags, ...more];
    this.running.set(id, await this.stage.start(program, id, flags));
    return this.running.get(id)!;
  }

  async stop(id: string): Promise<void> {
    const sequencer = this.running.get(id)!;
    this.running.delete(id);
    expect(await sequencer.stop()).toBe(0);
  }

  /** Starts a sequencer, and waits until it could lead. */
  async join(program: string, id: string): Promise<void> {
    await answerOf(`${(await this.start(program, id)).address}/readyz`);
  }

  run(program: string, ...words: string[]) {
    return this.stage.run(program, [...words, ...this.stage.nodeFlags, ...PATIENT]);
  }

  succeed(program: string, ...words: string[]): Promise<string> {
    return this.stage.succeed(program, [...words, ...this.stage.nodeFlags, ...PATIENT]);
  }

  views() {
    return Promise.all(this.stage.servers.map(view));
  }
}

interface Upgraded {
  data: { sequencers: { id: string; level: number }[]; lanes: { lane: string; state: string }[] };
}

async function upgrade(hosts: Hosts, flag: string): Promise<string[]> {
  const answer = JSON.parse(await hosts.succeed(TODAY, 'cluster', 'upgrade', flag, '--json')) as Upgraded;
  expect(schemaProblems(answer)).toEqual([]);
  return answer.data.lanes.map(({ lane, state }) => `${lane || 'default'} ${state}`);
}

test.each([
  { name: 'one lane', lanes: [], flags: [] },
  { name: 'a fleet', lanes: ['busy', 'idle', 'nobody-runs'], flags: ['--lanes', 'busy,idle'] },
])('from the second release, $name: host by host under keyed load, one way back, then the level', ({ lanes, flags }) =>
  onStage(async (stage) => {
    const second = builtRelease(SECOND);
    const hosts = new Hosts(stage, flags);
    await hosts.succeed(second, 'cluster', 'init');
    if (lanes.length > 0) await hosts.succeed(second, 'lane', 'add', ...lanes);
    await Promise.all(['a', 'b', 'c'].map((id) => hosts.join(second, id)));
    const load = new KeyedLoad(hosts.addresses, lanes[0] ?? null);
    await load.goesOn();
    const gaps: Record<string, number> = { start: load.longestGapMs() };
    const step = async (name: string, work: () => Promise<unknown>): Promise<void> => {
      await work();
      await load.goesOn();
      gaps[name] = load.longestGapMs();
    };
    const replace = (id: string, program: string) => hosts.stop(id).then(() => hosts.join(program, id));

    await step('a and b upgraded', () => replace('a', TODAY).then(() => replace('b', TODAY)));
    const refused = await hosts.run(TODAY, 'cluster', 'upgrade', '--yes', '--json');
    expect([refused.code, JSON.parse(refused.stdout).error]).toMatchObject([
      76,
      {
        code: 'OLDER_SEQUENCER',
        changed: 'nothing',
        message: expect.stringContaining(`0.1.0 (c) and ${version} (a, b)`),
      },
    ]);
    for (const command of ['status', 'doctor'])
      expect((await hosts.run(TODAY, command)).stdout, command).toContain(`0.1.0 (c) and ${version} (a, b)`);
    await step('c upgraded', () => replace('c', TODAY));
    await step('a taken back', async () => {
      await hosts.stop('a');
      await stage.succeed(TODAY, ['store', 'downgrade', '--store', hosts.storeOf('a')]);
      await hosts.join(second, 'a');
    });
    await step('the second release leads alone', () => hosts.stop('b').then(() => hosts.stop('c')));
    await step('all upgraded', async () => {
      await Promise.all([hosts.join(TODAY, 'b'), hosts.join(TODAY, 'c')]);
      await replace('a', TODAY);
    });
    const all = (state: string): string[] => [...lanes, 'default'].map((lane) => `${lane} ${state}`);
    expect(await upgrade(hosts, '--dry-run')).toEqual(all('planned'));
    expect((await hosts.views()).map(({ level }) => level)).toEqual([undefined, undefined, undefined]);
    await step('cluster upgrade', async () => expect(await upgrade(hosts, '--yes')).toEqual(all('changed')));
    expect(await upgrade(hosts, '--yes')).toEqual(all('not-needed'));
    const items = await load.stopAndCheck();
    console.log(`${items} items; longest gap between receipts, ms, at a block time of 1000:`, JSON.stringify(gaps));

    // A node that lost everything gets the level from the leader.
    const r3 = plainClient(stage.servers[2]!);
    await r3.flushall().finally(() => r3.disconnect());
    await eventually(async () => expect((await hosts.views())[2]).toMatchObject({ admission: 'admitted', level: 5 }));
    for (const lane of lanes) expect((await hosts.run(second, 'status', '--lane', lane)).stdout).toContain(NOTICE);
  }),
);

test('from the first release: its settings, its keys and its only sequencer come along', () =>
  onStage(async (stage) => {
    const hosts = new Hosts(stage, ['--dedup-window', '168h', '--max-block-bytes', '4MiB']);
    // `fetch` sends one byte for each character. The first key is café-1 in UTF-8, the second café-2 in Latin-1.
    const keys = [Buffer.from('café-1').toString('latin1'), 'café-2', 'plain'];
    const submit = (key: string, body = 'paid') =>
      fetch(`${hosts.addresses().at(-1)}/v1/submit`, { method: 'POST', body, headers: { 'idempotency-key': key } });
    const receipts = () =>
      eventually(async () => {
        const found = await Promise.all(keys.map(async (key) => (await (await submit(key)).json()) as Receipt));
        expect(found.every(({ height }) => height > 0)).toBe(true);
        return found.map(({ height, index }) => [height, index]);
      });
    await hosts.succeed(builtRelease(FIRST), 'cluster', 'init');
    await hosts.start(builtRelease(FIRST), 'a');
    const first = await receipts();

    await (await hosts.start(TODAY, 'b')).line(/NOT_CONFIGURED/);
    await eventually(async () =>
      expect((await hosts.run(TODAY, 'status', '--json')).stdout).toMatch(/NO_STANDBY.*--adopt-nodes/s),
    );
    const waited = await stage.run(TODAY, ['wait', '--for', 'follower=b', '--timeout', '3s', ...stage.nodeFlags]);
    expect(waited.code).not.toBe(0);
    expect((await hosts.run(TODAY, 'cluster', 'upgrade', '--yes')).stderr).toContain('--adopt-nodes');
    await hosts.stop('a');
    await eventually(async () =>
      expect((await hosts.run(TODAY, 'status', '--json')).stdout).toMatch(/NO_LEADER.*--adopt-nodes/s),
    );

    await hosts.start(TODAY, 'a', ['--adopt-nodes']);
    expect(await receipts()).toEqual(first);
    expect((await submit(keys[0]!, 'other bytes')).status).toBe(409);
    await eventually(async () =>
      expect((await hosts.views())[0]!.config).toMatch(/ dedup-ms=604800000 .* max-block=4194304 producer=\S+ \|/),
    );
    await hosts.stop('a');
    await hosts.join(TODAY, 'a');
    // As a run leaves it that was killed before it asked the leader.
    for (const [at, { url }] of stage.servers.entries()) {
      const node = new RedisNode({
        id: `r${at + 1}`,
        url,
        identity: { cluster: (await view({ url })).cluster, lane: '' },
      });
      await node.call({ script: 'raise_format', level: 2 }, STANDSTILL_MS).finally(() => node.close());
    }
    await upgrade(hosts, '--yes');
    await eventually(async () => expect((await hosts.views())[0]!.config).toContain(' format=5 '));
    expect(await receipts()).toEqual(first);
  }));

test('the only sequencer of a cluster goes back to the second release with all its keys', () =>
  onStage(async (stage) => {
    const hosts = new Hosts(stage, ['--retain-blocks', '2']);
    await hosts.start(builtRelease(SECOND), 'a', ['--bootstrap']);
    const load = new KeyedLoad(hosts.addresses, null);
    await load.goesOn();
    await hosts.stop('a');
    await hosts.start(TODAY, 'a');
    await load.goesOn();
    await hosts.stop('a');
    await expect(hosts.start(builtRelease(SECOND), 'a')).rejects.toThrow(/STORE_/);
    await stage.succeed(TODAY, ['store', 'downgrade', '--store', hosts.storeOf('a')]);
    await hosts.start(builtRelease(SECOND), 'a');
    await load.goesOn();
    await load.stopAndCheck();
  }));

test.each([FIRST, SECOND])('at level 5, %s does not lead, whatever its operator tries', (commit) =>
  onStage(async (stage) => {
    const old = builtRelease(commit);
    const hosts = new Hosts(stage);
    await hosts.succeed(builtRelease(SECOND), 'cluster', 'init');
    expect(await upgrade(hosts, '--yes'), 'nobody leads').toEqual(['default changed']);
    const state = async () =>
      (await hosts.views()).map(({ cluster, epoch, head, lock, level }) => ({ cluster, epoch, head, lock, level }));
    const before = await state();
    expect((await hosts.run(old, 'status')).stdout).toContain(NOTICE);

    const unnamed = stage.servers.flatMap(({ url }) => ['--node', url]);
    let starts = 0;
    const run = async (nodes: string[], flags: string[]): Promise<void> => {
      const args = [...nodes, '--id', `old-${starts}`, '--store', hosts.storeOf(`old-${starts++}`), ...flags];
      const sequencer = startSequencer(stage.home, args, { bin: join(old, 'bin', 'run.js') });
      // It ends, or it says that it waits. A start that neither refuses nor waits fails here.
      await Promise.race([sequencer.ended, sequencer.line(/is foreign|asking again|waiting for/).catch(() => {})]);
      sequencer.child.kill('SIGKILL');
      await sequencer.ended;
    };
    const tryAll = async (): Promise<void> => {
      const flags = [[], ['--bootstrap'], ...(commit === SECOND ? [['--adopt-nodes']] : [])];
      const changes = ['cluster init', ...(commit === SECOND ? ['lane add tile'] : [])];
      for (const nodes of [stage.nodeFlags, unnamed]) {
        await Promise.all(flags.map((some) => run(nodes, some)));
        const tried = (line: string) => stage.run(old, [...line.split(' '), ...nodes, '--node-timeout', '2s']);
        const digest = /--confirm (\w+)/.exec((await tried('cluster recover --dry-run')).stdout)?.[1] ?? '00000000';
        for (const line of [...changes, `cluster recover --confirm ${digest}`]) {
          const { code, stdout } = await tried(line);
          expect(code, `${line}: ${stdout}`).not.toBe(0);
        }
        await tried('repair apply --yes');
        expect(await state()).toEqual(before);
      }
    };
    await tryAll();
    for (const client of stage.servers.map(plainClient))
      await client.hdel('seq:node:admission', 'config').finally(() => client.disconnect());
    await tryAll();

    await hosts.start(TODAY, 'a', ['--adopt-nodes']);
    await eventually(async () => expect((await hosts.views())[0]!.config).toContain(' format=5 '));
  }),
);

test('a lane that 0.4.0 has removed is purged only after the upgrade, which locks 0.4.0 out', () =>
  onStage(async (stage) => {
    const old = builtRelease(FIFTH);
    const hosts = new Hosts(stage, ['--lanes', '*']);
    const remove = async (program: string, ...flags: string[]): Promise<void> => {
      const plan = JSON.parse(await hosts.succeed(program, 'lane', 'rm', 'gone', ...flags, '--dry-run', '--json'));
      await hosts.succeed(program, 'lane', 'rm', 'gone', ...flags, '--confirm', plan.data.digest);
    };
    await hosts.succeed(old, 'cluster', 'init');
    await hosts.succeed(TODAY, 'lane', 'add', 'gone');
    await hosts.succeed(old, 'lane', 'add', 'live');
    const sequencer = await hosts.start(TODAY, 'a');
    await answerOf(`${sequencer.address}/v1/lanes/gone/status`);
    await remove(old);
    expect((await hosts.run(TODAY, 'lane', 'rm', 'gone', '--purge', '--dry-run')).stderr).toContain('FORMAT_TOO_LOW');
    expect(await upgrade(hosts, '--yes')).toEqual(['live changed', 'default changed']);
    await remove(TODAY, '--purge');
    await sequencer.line(/deleted the purged lane gone/);
    expect((await hosts.run(old, 'lane', 'add', 'gone')).stderr).toContain('FORMAT_NEWER');
  }));
