// @module-tag slow
// One judge for all verbs: over generated states of a cluster, no verb contradicts another one, and none says OK where
// the generator knows that nothing can be committed (docs/PROTOCOL.md section 9).
import '../support/fuzz-seed.js';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { given } from '../../src/core/errors/steps.js';
import { epochResult } from '../../src/cli/present/cluster/epoch.js';
import { notNeededResult } from '../../src/cli/present/cluster/recover.js';
import { planResult, provenResult } from '../../src/cli/present/stream/repair.js';
import { diffResult } from '../../src/cli/present/stream/stream-diff.js';
import { matrixResult } from '../../src/cli/present/stream/stream-matrix.js';
import { verifyResult } from '../../src/cli/present/stream/stream-verify.js';
import type { NodePort } from '../../src/core/ports/ports.js';
import type { Verdict } from '../../src/core/errors/verdicts.js';
import { oneLane } from '../../src/core/inspect/survey/survey.js';
import { parseConfiguration } from '../../src/core/protocol/configuration.js';
import { blockedBy, probe, votesOf } from '../../src/core/nodes/probe.js';
import { decideRecovery } from '../../src/core/change/recovery/plan.js';
import { plannedRepair } from '../../src/core/change/repair/repair.js';
import { judgeCheck, worstOf } from '../../src/core/inspect/report/check.js';
import { diagnose } from '../../src/core/inspect/doctor/doctor.js';
import { meets } from '../../src/core/inspect/report/wait.js';
import { Eligibility } from '../../src/core/lane/follow/eligibility.js';
import { CHECKS, type CheckName, type Thresholds } from '../../src/core/inspect/view/check-answer.js';
import type { ClusterView } from '../../src/core/inspect/view/cluster-view.js';
import type { NodeProbe } from '../../src/core/nodes/node-probe.js';
import { epochsOf } from '../../src/core/inspect/view/nodes/epochs.js';
import { inspectCluster } from '../../src/core/inspect/view/inspect.js';
import { summarize } from '../../src/core/inspect/view/model.js';
import { restartSafety } from '../../src/core/inspect/view/nodes/restart-safety.js';
import { saidByAll, standstill } from '../../src/core/inspect/view/standstill.js';
import { initialState, reduce } from '../../src/tui/model/lane.js';
import { Poller } from '../../src/tui/sources/poller.js';
import {
  cluster,
  hash,
  nothingCanBeCommitted,
  portOf,
  probeOf,
  stillClock,
  TTL_MS,
  type Made,
} from '../support/states/made-states.js';
import { checkResult } from '../../src/cli/present/cluster/check.js';
import { historyResult } from '../../src/cli/present/cluster/history.js';
import { runChecks } from '../../src/core/inspect/report/check-read.js';
import { readHistory } from '../../src/core/inspect/history/history.js';
import { stepFields, stepTexts } from '../../src/core/errors/step-lines.js';
import { diffStreams } from '../../src/core/inspect/stream/matrix-diff.js';
import { MatrixSummary, openMatrix } from '../../src/core/inspect/stream/matrix.js';
import { verifyStreams } from '../../src/core/inspect/stream/verify.js';

const RANK: Record<Verdict, number> = { OK: 0, WARN: 1, UNKNOWN: 2, CRIT: 3 };
const LIMITS: Thresholds = { marginWarn: 1, marginCrit: 0, lagWarn: 10, lagCrit: 100, nodesWarn: 1, nodesCrit: 99 };
const LIMIT_MS = 100;

test('verdicts: 3,000 generated states → no verb contradicts another, none says OK while nothing can be committed', async () => {
  const seen = new Map<string, number>();
  let stuck = 0;
  await fc.assert(
    fc.property(cluster, (made) => {
      const probes = made.nodes.map((node, at) => probeOf(node, at, made));
      const view = summarize(probes);
      const checks = CHECKS.map((check) => judgeCheck(check, { view, probes, rows: [], strays: [] }, LIMITS));
      const worst = worstOf(checks, view.reasonCode);
      const of = (name: CheckName) => checks.find(({ check }) => check === name)!;
      const checked = probes.map(({ id, url, reply }) => ({
        id,
        url,
        view: reply,
        checkup: { outcome: 'unknown', step: 'call', cause: '' } as const,
      }));
      const [finding] = diagnose(checked, {
        nodeTimeoutMs: LIMIT_MS,
        ttlMs: TTL_MS,
        retainBytes: 1,
        maxBlockBytes: 1,
        judged: view.findings,
      });
      const epochs = epochResult(epochsOf(view, probes));
      const restart = restartSafety(view);
      seen.set(view.reasonCode, (seen.get(view.reasonCode) ?? 0) + 1);

      // The pager never says less than the person sees, and the other way round.
      expect([worst.verdict, worst.reasonCode]).toEqual(
        RANK[view.verdict] < RANK[worst.verdict]
          ? [worst.verdict, worst.reasonCode]
          : [view.verdict, expect.any(String)],
      );
      expect(RANK[worst.verdict]).toBeGreaterThanOrEqual(RANK[view.verdict]);
      if (view.verdict === 'OK') expect(worst.verdict).toBe('OK');
      if (RANK[view.verdict] === RANK[worst.verdict] && checks.some(({ reasonCode }) => reasonCode === view.reasonCode))
        expect(worst.reasonCode).toBe(view.reasonCode);
      // The doctor's first line is as bad as the status.
      const severity = finding === undefined || finding.severity === 'INFO' ? 'OK' : finding.severity;
      expect(RANK[severity]).toBeGreaterThanOrEqual(RANK[view.verdict]);
      // No server could be examined here, which is a warning of its own.
      expect(RANK[severity]).toBeLessThanOrEqual(Math.max(RANK[view.verdict], RANK.WARN));
      // Who leads is one answer.
      expect(meets(view, { is: 'leader' }).met).toBe(view.leader !== null);
      if (of('leader').verdict === 'OK') expect(view.leader).not.toBeNull();
      expect(meets(view, { is: 'healthy' }).met).toBe(view.verdict === 'OK');
      if (restart.safe) expect([of('quorum').verdict, view.verdict === 'CRIT']).toEqual(['OK', false]);
      // Where something is wrong there is a command.
      if (view.verdict !== 'OK') expect(stepFields(view.next).next).not.toEqual([]);
      // Nodes that only lock us out may well be a quorum for the sequencers.
      const mayVote = made.nodes.filter(({ memory }) => ['admitted', 'denied', 'untrusted'].includes(memory));
      if (mayVote.length >= view.quorum)
        for (const one of [view, ...checks]) expect(one.reasonCode).not.toBe('NO_QUORUM');
      // The same verdict comes with the same first step.
      if (worst.reason === view.reason) expect(checkResult('all', view, checks).next![0]).toEqual(view.next[0]);

      if (!nothingCanBeCommitted(made)) return;
      stuck += 1;
      expect(['CRIT', 'UNKNOWN']).toContain(view.verdict);
      // Each check evaluates its own subject, and the subject of `leader` is whether anything can be committed.
      expect(of('leader').verdict).not.toBe('OK');
      expect(severity).not.toBe('OK');
      expect(epochs.verdict?.verdict).not.toBe('OK');
      expect([restart.safe, meets(view, { is: 'healthy' }).met]).toEqual([false, false]);
    }),
    { numRuns: 3000 },
  );
  // The generator reaches both kinds, and more than the common words.
  expect(stuck).toBeGreaterThan(300);
  expect(seen.get('OK')).toBeGreaterThan(10);
  expect(seen.size).toBeGreaterThan(8);
});

/** What `seq watch` shows of these nodes, after it has asked them a few times. */
async function watched(nodes: readonly NodePort[], newestEntries: boolean): Promise<ClusterView> {
  let state = initialState({ nodes, at: 0, wall: 0, summarize: {} });
  const poller = new Poller({
    nodes,
    identified: true,
    limitMs: LIMIT_MS,
    still: true,
    clock: stillClock,
    state: () => state,
    dispatch: (input) => (state = reduce(state, input)),
  });
  for (let polls = 0; polls < 4; polls += 1) await poller.poll({ withEntries: newestEntries });
  return state.data.view!;
}

/** What `seq cluster recover` finds out. No store is reached. */
function recovery({ nodes }: Made, probes: readonly NodeProbe[]) {
  const evidence = probes.map(({ id, url, reply }, at) => {
    const view = reply.outcome === 'accepted' ? reply.value : null;
    const { head, block } = nodes[at]!;
    const links = Array.from({ length: head }, (_, i) => ({
      height: i + 1, hash: hash(i + 1 === head ? block : 'x', i + 1), parent: i === 0 ? hash('g', 0) : hash('x', i), epoch: 3,
    })); // prettier-ignore
    return { id, url, view, chain: view === null ? null : { floor: 0, floorHash: hash('g', 0), links }, why: '' };
  });
  return decideRecovery({ nodes: evidence, stores: [] }, 'c.1');
}

/** `GET /readyz` of a follower whose store has everything: could it be promoted, once every running lease has ended? */
async function readyz(ports: readonly NodePort[], id: string): Promise<boolean> {
  const quorum = Math.floor(ports.length / 2) + 1;
  const seen = await probe(ports, ports.length, LIMIT_MS, stillClock);
  const configuration = parseConfiguration(
    seen.replies
      .map((reply) => (reply?.outcome === 'accepted' ? reply.value.config : ''))
      .find((text) => text !== '') ?? '',
  );
  const eligibility = new Eligibility({
    knowsMembers: () => true,
    id,
    quorum: () => quorum,
    producer: { ready: () => ({ ready: true }) } as never,
    backoff: () => '',
    emit: () => undefined,
    trouble: () => '',
    diskStall: () => '',
    whyNotFollowing: () => '',
    height: () => 9,
    needsPeer: () => undefined,
    pace: () => ({ text: '', tooSlow: false }) as never,
    isBehind: () => undefined,
  });
  eligibility.judge(seen, votesOf(seen, ports, id, { configuration }).why);
  return eligibility.ready && blockedBy(seen, ports, id, { configuration, ttlMs: TTL_MS, quorum }) === '';
}

test('verdicts: 1,000 generated states → recover, repair plan, watch and readyz agree with status', async () => {
  const reached = new Map<string, number>();
  const count = (what: string) => reached.set(what, (reached.get(what) ?? 0) + 1);
  await fc.assert(
    fc.property(cluster, fc.boolean(), async (made, isShown) => {
      const ports = made.nodes.map((node, at) => portOf(node, at, made));
      const probes = made.nodes.map((node, at) => probeOf(node, at, made));
      const asked = { nodes: ports, limitMs: LIMIT_MS, clock: stillClock };
      const status = await inspectCluster({ ...asked, twice: true });
      const stands = standstill(status);
      const forAll = saidByAll(status);
      const stuck = nothingCanBeCommitted(made);
      const offered: string[] = [];
      const told = ({ verdict, reasonCode, reason, next, margin }: ClusterView) => [
        verdict,
        reasonCode,
        reason,
        next,
        margin,
      ];

      // The screen says what `seq status` says.
      expect(told(await watched(ports, isShown))).toEqual(told(status));

      // A repair of the streams is no good news while nothing can be committed.
      if (status.answered > 0) {
        const { plan } = await plannedRepair({
          ...asked, lane: '', expectedCluster: '', progress: () => undefined, choose: [], without: [],
          command: given('repair plan'),
        }); // prettier-ignore
        const { verdict, next } = planResult(plan, given('repair apply', '-c', 'x'));
        const proven = provenResult(plan, { total: 0, first: '' }).verdict!;
        count(`plan by ${plan.hand.by}, ${verdict!.verdict}`);
        if (forAll !== null)
          for (const told of [verdict!, proven, epochResult(epochsOf(status, probes)).verdict!])
            expect(RANK[told.verdict], told.reason).toBeGreaterThanOrEqual(RANK[forAll.verdict]);
        if (stuck) expect(['CRIT', 'UNKNOWN']).toContain(verdict!.verdict);
        if (status.verdict === 'OK') expect([verdict!.verdict, plan.steps]).toEqual(['OK', []]);
        if (verdict!.verdict !== 'OK') expect(next!.length).toBeGreaterThan(0);
        // Who may write is one answer: no repair is offered that would be refused.
        if (plan.hand.by === 'leader') expect(plan.hand.leader.id).toBe(status.leader?.id);
        if (plan.hand.by === 'nobody') expect(stepTexts(next!).join()).not.toContain('repair apply');
        if (plan.hand.by === 'nobody' && stands !== null) expect(next![0]).toEqual(stands.next[0]);
        if (status.leader !== null && made.stray >= 0) {
          const { id } = probes[made.stray]!;
          expect(
            plan.steps.map((step) => step.node),
            'what only a person can end',
          ).not.toContain(id);
        }
        offered.push(...stepTexts(next!));
      }

      // `seq cluster recover` is named where it would act alone. A node that may come back comes back first.
      const decision = recovery(made, probes);
      count(`recover: ${decision.outcome}`);
      const names = status.findings.some(({ next }) => stepTexts(next).join().includes('cluster recover'));
      if (!names) expect(offered.join()).not.toContain('cluster recover');
      const all = probes.every(({ reply }) => reply.outcome === 'accepted');
      if (names || all) expect([names, decision.outcome === 'plan']).toEqual([names, names]);
      if (decision.outcome === 'not-needed') {
        const { facts, next } = notNeededResult(decision, [], status, []);
        expect(facts!.some(([what]) => what === 'and yet')).toBe(forAll !== null);
        if (stuck) expect([stands?.reason, next]).toEqual([expect.any(String), stands?.next]);
      }

      // Whoever calls itself ready could be promoted, and whoever could not be, says so.
      for (const { id } of made.sequencers.filter(({ state }) => state === 'alive')) {
        if (status.leader?.id === id) continue;
        const ready = await readyz(ports, id);
        count(`readyz: ${ready}`);
        if (ready) expect([stuck, stands === null || stands.code === 'LEADER_STALLED']).toEqual([false, true]);
        if (status.verdict === 'OK') expect(ready).toBe(true);
      }
    }),
    { numRuns: 1000 },
  );
  expect([...reached.keys()].sort()).toEqual(
    expect.arrayContaining([
      'recover: plan',
      'recover: not-needed',
      'recover: impossible',
      'readyz: true',
      'readyz: false',
    ]),
  );
});

/** The answers of the verbs that read the streams. */
async function ofStreams(nodes: readonly NodePort[]) {
  const asked = { nodes, strangers: [], limitMs: LIMIT_MS, clock: stillClock, progress: () => {} };
  const matrix = await openMatrix(asked, { limit: 20, keepData: false });
  const summary = new MatrixSummary();
  for await (const piece of matrix.pieces) for (const row of piece) summary.add(row);
  const shown = { withData: false, only: new Set<string>(), asText: false, runs: false };
  const { only, answers } = await runChecks(oneLane({ ...asked, twice: true }), {
    checks: CHECKS,
    limits: LIMITS,
    depth: 20,
  });
  const { view } = only!;
  return {
    history: historyResult(await readHistory({ ...asked, limit: 20, clean: (value) => value })),
    check: checkResult('all', view, answers),
    verify: verifyResult(await verifyStreams(asked)),
    inspect: matrixResult(matrix, [], summary, 0, shown),
    diff: diffResult(await diffStreams({ ...asked, on: ['r1'], limit: 20 }), ['r1']),
  };
}

test('verdicts: 1,000 generated states → history, check all, stream verify, inspect and diff agree with status', async () => {
  await fc.assert(
    fc.property(cluster, async (made) => {
      const nodes = made.nodes.map((node, at) => portOf(node, at, made));
      const status = await inspectCluster({ nodes, limitMs: LIMIT_MS, clock: stillClock, twice: true });
      fc.pre(status.answered > 0);
      const said = await ofStreams(nodes);
      expect([said.history.verdict!.reason, said.history.next]).toEqual([status.reason, status.next]);
      expect(RANK[said.check.verdict!.verdict]).toBeGreaterThanOrEqual(RANK[status.verdict]);
      for (const [verb, { verdict, next }] of Object.entries(said)) {
        const told = `${verb}: ${verdict!.reason}`;
        if (nothingCanBeCommitted(made) || saidByAll(status) !== null) expect(verdict!.verdict, told).not.toBe('OK');
        if (status.verdict === 'OK') expect(verdict!.verdict, told).toBe('OK');
        if (verdict!.verdict !== 'OK') expect(stepFields(next!).next, told).not.toEqual([]);
      }
    }),
    { numRuns: 1000 },
  );
});
