// @module-tag slow
// One table: every state of a node, with and without a leader, through every command that gives a verdict. The real
// engine builds the chain. Its clock then stands still while the commands run, so a leader has not healed anything yet.
import { describe, expect, test } from 'vitest';
import { drawTable } from '../../../src/cli/present/draw-table.js';
import { checkResult } from '../../../src/cli/present/cluster/check.js';
import { statusResultOf } from '../../support/states/status-result.js';
import { planResult } from '../../../src/cli/present/stream/repair.js';
import { diffResult } from '../../../src/cli/present/stream/stream-diff.js';
import { matrixResult } from '../../../src/cli/present/stream/stream-matrix.js';
import { verifyResult } from '../../../src/cli/present/stream/stream-verify.js';
import { renderText } from '../../support/terminal/render-text.js';
import type { NodePort } from '../../../src/core/ports/ports.js';
import { stepTexts } from '../../../src/core/errors/step-lines.js';
import { given } from '../../../src/core/errors/steps.js';
import { VERDICT_RANK } from '../../../src/core/errors/verdicts.js';
import { applyRepair, plannedRepair } from '../../../src/core/change/repair/repair.js';
import { blockHash } from '../../../src/core/format/chain/block.js';
import { runChecks } from '../../../src/core/inspect/report/check-read.js';
import { diagnose } from '../../../src/core/inspect/doctor/doctor.js';
import { diffStreams } from '../../../src/core/inspect/stream/matrix-diff.js';
import { MatrixSummary, openMatrix, type MatrixRow } from '../../../src/core/inspect/stream/matrix.js';
import { verifyStreams } from '../../../src/core/inspect/stream/verify.js';
import { oneLane } from '../../../src/core/inspect/survey/survey.js';
import { CHECKS } from '../../../src/core/inspect/view/check-answer.js';
import { inspectWithProbes } from '../../../src/core/inspect/view/inspect.js';
import { renderOnce } from '../../../src/tui/once.js';
import { LaneSource } from '../../../src/tui/sources/lane-source.js';
import { themeOf } from '../../../src/tui/terminal/theme.js';
import { stillClock } from '../../support/states/made-states.js';
import { MemoryNode, type MemoryServer } from '../../support/memory/memory-node.js';
import { IDENTITY, seededRandom, VirtualCluster } from '../../support/memory/virtual-cluster.js';

const LIMITS = { marginWarn: 1, marginCrit: 0, lagWarn: 10, lagCrit: 1000, nodesWarn: 1, nodesCrit: 99 };
/** Far below the 20 heights that `stream inspect` shows by default, and written in the first of two terms. */
const LOW = 7;

/** Ends the stream at `height`, and then adds `count` blocks that no other node has. */
function rewrite({ state }: MemoryServer, height: number, count = 0, epoch = 1): void {
  state.entries = state.entries.filter((entry) => entry.height <= height);
  for (let added = 0; added < count; added++) {
    const last = state.entries.at(-1)!;
    const block = { height: last.height + 1, parent: last.hash, timestamp: last.timestamp, data: Uint8Array.of(1) };
    state.entries.push({ ...last, ...block, epoch, hash: blockHash(block) });
  }
  const last = state.entries.at(-1)!;
  Object.assign(state.record!, { head: last.height, headEpoch: last.epoch, headHash: last.hash });
}

const headOf = ({ state }: MemoryServer): number => state.record!.head;

const STATES = {
  healthy: () => {},
  lagging: (r3) => rewrite(r3, LOW - 1),
  'orphan at the head': (r3) => rewrite(r3, headOf(r3) - 1, 1),
  'diverged far below': (r3) => rewrite(r3, LOW - 1, 1),
  'forked far below': (r3) => rewrite(r3, LOW - 1, 30),
  'forked up to the head': (r3) => rewrite(r3, LOW - 1, headOf(r3) - LOW + 1),
  'partial write': (r3) => rewrite(r3, headOf(r3), 1, r3.state.epoch!),
  empty: (r3) => r3.wipe(),
  restarted: (r3) => r3.restart('all'),
  'with a hole': (r3) => void r3.state.entries.splice(LOW - 1, 1),
  'epoch ahead': (r3) => void (r3.state.epoch! += 5),
  down: () => {},
} satisfies Record<string, (r3: MemoryServer) => void>;

type State = keyof typeof STATES;
type Leader = 'none' | 'leads' | 'cut off';

async function stage(state: State, leader: Leader, retainBlocks = 1000) {
  const cluster = new VirtualCluster({ timing: { ttlMs: 3000 }, limits: { retainBlocks } });
  const r3 = cluster.servers[2]!;
  const run = async <T>(work: Promise<T>): Promise<T> => {
    let isOver = false;
    void Promise.allSettled([work]).then(() => (isOver = true));
    await cluster.until(() => isOver, 60_000);
    return work;
  };
  const first = cluster.start('seq-a');
  await cluster.until(() => headOf(r3) >= 3, 5000);
  await run(first.sequencer.stop('SIGTERM', 'test'));
  const second = cluster.start('seq-a', first.store);
  await cluster.until(() => headOf(r3) >= 60, 20_000);
  if (leader === 'none') await run(second.sequencer.stop('SIGTERM', 'test'));
  if (leader === 'cut off') second.nodes[2]!.setCut(true);
  await cluster.clock.advance(leader === 'leads' ? 1050 : 5050);
  STATES[state](r3);
  const nodes: NodePort[] = cluster.servers.map((server) => new MemoryNode(server, IDENTITY, cluster.clock));
  const refused = async () => ({ outcome: 'unknown', step: 'connect', cause: 'ECONNREFUSED' });
  if (state === 'down') Object.assign(nodes[2]!, { call: refused, read: refused });
  const asked = { nodes, strangers: [], limitMs: 100, clock: stillClock, progress: () => {} };
  const planning = { ...asked, lane: '', expectedCluster: '', choose: [] };
  const repair = () =>
    run(
      applyRepair({
        ...planning, clock: cluster.clock, random: seededRandom(1), host: 'test', operator: { by: 'test', command: 'repair' },
        reason: '', expect: {}, dryRun: false, timeoutMs: 30_000,
        confirm: async () => {}, changing: () => {}, unchanged: () => {}, step: () => {},
      } as never), // prettier-ignore
    );
  return { cluster, asked, planning, repair };
}

type Staged = Awaited<ReturnType<typeof stage>>;

async function inspect({ asked }: Staged, range: { from?: number; to?: number; limit?: number } = {}) {
  const matrix = await openMatrix(asked, { limit: 20, ...range, keepData: false, withDivergence: true });
  const summary = new MatrixSummary();
  const rows: MatrixRow[] = [];
  for await (const piece of matrix.pieces) rows.push(...piece);
  for (const row of rows) summary.add(row);
  for (const row of matrix.divergentRows) summary.addFault(row);
  const shown = {
    withData: false,
    only: new Set(['r1', 'r2', 'r3']),
    asText: true,
    runs: false,
    listsDivergence: true,
  };
  return matrixResult(matrix, rows, summary, 0, shown);
}

async function everyCommand(staged: Staged) {
  const { asked, planning } = staged;
  const { view: status, probes } = await inspectWithProbes({ ...asked, twice: true });
  const { answers } = await runChecks(oneLane({ ...asked, twice: true }), {
    checks: CHECKS,
    limits: LIMITS,
    depth: 20,
  });
  const unexamined = { outcome: 'unknown', step: 'call', cause: '' } as const;
  const doctor = diagnose(
    probes.map(({ id, url, reply }) => ({ id, url, view: reply, checkup: unexamined })),
    { nodeTimeoutMs: 100, ttlMs: 3000, retainBytes: 1, maxBlockBytes: 1, judged: status.findings },
  );
  const screen = { title: 't', scope: '', isBundle: false, size: { columns: 80, rows: 24 }, theme: themeOf({}, false) };
  const { plan } = await plannedRepair(planning);
  const watched = await new LaneSource({ ...asked, name: '', summarize: {}, still: true }).read({ intervalMs: 1000 });
  return {
    status,
    answers,
    doctor,
    plan,
    watch: watched!.cluster,
    screen: renderOnce(watched, screen),
    check: checkResult('all', status, answers),
    streams: {
      inspect: await inspect(staged),
      diff: diffResult(await diffStreams({ ...asked, on: ['r3'], limit: 20 }), ['r3']),
      verify: verifyResult(await verifyStreams(asked)),
      plan: planResult(plan, given('repair', 'apply')),
    },
  };
}

const REPAIR = 'seq repair';
const WAIT = 'seq wait --for healthy --timeout 30s';
const ADMIT = 'seq node admit --on r3';
const START_SERVER = expect.stringMatching(/^start the Redis server of r3 /) as string;
const PING = 'redis-cli -u memory://r3 ping';
const FIREWALL = 'check the firewall, DNS and TLS between seq-a and memory://r3';
const CONFLICT = `seq stream inspect --from ${LOW} --to ${LOW}`;

// Verdicts are abbreviated: . OK, W WARN, U UNKNOWN, C CRIT. The checks are leader, quorum, epoch, stream, lag and nodes.
// The stream commands are inspect, diff, verify and repair plan.
// prettier-ignore
const TABLE: [State, Leader, finding: string | null, checks: string, streams: string, step: string | null, divergesAt: number | 'head' | null][] = [
  ['healthy',               'leads',   null,                '......', '....', null,     null],
  ['healthy',               'none',    null,                'C.....', 'CCCC', null,     null],
  ['lagging',               'leads',   'NODE_LAGGING',      '.W..WW', 'WWWW', WAIT,     LOW],
  ['lagging',               'none',    'NODE_LAGGING',      'CW..WW', 'CCCC', REPAIR,   LOW],
  ['lagging',               'cut off', 'NODE_LAGGING',      '.W..WW', 'WWWW', FIREWALL, LOW],
  ['orphan at the head',    'leads',   'NODE_ORPHAN',       '...W.W', 'WWWW', WAIT,     'head'],
  ['orphan at the head',    'none',    'NODE_ORPHAN',       'C..W.W', 'CCCC', REPAIR,   'head'],
  ['diverged far below',    'leads',   'DIVERGED',          '.W.WWW', 'WWWW', WAIT,     LOW],
  ['diverged far below',    'none',    'DIVERGED',          'CW.WWW', 'CCCC', REPAIR,   LOW],
  ['diverged far below',    'cut off', 'DIVERGED',          '.W.WWW', 'WWWW', FIREWALL, LOW],
  ['forked far below',      'leads',   'CONFLICT',          '.W.CWW', 'CCCC', CONFLICT, LOW],
  ['forked far below',      'none',    'CONFLICT',          'CW.CWW', 'CCCC', CONFLICT, LOW],
  ['forked up to the head', 'leads',   'CONFLICT',          '...C.W', 'CCCC', CONFLICT, LOW],
  ['forked up to the head', 'none',    'CONFLICT',          'C..C.W', 'CCCC', CONFLICT, LOW],
  ['partial write',         'leads',   'PENDING_BLOCK',     '...W..', 'W.W.', null,     null],
  ['partial write',         'none',    'PENDING_BLOCK',     'C..W..', 'CCCC', REPAIR,   null],
  ['empty',                 'leads',   'NODE_NOT_ADMITTED', '.W...W', 'WUWW', ADMIT,    null],
  ['empty',                 'none',    'NODE_NOT_ADMITTED', 'CW...W', 'CCCC', REPAIR,   null],
  ['empty',                 'cut off', 'NODE_NOT_ADMITTED', '.W...W', 'WUWW', FIREWALL, null],
  ['restarted',             'leads',   'NODE_NOT_ADMITTED', '.W...W', 'W.WW', ADMIT,    null],
  ['restarted',             'none',    'NODE_NOT_ADMITTED', 'CW...W', 'CCCC', REPAIR,   null],
  ['with a hole',           'leads',   'NODE_NOT_ADMITTED', '.W...W', 'WWWW', ADMIT,    LOW],
  ['with a hole',           'none',    'NODE_NOT_ADMITTED', 'CW...W', 'CCCC', REPAIR,   LOW],
  ['epoch ahead',           'leads',   'NODE_FENCED',       '..W..W', '....', null,     null],
  ['epoch ahead',           'none',    'EPOCH_BEHIND',      'C.W...', 'CCCC', null,     null],
  ['down',                  'leads',   'NODE_DOWN',         '.W...W', 'WUWU', PING,     null],
  ['down',                  'none',    'NODE_DOWN',         'CW...W', 'CCCC', PING,     null],
];

const letters = (results: readonly { verdict: string }[]): string =>
  results.map(({ verdict }) => (verdict === 'OK' ? '.' : verdict[0])).join('');

describe.each(TABLE)('r3 is %s, leader: %s', (state, leader, code, checks, streams, step, divergesAt) => {
  test('every command gives the same diagnosis and the same step', async () => {
    const staged = await stage(state, leader);
    const said = await everyCommand(staged);
    const { status } = said;
    const codes = [...(leader === 'none' ? ['NO_LEADER'] : []), ...(code === null ? [] : [code])];
    expect(status.findings.map((one) => one.code).sort()).toEqual(codes.sort());
    expect(said.watch.findings.map((one) => one.code)).toEqual(status.findings.map((one) => one.code));
    expect(said.watch.next).toEqual(status.next);
    const divergence = ({ nodes }: typeof status) => nodes.map((node) => node.firstDivergentHeight);
    expect(divergence(said.watch)).toEqual(divergence(status));
    const voters = /^(\d) of 3 nodes can vote/.exec(said.answers[1]!.reason)?.[1];
    expect([voters, /(\d)\/3 can vote/.exec(said.screen)?.[1]]).toEqual(Array(2).fill(`${status.margin + 2}`));
    expect(said.doctor.filter(({ check }) => check === 'cluster').map(({ what }) => what)).toEqual(
      status.findings.map(({ reason }) => reason),
    );
    const ofStreams = Object.values(said.streams).map(({ verdict }) => verdict!);
    expect([letters(said.answers), letters(ofStreams)]).toEqual([checks, streams]);
    expect(said.check.verdict!.verdict).toBe(status.verdict);
    expect(said.answers.filter(({ reasonCode }) => reasonCode === 'NO_LEADER')).toHaveLength(leader === 'none' ? 1 : 0);

    const height = divergesAt === 'head' ? status.committed!.height : divergesAt;
    const { data, tables } = said.streams.inspect;
    expect((data as { firstDivergence: { height: number } | null }).firstDivergence?.height ?? null).toBe(height);
    if (height !== null) expect(tables![0]!.rows.map((row) => row['height'])).toContain(height);

    if (step === null) return;
    const own = stepTexts(status.findings.find((one) => one.code === code)!.next);
    expect(own.slice(0, step === PING ? 2 : 1)).toEqual(step === PING ? [START_SERVER, PING] : [step]);
    const { inspect: inspected, diff, verify } = said.streams;
    const holdsEveryBlock = state === 'partial write' || state === 'restarted';
    const withStep =
      state === 'down' ? { inspected, diff } : { status, inspected, verify, ...(holdsEveryBlock ? {} : { diff }) };
    for (const [command, { next }] of Object.entries({ ...withStep, check: said.check }))
      expect(stepTexts(next!), command).toContain(step);
    if (step !== REPAIR) return;
    expect(said.plan.steps.map(({ node }) => node)).toContain('r3');
    // The outage comes first, except for the commands that were asked about the streams.
    for (const { next } of [status, said.check]) expect(stepTexts(next!)[0]).toMatch(/^seq run --id seq-a /);
    for (const { next } of [inspected, verify]) expect(stepTexts(next!)[0]).toBe(REPAIR);
  });

  if (step === WAIT || step === ADMIT)
    test('the output says that the leader heals the node, and it does', async () => {
      const staged = await stage(state, leader);
      expect((await inspectWithProbes(staged.asked)).view.reason).toMatch(/; seq-a (is \w+ing|will re-admit) /);
      await staged.cluster.clock.advance(3000);
      expect((await inspectWithProbes(staged.asked)).view.findings).toEqual([]);
    });

  if (step === REPAIR)
    test('seq repair fixes it, and does not make the verdict of stream inspect worse', async () => {
      const staged = await stage(state, leader);
      const before = (await inspect(staged)).verdict!.verdict;
      const { plan } = await staged.repair();
      expect(plan.copiesOnly).toBe(state === 'lagging' || state === 'empty');
      expect(VERDICT_RANK[(await inspect(staged)).verdict!.verdict]).toBeLessThanOrEqual(VERDICT_RANK[before]);
      const { view } = await inspectWithProbes(staged.asked);
      expect(view.findings.map((one) => one.code)).toEqual(['NO_LEADER']);
    });

  if (step === FIREWALL)
    test('every command names the link, and seq repair fails without asking the leader', async () => {
      const staged = await stage(state, leader);
      const { status, watch, streams: results } = await everyCommand(staged);
      const cause = /seq-a cannot reach r3 \(no response within \d+ ms\)/;
      for (const { reason } of [status, watch, results.inspect.verdict!, results.diff.verdict!, results.plan.verdict!])
        expect(reason).toMatch(cause);
      const startedAt = staged.cluster.clock.now();
      await expect(staged.repair()).rejects.toMatchObject({
        code: 'REPAIR_UNFINISHED',
        changed: 'nothing',
        message: expect.stringMatching(cause),
      });
      expect(staged.cluster.clock.now() - startedAt).toBeLessThan(3000);
    });
});

const FATES = {
  'lacks it': (server) => rewrite(server, headOf(server) - 1),
  'is wiped': (server) => server.wipe(),
  'has restarted': (server) => server.restart('all'),
  'has it from a later epoch': ({ state }) => {
    state.record!.headEpoch = ++state.epoch!;
    state.entries.push({ ...state.entries.pop()!, epoch: state.epoch! });
  },
} satisfies Record<string, (server: MemoryServer) => void>;

test.each<[keyof typeof FATES, keyof typeof FATES, boolean]>([
  ['lacks it', 'lacks it', false],
  ['is wiped', 'is wiped', true],
  ['is wiped', 'lacks it', true],
  ['has restarted', 'lacks it', true],
  ['has it from a later epoch', 'lacks it', true],
])('r3 has the newest block, r1 %s, r2 %s → it may be committed: %s', async (r1, r2, mayBeCommitted) => {
  const staged = await stage('healthy', 'none');
  const { servers } = staged.cluster;
  FATES[r1](servers[0]!);
  FATES[r2](servers[1]!);
  const { status, watch, doctor, plan, check, streams } = await everyCommand(staged);
  expect(status.pending).toMatchObject({ height: headOf(servers[2]!), mayBeCommitted });
  const all = { status, watch, doctor, plan, check, inspect: streams.inspect };
  for (const [command, said] of Object.entries(all))
    expect(JSON.stringify(said).includes('uncommitted'), command).toBe(!mayBeCommitted);
});

test('without a quorum, a terminal names a block that may be committed once, as a result of that', async () => {
  const staged = await stage('partial write', 'none');
  for (const server of staged.cluster.servers.slice(0, 2)) server.restart('all');
  const { status } = await everyCommand(staged);
  const text = (result: ReturnType<typeof statusResultOf>) =>
    renderText(result, { width: 200, colour: false, quiet: false, fields: [], format: 'table' }).match(
      new RegExp(`.*block ${status.pending!.height}\\b.*`, 'g'),
    );
  const { height } = status.committed!;
  const result = `as a result, it is unknown whether block ${height + 1} is committed`;
  expect(text(statusResultOf(status, true))).toEqual([expect.stringContaining(result)]);
  expect(text(statusResultOf(status))).toHaveLength(2);
});

test('the line about automatic recovery keeps its released key outside a terminal', async () => {
  const result = statusResultOf((await everyCommand(await stage('healthy', 'leads'))).status);
  const style = { width: 200, colour: false, quiet: false, fields: [] };
  const names = (format: 'wide' | 'plain') =>
    renderText({ ...result, tables: [] }, { ...style, format }).match(/^(power cut|automatic recovery)/gm);
  expect([names('wide'), names('plain')]).toEqual([['automatic recovery'], ['power cut']]);
});

test('a plan without steps names nobody who will do the repair, and has no table', async () => {
  const { plan } = (await everyCommand(await stage('healthy', 'leads'))).streams;
  const text = renderText(plan, { format: 'table', width: 80, colour: false, quiet: false, fields: [] });
  expect(text.match(/^\w+/gm)).toEqual(['OK', 'head', 'next']);
});

test('the first divergent height is found with a logarithmic number of reads, and a healthy cluster needs none', async () => {
  const readsOf = async (state: State): Promise<number> => {
    const { asked } = await stage(state, 'none');
    let reads = 0;
    for (const node of asked.nodes) {
      const read = node.read.bind(node);
      node.read = (...args) => (reads++, read(...args));
    }
    await inspectWithProbes(asked);
    return reads;
  };
  expect(await readsOf('healthy')).toBe(0);
  // Two nodes are read for the head, and for each of the six halvings of 60 heights.
  expect(await readsOf('forked up to the head')).toBeLessThanOrEqual(2 * 7);
});

test('--choose-block: the store of a stopped sequencer was not read → refused until that store is named', async () => {
  const { planning, cluster } = await stage('healthy', 'none');
  const r3 = cluster.servers[2]!;
  rewrite(r3, headOf(r3) - 1, 1, r3.state.epoch!);
  const choice = { ...planning, choose: [r3.state.record!.headHash], archives: async () => [] };
  await expect(plannedRepair(choice)).rejects.toMatchObject({ code: 'STORE_SILENT' });
  expect((await plannedRepair({ ...choice, without: ['seq-a'] })).plan.chosen).toHaveLength(1);
  const emptyStore = { name: 'the store DIR', owner: 'seq-a', async *read() {} };
  expect((await plannedRepair({ ...choice, archives: async () => [emptyStore] })).plan.chosen).toHaveLength(1);
});

test.each([
  [{ from: 5, to: 5 }, 'EMPTY', /^the nodes have trimmed height 5;/, [/^seq stream tail --from 5 --to 5$/]],
  [{ to: 5 }, 'EMPTY', /^the nodes have trimmed heights 1 to 5;/, [/^seq stream tail --from 1 --to 5$/]],
  [{ from: 5, limit: 1000 }, 'OK', /agree.*have trimmed heights 5 to \d+;/, [/^seq stream tail --from 5 --to \d+$/]],
  [{ from: 900, to: 900 }, 'EMPTY', /^no node holds a block in this range$/, []],
  [{}, 'OK', /inspected$/, []],
])('inspect %j on nodes that keep 10 blocks → %s, and where trimmed blocks are', async (range, code, reason, steps) => {
  const { verdict, next = [] } = await inspect(await stage('healthy', 'leads', 10), range);
  expect(verdict).toEqual({ verdict: 'OK', reasonCode: code, reason: expect.stringMatching(reason) });
  expect(stepTexts(next)).toEqual(steps.map((step) => expect.stringMatching(step) as unknown));
});

test.each<[State, string]>([
  ['lagging', 'backfill'],
  ['orphan at the head', 'supersede'],
  ['partial write', 'settle'],
  ['empty', 'readmit'],
])(
  'the plan for a node that is %s explains %s and the digest on a terminal, and plain keeps its keys',
  async (state, step) => {
    const { plan } = (await everyCommand(await stage(state, 'none'))).streams;
    const shown = (format: 'table' | 'plain') =>
      renderText(plan, { format, drawTable, width: 80, colour: false, quiet: false, fields: [] });
    expect(shown('table')).toMatch(new RegExp(`^plan digest: \\w{16} .*--confirm[^]*^${step} = `, 'm'));
    expect(shown('plain')).toMatch(/^digest\t\w{64}$/m);
    expect(shown('plain')).not.toContain(`${step} = `);
  },
);
