// What the sequencers say about their children (docs/EXEC.md): one that fails, is behind, has no snapshots that serve,
// or replays blocks to something else than was recorded. Pure.
import { groupBy } from '../../../base/group-by.js';
import { advice, seq, type NextStep } from '../../../errors/steps.js';
import {
  describeRewrite,
  NOT_DETERMINISTIC,
  stepsAfter,
  withLastWords,
} from '../../../format/heartbeat/child-report.js';
import type { ChildReport } from '../../../ports/child-report.js';
import type { Rewrite } from '../../../ports/state-history.js';
import type { FaultId } from '../text/fault-id.js';
import { isRunning, type SequencerRow } from '../sequencers/presence.js';
import { fact, mention, time } from '../text/statements.js';
import { afterWrongSnapshot, fixChild, restoreDependency, withoutSnapshot } from '../sequencers/why-unable.js';
import { idsOf, list, type Facts } from './facts.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Reason, type Topic } from './topic.js';

const FINDINGS = {
  PRODUCER_FAILED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'A child process fails' },
    explanation: 'shared',
  },
  PRODUCER_UNAVAILABLE: {
    kind: 'availability',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'A child process fails' },
    explanation: 'shared',
  },
  PRODUCER_BEHIND: {
    kind: 'availability',
    severity: 'WARN',
    check: 'lag',
    alert: { runbook: 'A child process fails' },
    explanation: {
      meaning:
        'A child process applies blocks more slowly than they are committed. Its sequencer is not chosen ' +
        'as successor in a planned leader change, and leads only if no other sequencer can. On a leader, ' +
        'receipts wait for the child process.',
      causes: [
        "the sequencer's host is slow or overloaded",
        'some items take the child process a long time to apply',
        'the child process stops applying blocks while it writes a snapshot',
      ],
      todo: [
        'wait until the child process has caught up',
        'if the child process stays behind, give its host more CPU, or submit fewer items',
      ],
    },
  },
  SNAPSHOT_FAILED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'lag',
    alert: { runbook: 'A child process fails' },
    explanation: {
      meaning: 'A snapshot could not be written, fetched or loaded. Earlier snapshots are kept, and commits continue.',
      causes: [
        'the child process is down or behind',
        'the disk is full',
        'the child process wrote a symbolic link into the snapshot',
        'the sequencer from which the snapshot is fetched does not respond',
        'one build of the child process cannot read what another build wrote',
        'the child process loses or changes data when it saves or loads a snapshot',
      ],
      todo: [
        'fix the cause that the message reports, and run `seq snapshot`',
        'if no snapshot loads and the chain is trimmed, start the application build that wrote the snapshots',
      ],
    },
  },
} satisfies Declarations;

export const CHILDREN: Topic<typeof FINDINGS> = { findings: FINDINGS, rule: ({ facts }) => childFindings(facts) };

/** Replicas usually fail alike. Those that say the same are one finding. */
export function childFindings({ sequencers, lane, leader }: Facts): Observation[] {
  const running = sequencers.filter(isRunning);
  const each = (
    code: Observation['code'],
    textOf: (child: ChildReport) => string | undefined,
    describe: (ids: string, text: string, alike: SequencerRow[]) => [reason: Reason, ...next: NextStep[]],
  ): Observation[] =>
    [...groupBy(running, ({ child = {} }) => textOf(child))].map(([text, alike]) => {
      const [reason, ...next] = describe(list(idsOf(alike)), text, alike);
      const found = observed(code, reason, [], next);
      found.describes = childFaults(code === 'SNAPSHOT_FAILED' ? alike.filter(failsOnlyAtSnapshots) : alike);
      if (code === 'PRODUCER_FAILED' && alike.every((one) => one.child?.snapshots && failsOnlyAtSnapshots(one)))
        found.resultOf = { fault: `child ${alike[0]!.id}` };
      if (code === 'PRODUCER_FAILED') {
        const byOtherLane = blameOtherLane(alike, 'other lanes are interrupted');
        if (byOtherLane) found.resultOf = byOtherLane;
        else found.describes = [...found.describes, 'child failure'];
      }
      if (code !== 'SNAPSHOT_FAILED' && alike.some(({ id }) => id === leader?.id)) found.impact = 'callers';
      if (code === 'SNAPSHOT_FAILED' && alike.some(({ child }) => child?.failure?.isOfSnapshot))
        found.explains = ['PRODUCER_FLAPPING'];
      return alike.length === 1 ? aboutSequencer(alike[0]!.id, found) : found;
    });
  return [
    ...each('STATE_DIVERGED', ({ rewrite }) => rewrite && describeRewrite(rewrite), rewritten),
    ...each(
      'PRODUCER_FAILED',
      ({ failure }) => (failure?.isOver === false ? withLastWords(failure.why, failure) : undefined),
      (ids, why, alike) => [describeFailure(ids, why, alike), ...failureSteps(lane, alike)],
    ),
    ...each(
      'PRODUCER_UNAVAILABLE',
      ({ unavailable }) => unavailable,
      (ids, why) => [`the child process of ${ids} is unavailable: ${why}`, restoreDependency(ids)],
    ),
    ...each(
      'SNAPSHOT_FAILED',
      ({ snapshots }) => snapshots,
      (ids, why, alike) => [
        [fact`${ids} cannot use snapshots${mention(childFaults(alike.filter(failsOnlyAtSnapshots)), `: ${why}`)}`],
        advice(`fix that error on ${ids} (new code needs a restart), and then take a snapshot`, seq('snapshot')),
      ],
    ),
    ...each(
      'PRODUCER_BEHIND',
      ({ behind }) => behind,
      (ids, why) => [
        `the child process of ${ids} is behind: ${why}`,
        advice(`if the child process of ${ids} does not catch up, check its host, or submit fewer items`),
      ],
    ),
  ];
}

export function childFaults(sequencers: readonly SequencerRow[]): FaultId[] {
  return sequencers.map(({ id }) => `child ${id}` as const);
}

/** Defined if the children that all lanes share have failed at a message of the same other lane. */
export function blameOtherLane(failed: readonly SequencerRow[], text: string): Observation['resultOf'] {
  const [lane, ...others] = new Set(failed.map(({ child }) => child?.failure?.otherLane));
  return lane === undefined || others.length > 0 ? undefined : { fault: 'child failure', lane, text };
}

function failsOnlyAtSnapshots({ child = {} }: SequencerRow): boolean {
  const { failure, unavailable, behind, rewrite } = child;
  return (
    (unavailable ?? behind ?? rewrite) === undefined && (failure?.isOver !== false || failure.isOfSnapshot === true)
  );
}

function describeFailure(ids: string, why: string, alike: readonly SequencerRow[]): Reason {
  const failed = `the child process of ${ids} failed: ${why}`;
  const delayMs = Math.max(...alike.map(({ child }) => child?.failure?.restartDelayMs ?? 0));
  const what = alike[0]!.lanes ? 'the lane' : 'it';
  return delayMs > 0 ? [fact`${failed}; ${what} is restarted after a pause of ${time(delayMs, 'seconds')}`] : failed;
}

function failureSteps(lane: string, alike: readonly SequencerRow[]): NextStep[] {
  const { failure } = alike[0]!.child!;
  return [...stepsAfter(lane, failure), ...(failure?.otherLane === undefined ? [fixChild(alike)] : [])];
}

/** The most likely one first. */
function remedies(ids: string, rewrite: Rewrite | undefined): string[] {
  const { recorded, replayed, isOfLoad, lacksSnapshot } = rewrite ?? {};
  if (lacksSnapshot === true) return withoutSnapshot(ids);
  const trust =
    `or, if the new results are intended, restart ${ids} once with --trust-state; retries of old ` +
    'items then return the new results';
  const earlier = `restart ${ids} with the earlier build of the child process`;
  if (isOfLoad === true) return [...afterWrongSnapshot(ids), trust];
  if (recorded?.version !== replayed?.version)
    return [`restart ${ids} with the build that recorded those results (the earlier build, or the leader's)`, trust];
  return [`if the application's code changed but its version did not, ${earlier}`, NOT_DETERMINISTIC, trust];
}

/** The steps for sequencers whose children replay blocks to something else than was recorded. */
export function restoreHistory(rewriters: readonly SequencerRow[]): NextStep[] {
  if (rewriters.length === 0) return [];
  return remedies(list(idsOf(rewriters)), rewriters[0]!.child?.rewrite).map((text) => advice(text));
}

function rewritten(ids: string, what: string, alike: readonly SequencerRow[]): [string, ...NextStep[]] {
  const { rewrite } = alike[0]!.child!;
  const outcome =
    rewrite?.replayed.version === undefined
      ? `${ids} will not return results or answer queries`
      : `${ids} will not lead or answer queries`;
  return [`${what}: ${outcome}`, ...restoreHistory(alike), seq('explain', 'STATE_DIVERGED')];
}
