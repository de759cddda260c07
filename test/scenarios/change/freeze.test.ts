// @module-tag slow
// `seq lane freeze` against real sequencers in virtual time (docs/PROTOCOL.md, I19).
import { describe, expect, test, vi } from 'vitest';
import { seq } from '../../../src/core/errors/steps.js';
import { freezeLanes, type FreezeLanesOptions } from '../../../src/core/change/freeze/freeze-lanes.js';
import { holdPromotion } from '../../../src/core/change/leadership/hold.js';
import { askReplacement } from '../../../src/core/change/membership/readmit-damaged.js';
import { inspectCluster } from '../../../src/core/inspect/view/inspect.js';
import { pause } from '../../../src/core/base/pause.js';
import { batchProducer } from '../../../src/core/child/batch.js';
import { noAnswer } from '../../../src/core/protocol/no-answer.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY, seededRandom, VirtualCluster, type VirtualOptions } from '../../support/memory/virtual-cluster.js';

const HOUR_MS = 3_600_000;
const FROZEN = { outcome: 'refused', reason: 'frozen' };
const COMMITTED = { outcome: 'committed' };
const item = (key: string, bytes = 1) => ({ key, data: new Uint8Array(bytes) });
/** Two of these fit into a block. */
const backlog = () => Array.from({ length: 20 }, (_, at) => item(`backlog-${at}`, 30_000));

class Site extends VirtualCluster {
  readonly nodes = this.servers.map((server) => new MemoryNode(server, IDENTITY, this.clock));
  private readonly random = seededRandom(1);

  async settle<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.until(() => isSettled, 20_000);
    return work;
  }

  run(forMs: number | null, options: Partial<FreezeLanesOptions> = {}) {
    const { nodes, clock, random, servers } = this;
    return freezeLanes({
      nodes,
      clock,
      random,
      forMs,
      openLaneNode: async (identity, node) =>
        new MemoryNode(
          servers.find(({ id }) => id === node.id)!,
          identity,
          clock,
        ),
      lanes: [''],
      isPattern: false,
      limitMs: 50,
      timeoutMs: 5000,
      signal: new AbortController().signal,
      expectedCluster: IDENTITY.cluster,
      expect: {},
      operator: { by: 'ann@ops', host: 'ops', command: '' },
      reason: 'audit',
      dryRun: false,
      again: seq('status'),
      confirm: async () => {},
      changing: () => {},
      step: () => {},
      ...options,
    });
  }

  async freeze(forMs = HOUR_MS) {
    return (await this.settle(this.run(forMs))).lanes[0]!.result!.after!;
  }

  async submit(key: string) {
    await this.until(() => this.leader() !== undefined, 5000);
    return (await this.settle(this.leader()!.sequencer.submit([item(key)])))[0]!;
  }

  view() {
    return this.settle(inspectCluster({ nodes: this.nodes, limitMs: 50, clock: this.clock }));
  }

  async cutLeader(): Promise<void> {
    const leader = this.leader()!;
    for (const node of leader.nodes) node.setCut(true);
    await this.until(() => this.leader() !== leader, 5000);
  }
}

async function start(options: VirtualOptions = {}): Promise<Site> {
  const site = new Site(options);
  site.start('a', undefined, { wallAheadMs: () => 2 * HOUR_MS });
  await site.submit('old');
  site.start('b');
  await site.clock.advance(500);
  return site;
}

describe.each(['x', '\u0001', '😀'])('a reason of 100,000 times %j', (character) => {
  const reason = character.repeat(100_000);
  const optionsFor = ({ nodes, clock }: Site) => ({
    nodes,
    clock,
    random: seededRandom(2),
    limitMs: 50,
    timeoutMs: 5000,
    signal: new AbortController().signal,
    operator: { by: 'ann@ops', host: 'ops', command: '' },
    reason,
    expect: {},
    dryRun: false,
    expectedCluster: IDENTITY.cluster,
    confirm: async () => {},
    changing: () => {},
    step: () => {},
  });

  test('lane freeze → the lane is frozen', async () => {
    const site = await start();
    await site.settle(site.run(HOUR_MS, { reason }));
    expect(await site.submit('new')).toMatchObject(FROZEN);
  });

  test('node admit --damaged → the node is rebuilt', async () => {
    const site = await start();
    const wanted = [site.nodes[2]!.id];
    const plan = await site.settle(askReplacement({ ...optionsFor(site), lane: '', wanted, why: reason }));
    expect(plan.nodes.map(({ id }) => id)).toEqual(wanted);
  });

  test('hold → the nodes repeat only its beginning', async () => {
    const site = await start();
    const { after } = await site.settle(holdPromotion({ ...optionsFor(site), forMs: HOUR_MS }));
    expect(after?.reason).toBe(reason.slice(0, 4096));
  });
});

describe.each([{}, { eager: true }, { rests: true }])('a lane with %j', (options) => {
  test('commits the accepted items up to the height, refuses new ones, and answers old keys', async () => {
    const site = await start(options);
    const accepted = site.leader()!.sequencer.submit(backlog());
    const { height } = await site.freeze();
    for (const one of await site.settle(accepted))
      expect(one.outcome === 'committed' ? one.receipt.height : Infinity).toBeLessThanOrEqual(height!);
    expect(await site.submit('new')).toMatchObject({
      ...FROZEN,
      why: expect.stringContaining('audit'),
      retryAfterMs: 5000,
    });
    expect(await site.submit('old')).toMatchObject({ ...COMMITTED, duplicate: true });
    expect((await site.view()).notices).toMatchObject([{ code: 'LANE_FROZEN' }]);
    await site.settle(site.run(null));
    expect(await site.submit('new')).toMatchObject(COMMITTED);
    expect((await site.settle(site.run(null))).lanes).toMatchObject([{ state: 'not-needed' }]);
  });

  test('stays frozen through the re-admission of every node and a failover, and then expires', async () => {
    const site = await start(options);
    await site.freeze(12_000);
    for (const server of site.servers) {
      server.restart('none');
      await site.clock.advance(3000);
    }
    await site.cutLeader();
    expect(await site.submit('new')).toMatchObject(FROZEN);
    await site.clock.advance(3000);
    expect(await site.submit('new')).toMatchObject(COMMITTED);
    expect((await site.view()).freeze).toBeUndefined();
  });
});

test('an extension keeps the start and the height, and a freeze after a gap does not', async () => {
  const site = await start();
  const { sinceMs, height } = await site.freeze(2000);
  expect(await site.freeze()).toMatchObject({ sinceMs, height });
  await site.clock.advance(3000);
  expect(await site.submit('new')).toMatchObject(FROZEN);
  expect((await site.settle(site.run(1000))).warnings).toHaveLength(1);
  await site.clock.advance(2000);
  expect((await site.freeze()).sinceMs).toBeGreaterThan(sinceMs);
});

test.each([[[HOUR_MS, 0, 0]], [[0, 0, -HOUR_MS]], [[HOUR_MS, HOUR_MS, HOUR_MS]]])(
  "the nodes' clocks jump by %j → the freeze lasts as long as requested",
  async (aheadMs) => {
    const site = await start();
    await site.freeze(5000);
    site.nodeAheadMs.push(...aheadMs);
    await site.clock.advance(4000);
    expect(await site.submit('new')).toMatchObject(FROZEN);
    await site.clock.advance(1500);
    expect(await site.submit('new')).toMatchObject(COMMITTED);
  },
);

test('a node that hangs during its re-admission does not prolong the freeze', async () => {
  const site = await start();
  await site.freeze(3000);
  const backfill = vi.spyOn(site.leader()!.nodes[2]!, 'backfill').mockResolvedValue([noAnswer('call', 50)]);
  site.servers[2]!.restart('none');
  await site.clock.advance(3500);
  expect(backfill).toHaveBeenCalled();
  expect(await site.submit('new')).toMatchObject(COMMITTED);
});

test('a leader that resumes its renewal after another one has confirmed the freeze refuses its queue', async () => {
  const site = await start({ rests: true });
  const [a, b] = site.sequencers;
  let isPaused = false;
  let resume = (): void => {};
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  // The replies to the change are lost, so the renewal begins with a probe. The process pauses there.
  for (const node of a!.nodes) {
    const { call } = node;
    node.call = async (request, limitMs) => {
      if (isPaused && request.script === 'inspect') await resumed;
      const reply = await call(request, limitMs);
      if (request.script !== 'claim' || b!.sequencer.status().role === 'stopping') return reply;
      isPaused = true;
      return pause(site.clock, limitMs).then(() => noAnswer('call', limitMs));
    };
  }
  const accepted = a!.sequencer.submit(backlog());
  const { height } = await site.freeze();
  await site.settle(b!.sequencer.stop('STOPPED', 'a test'));
  resume();
  const outcomes = await site.settle(accepted);
  expect(outcomes.at(-1)).toMatchObject(FROZEN);
  expect(outcomes.filter((one) => one.outcome === 'committed' && one.receipt.height > height!)).toEqual([]);
});

test('the command waits for a failover', async () => {
  const site = await start();
  await site.cutLeader();
  await site.freeze();
  expect(await site.submit('new')).toMatchObject(FROZEN);
});

test('a freeze that expires without a leader is ended by the next one', async () => {
  const site = await start();
  await site.freeze(2000);
  for (const { sequencer } of site.sequencers) await site.settle(sequencer.stop('STOPPED', 'a test'));
  await site.clock.advance(5000);
  await expect(site.freeze()).rejects.toMatchObject({ code: 'NO_LEADER', changed: 'nothing' });
  expect((await site.view()).freeze).toMatchObject({ remainingMs: 0, height: null });
  site.start('a', site.sequencers[0]!.store);
  await site.clock.advance(1000);
  expect(await site.submit('new')).toMatchObject(COMMITTED);
});

test('a producer that takes no item → no height is confirmed', async () => {
  const producer = batchProducer({ maxBlockBytes: 65_536 });
  const site = await start({ producer: () => producer });
  const produce = producer.produce.bind(producer);
  producer.produce = (request) => produce({ ...request, items: [] });
  void site.leader()!.sequencer.submit([item('stuck')]);
  await expect(site.freeze()).rejects.toMatchObject({ code: 'FREEZE_UNCONFIRMED', changed: 'some' });
});

test.each([
  { name: 'too short a freeze', forMs: 20, dryRun: false, outcome: { code: 'FREEZE_UNCONFIRMED' } },
  { name: 'a dry run', forMs: HOUR_MS, dryRun: true, outcome: { lanes: [{ state: 'planned' }] } },
])('$name → the lane stays open', async ({ forMs, dryRun, outcome }) => {
  const site = await start();
  expect(await site.settle(site.run(forMs, { dryRun })).catch((error: unknown) => error)).toMatchObject(outcome);
  await site.clock.advance(1000);
  expect(await site.submit('new')).toMatchObject(COMMITTED);
});
