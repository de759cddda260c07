// The planner's part for the whole cluster. It merges the findings of any number of lanes into one ranked list, puts
// them under the unfinished work that causes them, and orders their steps. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { isSeq, type NextStep } from '../../../errors/steps.js';
import type { Finding as BareFinding, Impact, Subject, Verdict } from '../../../errors/verdicts.js';
import type { ClusterView, Finding, FindingDetails, Notice } from '../cluster-view.js';
import type { FaultId } from '../text/fault-id.js';
import { laneLoad } from '../sequencers/lane-load.js';
import { stepsForAllLanes } from './lane-steps.js';
import { stageOf, withPreconditions } from './stages.js';
import { byUrgency, impactOf, withServiceFindings } from '../service.js';
import { mergeWork, workInLane, workSteps, type UnfinishedWork } from '../unfinished.js';
import { isSameFact, mentionedFaults, statementText, withoutMention } from '../text/statements.js';

interface StatementText {
  text: string;
  /** It holds in all the lanes, which the name of a leader may not. */
  isShared: boolean;
  /** The faults that it mentions, and the text without them. */
  mention?: { faults: readonly FaultId[]; remainder: string };
}

export interface ClusterNotice
  extends
    Omit<BareFinding, 'verdict'>,
    Pick<Finding, 'cause' | 'statements' | 'sharedError' | 'describes' | 'resultOf'> {
  /** The same in every report for as long as the cause lasts. */
  key: string;
  subject: Subject;
  /** The lanes that show it, by name. '' is the default lane. Empty for a fact that belongs to no lane. */
  lanes: string[];
  /** The lane from which `reason` and `next` are taken. */
  lane: string | null;
  /** How long ago it began. Null when no durable fact shows that. */
  ageMs: number | null;
  /** It was already there when a sequencer first looked, so it may be older than `ageMs`. */
  isMinAge?: boolean;
  texts: StatementText[];
}

export interface ClusterFinding extends ClusterNotice, Pick<BareFinding, 'verdict'> {
  impact: Impact;
  /** Those of `lanes` whose callers it harms now. */
  harmedLanes: string[];
}

export interface ClusterReport {
  verdict: Verdict;
  /** By severity, then harm to callers before lost margin, then causes before their effects. */
  findings: ClusterFinding[];
  notices: ClusterNotice[];
  unfinished: UnfinishedWork[];
}

/** What the report needs of one lane, so that a survey need not keep a thousand views in memory. */
export interface LaneFindings {
  /** Null for findings that belong to no lane, such as a draining process. */
  lane: string | null;
  findings: readonly (BareFinding & FindingDetails)[];
  notices?: readonly Notice[];
  unfinished?: readonly UnfinishedWork[];
  /** The share of a shared child process's time that this lane takes. */
  childPercent?: number | undefined;
  /** By code, the reason that an operator gave. A freeze or a hold for another reason is another cause. */
  operatorReasons?: Partial<Record<string, string>>;
}

export function laneFindings(lane: string, view: ClusterView): LaneFindings {
  const { findings, notices, next } = withServiceFindings(view);
  return {
    lane,
    // The steps of the verdict also have the repairs that must precede those of its finding.
    findings: findings.map((one, at) => (at === 0 ? { ...one, next } : one)),
    notices,
    unfinished: workInLane(lane, view),
    childPercent: laneLoad(view)?.childPercent,
    operatorReasons: { LANE_FROZEN: view.freeze?.reason, HELD: view.hold?.reason, NO_LEADER: view.hold?.reason },
  };
}

const STUCK_CHILD_CODES = ['PRODUCER_FAILED', 'PRODUCER_UNAVAILABLE', 'SNAPSHOT_FAILED', 'STATE_DIVERGED'];

export function buildReport(lanes: readonly LaneFindings[]): ClusterReport {
  // Of equal findings, those of the default lane come first, and then those of no lane, which often explain the rest.
  const orderOf = ({ lane }: LaneFindings): string => lane ?? ' ';
  const sorted = lanes.toSorted((a, b) => (orderOf(a) < orderOf(b) ? -1 : Number(a.lane !== b.lane)));
  const isChildStuck = lanes.some(({ findings }) => findings.some(({ code }) => STUCK_CHILD_CODES.includes(code)));
  const rank = (one: Occurrence): number =>
    isChildStuck && needsChildren(one.found) ? Number.MAX_SAFE_INTEGER : rankOf(one);
  const findings = groupByCause(sorted, (lane) => lane.findings)
    .map((group) => ({ group, worst: group.reduce((a, b) => (isMoreTelling(b, a) ? b : a)) }))
    .sort((a, b) => byUrgency(a.worst.found, b.worst.found) || rank(a.worst) - rank(b.worst))
    .map(({ group, worst }): ClusterFinding => ({
      verdict: worst.found.verdict,
      ...merge(group, worst),
      impact: impactOf(worst.found),
      harmedLanes: namesOf(group.filter(({ found }) => impactOf(found) === 'callers')),
    }));
  const notices = groupByCause(sorted, (lane) => lane.notices ?? []).map((group) => merge(group, group[0]!));
  // Past failovers matter less than anything that is happening now.
  notices.sort((a, b) => Number(a.code === 'LEADER_FLAPPING') - Number(b.code === 'LEADER_FLAPPING'));
  const unfinished = mergeWork(sorted.flatMap((lane) => lane.unfinished ?? []));
  const planned = findings.map((one, at) => ({ ...one, next: planOf(one, at === 0 ? findings : [], unfinished) }));
  return { verdict: findings[0]?.verdict ?? 'OK', findings: planned, notices, unfinished };
}

/**
 * Whether the child of any other lane can keep this finding from ending. All lanes share a store, and the lanes of a
 * lost group move to the children of another.
 */
function needsChildren({ code, subject }: Found): boolean {
  return code === 'STORE_OVER_BOUND' || (code === 'NO_LEADER' && subject?.kind === 'group');
}

/** The steps of a finding, after those of `others` that its callers need first. */
function planOf(
  { subject, lanes, impact, next }: ClusterFinding,
  others: readonly ClusterFinding[],
  unfinished: readonly UnfinishedWork[],
): NextStep[] {
  // The node's trouble is only in the lanes that a change of this node has not reached, so the change ends it.
  const work = unfinished.find(
    (one) =>
      [one.subject, subject].every(({ kind, id }) => kind === 'node' && id === subject.id) &&
      lanes.every((lane) => one.lanes.includes(lane)),
  );
  // Without a record of a resize, the lanes may differ because one was recovered from dumps that are older than it.
  const isGuessed = work?.kind === 'resize' && work.sinceMs === null;
  if (work && !isGuessed) return workSteps(work).slice(0, 1);
  // A process hands over all its lanes, so the obstacles of any lane are in its way.
  const isDrain = lanes.length === 0 && stageOf(next[0]) === 'hand-over';
  const relevant = others.filter((one) => isDrain || (impact === 'callers' && one.impact === 'callers'));
  return withPreconditions(
    next,
    relevant.map((one) => one.next),
  );
}

type Found = Omit<BareFinding, 'verdict'> & FindingDetails & Pick<Finding, 'cause'> & { verdict?: Verdict };

interface Occurrence<T extends Found = Found> {
  key: string;
  found: T;
  source: LaneFindings;
  position: number;
}

/** Unless its rule names a subject, a finding is about its only node, or else about its lane. */
export function subjectOf({ subject, nodes }: Pick<Found, 'subject' | 'nodes'>, lane: string): Subject {
  return subject ?? (nodes.length === 1 ? { kind: 'node', id: nodes[0]! } : { kind: 'lane', id: lane });
}

/** Whether the text of the second finding begins with all that the first one states. */
export function isCauseOf(
  { code, statements = [] }: Pick<Found, 'code' | 'statements'>,
  { cause }: ClusterNotice,
): boolean {
  return cause?.code === code && statements.every((one) => cause.statements.some((other) => isSameFact(one, other)));
}

/** A lane's list has causes before their effects. The default lane is the one that a command is about. */
function rankOf({ source, position }: Occurrence): number {
  return source.lane === DEFAULT_LANE ? -1 : position;
}

function groupByCause<T extends Found>(
  lanes: readonly LaneFindings[],
  select: (lane: LaneFindings) => readonly T[],
): Occurrence<T>[][] {
  const groups = new Map<string, Occurrence<T>[]>();
  for (const source of lanes)
    for (const [position, found] of select(source).entries()) {
      let key = causeKey(found) + (source.operatorReasons?.[found.code] ?? '');
      // Two findings of one lane are two causes.
      while (groups.get(key)?.at(-1)?.source === source) key += '+';
      groups.getOrInsert(key, []).push({ key, found, source, position });
    }
  return [...groups.values()];
}

/** Lanes with one code have different causes if they need different commands, as a paused and an unserved lane do. */
function causeKey(found: Found): string {
  const { kind, id } = subjectOf(found, '');
  const [step] = found.next;
  const remedy = isSeq(step) ? [step.command, stageOf(step)] : step?.kind;
  const variant = kind === 'lane' ? [found.nodes, found.nodes.length === 0 && [found.cause?.code, remedy]] : id;
  return JSON.stringify([found.verdict, found.code, kind, variant]);
}

/** All lanes wait for a child process that they share, so the lane that keeps it busy stands for them. */
function isMoreTelling<T extends Found & BareFinding>(one: Occurrence<T>, other: Occurrence<T>): boolean {
  const childShare = ({ found: { code }, source }: Occurrence): number =>
    code === 'PRODUCER_SLOW' || code === 'PRODUCER_BEHIND' ? (source.childPercent ?? 0) : 0;
  return (byUrgency(one.found, other.found) || childShare(other) - childShare(one)) < 0;
}

function merge(group: readonly Occurrence[], { key, found, source: { lane } }: Occurrence): ClusterNotice {
  const { code, reason, nodes, cause, sharedError, resultOf, statements = [reason] } = found;
  const next = stepsForAllLanes(
    { lane: lane ?? DEFAULT_LANE, next: found.next },
    group.flatMap(({ found: { next }, source: { lane } }) => (lane === null ? [] : { lane, next })),
  );
  const peers = group.map((one) => one.found).filter(({ impact }) => impact === found.impact);
  const texts = statements.map((own) => {
    const same = peers.map((peer) => (peer.statements ?? [peer.reason]).find((other) => isSameFact(own, other)));
    const isShared = same.every((other) => other !== undefined);
    const others = isShared ? same : [];
    const faults = mentionedFaults(own);
    const mention = { faults, remainder: statementText(withoutMention(own), others) };
    return { text: statementText(own, others), isShared, ...(faults.length > 0 && { mention }) };
  });
  const ages = group.flatMap((one) => one.found.ageMs ?? []);
  return {
    key,
    code,
    reason,
    nodes,
    next,
    ...(cause && { cause }),
    ...(sharedError && { sharedError }),
    ...(resultOf && { resultOf }),
    describes: [...new Set(group.flatMap((one) => one.found.describes ?? []))],
    subject: subjectOf(found, lane ?? ''),
    lanes: namesOf(group),
    lane,
    statements,
    texts,
    ageMs: ages.length === 0 ? null : Math.max(...ages),
  };
}

function namesOf(group: readonly Occurrence[]): string[] {
  return group.flatMap(({ source }) => source.lane ?? []);
}
