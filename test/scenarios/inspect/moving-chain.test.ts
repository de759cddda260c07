// @module-tag slow
// The inspecting commands on a chain that commits, trims and changes its leader between any two of their readings. The
// real engine writes, and every call of a sequencer or a command takes a random amount of virtual time.
import { describe, expect, test } from 'vitest';
import { planResult } from '../../../src/cli/present/stream/repair.js';
import { diffResult } from '../../../src/cli/present/stream/stream-diff.js';
import { verifyResult } from '../../../src/cli/present/stream/stream-verify.js';
import type { NodePort } from '../../../src/core/ports/ports.js';
import { given } from '../../../src/core/errors/steps.js';
import { healEpochs } from '../../../src/core/change/leadership/epoch.js';
import { applyRepair, plannedRepair, type RepairOptions } from '../../../src/core/change/repair/repair.js';
import { runChecks } from '../../../src/core/inspect/report/check-read.js';
import { diffStreams } from '../../../src/core/inspect/stream/matrix-diff.js';
import { MatrixSummary, openMatrix } from '../../../src/core/inspect/stream/matrix.js';
import { verifyStreams } from '../../../src/core/inspect/stream/verify.js';
import { oneLane } from '../../../src/core/inspect/survey/survey.js';
import { inspectCluster } from '../../../src/core/inspect/view/inspect.js';
import { pause } from '../../../src/core/base/pause.js';
import type { EntriesRead, NodeReply } from '../../../src/core/protocol/types.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY, seededRandom, VirtualCluster } from '../../support/memory/virtual-cluster.js';

const RUNS = Number(process.env['SEQ_INSPECT_RUNS'] ?? 10);
const LIMITS = { marginWarn: 1, marginCrit: 0, lagWarn: 10, lagCrit: 1000, nodesWarn: 1, nodesCrit: 99 };

interface Shape {
  nodes: number;
  retainBlocks: number;
  /** The longest time that one call of a command takes. A block takes 20 ms. */
  maxReadMs: number;
}

const CORRUPT = Uint8Array.of(1);

/** The Redis adapter checks the hash of each entry that it reads, and the in-memory node does not. */
function withHashCheck(read: NodeReply<EntriesRead>): NodeReply<EntriesRead> {
  if (read.outcome !== 'accepted') return read;
  const { entries, lastId } = read.value;
  const corrupt = entries.filter(({ data }) => data === CORRUPT);
  const damaged = corrupt.map(({ height, epoch }) => ({ id: `${height}-${epoch}`, height, why: 'wrong hash' }));
  return { ...read, value: { entries: entries.filter((entry) => !corrupt.includes(entry)), damaged, lastId } };
}

async function stage({ nodes: count, retainBlocks, maxReadMs }: Shape) {
  const timing = { blockTimeMs: 20, ttlMs: 3000, nodeTimeoutMs: 200 };
  const cluster = new VirtualCluster({ nodes: count, timing, limits: { retainBlocks } });
  const { clock } = cluster;
  const random = seededRandom(retainBlocks + maxReadMs);
  for (const id of ['a', 'b'])
    for (const port of cluster.start(id).nodes) port.takes = () => random.unit() * (port.id === 'r3' ? 18 : 6);
  await cluster.until(() => cluster.servers.every(({ state }) => state.record!.floor > 0), 20_000);
  const delay = (): Promise<void> => pause(clock, random.unit() * maxReadMs);
  const nodes = cluster.servers.map((server): NodePort => {
    const direct = new MemoryNode(server, IDENTITY, clock);
    return Object.assign(new MemoryNode(server, IDENTITY, clock), {
      call: (call, limitMs) => delay().then(() => direct.call(call, limitMs)),
      read: (range, limitMs) =>
        delay()
          .then(() => direct.read(range, limitMs))
          .then(withHashCheck),
      readAudit: async (limit) => ({
        outcome: 'accepted',
        incarnation: '',
        value: server.state.audit.slice(-limit).reverse(),
      }),
    } satisfies Partial<NodePort>);
  });
  const ignore = (): void => {};
  const options = {
    nodes, clock, random, limitMs: 500, timeoutMs: 30_000, lane: '', expectedCluster: '', choose: [], expect: {}, dryRun: true,
    host: 'test', operator: { by: 'test', command: 'repair' }, reason: '',
    confirm: async () => {}, progress: ignore, changing: ignore, unchanged: ignore, step: ignore,
  } as unknown as RepairOptions; // prettier-ignore
  const run = async <T>(work: Promise<T>): Promise<T> => {
    let isOver = false;
    void Promise.allSettled([work]).then(() => (isOver = true));
    await cluster.until(() => isOver, 60_000);
    return work;
  };
  const handOver = async (): Promise<void> => {
    await pause(clock, random.unit() * 4 * maxReadMs);
    const leader = cluster.leader()!;
    await leader.sequencer.handOver([leader.id === 'a' ? 'b' : 'a'], 'test', true);
    await pause(clock, 300);
  };
  /** Runs all commands, each from a random moment on, and returns the codes of those that report a fault. */
  const faults = async (): Promise<Record<string, string>> => {
    const codes = await Promise.all(
      Object.entries(COMMANDS).map(async ([name, command]) => {
        await pause(clock, random.unit() * 100);
        return [name, await command(options)] as const;
      }),
    );
    return Object.fromEntries(codes.filter(([, code]) => code !== 'OK'));
  };
  return { cluster, options, run, handOver, faults };
}

async function diff(options: RepairOptions, on: string[]): Promise<string> {
  return diffResult(await diffStreams({ ...options, on, limit: 20 }), on).verdict!.reasonCode;
}

/** `doctor` reports the findings of `status`. */
const COMMANDS: Record<string, (options: RepairOptions) => Promise<string>> = {
  status: async (options) => (await inspectCluster({ ...options, twice: true })).reasonCode,
  repair: async (options) => planResult((await plannedRepair(options)).plan, given('repair')).verdict!.reasonCode,
  verify: async (options) => verifyResult(await verifyStreams(options)).verdict!.reasonCode,
  diff: (options) => diff(options, ['r3']),
  diffOfTwo: (options) => diff(options, ['r1', 'r3']),
  async inspect(options) {
    const matrix = await openMatrix(options, { limit: 1000, keepData: false, withDivergence: true });
    const summary = new MatrixSummary();
    for await (const rows of matrix.pieces) for (const row of rows) summary.add(row);
    return summary.verdict(matrix.view, matrix.strays.found).reasonCode;
  },
  async check(options) {
    const lane = oneLane({ ...options, strangers: [], twice: true });
    return (await runChecks(lane, { checks: ['stream'], limits: LIMITS, depth: 1000 })).answers[0]!.reasonCode;
  },
  async heal(options) {
    const { plan } = await healEpochs({ ...options, mayDepose: false, confirm: async () => {} });
    return plan.steps.length === 0 ? 'OK' : 'EPOCH_BEHIND';
  },
};

test.each<Shape>([
  { nodes: 3, retainBlocks: 40, maxReadMs: 2 },
  { nodes: 3, retainBlocks: 40, maxReadMs: 60 },
  { nodes: 3, retainBlocks: 6, maxReadMs: 60 },
  { nodes: 4, retainBlocks: 40, maxReadMs: 10 },
  { nodes: 5, retainBlocks: 20, maxReadMs: 30 },
])('no command finds a fault in a healthy cluster: %o', async (shape) => {
  const { cluster, run, handOver, faults } = await stage(shape);
  const found: Record<string, string>[] = [];
  for (let round = 0; round < RUNS; round++) found.push((await run(Promise.all([faults(), handOver()])))[0]);
  expect(found.flatMap((one) => Object.entries(one).map(String))).toEqual([]);
  expect(cluster.servers[0]!.state.epoch).toBeGreaterThan(RUNS / 2);
});

describe('a real fault is still found', () => {
  const shape = { nodes: 3, retainBlocks: 200, maxReadMs: 30 };

  test('a node that the leader cannot reach lags', async () => {
    const { cluster, run, faults } = await stage(shape);
    cluster.leader()!.nodes[2]!.setCut(true);
    await cluster.clock.advance(100);
    expect(await run(faults())).toMatchObject({
      status: 'NODE_LAGGING',
      repair: 'REPAIR_NEEDED',
      verify: 'NODE_LAGGING',
      diff: 'DIFFERENT',
      diffOfTwo: 'DIFFERENT',
      inspect: 'UNDER_REPLICATED',
    });
  });

  test.each([
    ['one corrupt block', 180],
    ['a run of corrupt blocks whose lower end is being trimmed', 0],
  ])('%s is reported during a handover, and repaired', async (_, from) => {
    const { cluster, options, run, handOver, faults } = await stage(shape);
    const { state } = cluster.servers[2]!;
    const { height } = state.entries[180]!;
    state.entries = state.entries.map((entry, at) => (at >= from && at <= 180 ? { ...entry, data: CORRUPT } : entry));
    expect((await run(Promise.all([faults(), handOver()])))[0]).toEqual({
      repair: 'REPAIR_NEEDED',
      verify: 'VIOLATIONS',
      diff: 'DIFFERENT',
      diffOfTwo: 'DIFFERENT',
      inspect: 'DAMAGED',
      check: 'DAMAGED',
    });
    const { plan } = await run(plannedRepair(options));
    expect(await run(applyRepair({ ...options, dryRun: false }))).toMatchObject({
      plan: { digest: plan.digest, steps: [{ node: 'r3', kind: 'replace' }] },
      after: { steps: [], undecidable: [] },
    });
    expect(await run(faults())).toEqual({});
    expect(state.record!.floor).toBeLessThan(height);
  });
});
