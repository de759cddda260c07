// Waits until a condition is met. A condition that is already met is a success. One that is not met yet means waiting.
// A reached deadline is an answer, not an error. Each round judges a new probe of all nodes (docs/PROTOCOL.md section
// 9). An unknown state counts as not met yet.
import { type NextStep, seq } from '../../errors/steps.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { pause } from '../../base/pause.js';
import { SeqError } from '../../errors/errors.js';
import type { Clock } from '../../ports/ports.js';
import type { Epoch, Height } from '../../protocol/types.js';
import { runsLane } from '../../fleet/groups.js';
import { onlyHolds } from '../../fleet/run-pattern.js';
import type { ListedLane } from '../survey/reader.js';
import type { InspectedLane, LaneSet, Survey } from '../survey/survey.js';
import { laneVerdict, worstFirst, type LaneVerdict } from '../survey/whole.js';
import { buildReport } from '../view/planner/cluster-report.js';
import { findingText } from '../view/text/report-text.js';
import type { ClusterView } from '../view/cluster-view.js';
import { restartSafety } from '../view/nodes/restart-safety.js';
import { whyUnable } from '../view/sequencers/why-unable.js';
import { refuseNoAnswer } from '../view/nodes/no-answer.js';
import { statementText } from '../view/text/statements.js';

export type Condition =
  | { is: 'leader' }
  | { is: 'standby' }
  | { is: 'healthy' }
  | { is: 'restart-safe' }
  | { is: 'height'; height: Height }
  | { is: 'follower'; id: string }
  | { is: 'epoch'; above: Epoch };

const EVERY_MS = 100;
/** No sequencer has a longer id, so the wait could only time out. */
const MAX_ID_LENGTH = 64;
const NUMBER = /^\d{1,15}$/;

/** `leader`, `standby`, `healthy`, `restart-safe`, `height=H`, `follower=ID`, `epoch>E`. null for any other text. */
export function parseCondition(text: string): Condition | null {
  if (text === 'leader' || text === 'standby' || text === 'healthy' || text === 'restart-safe') return { is: text };
  const [, name = '', sign = '', value = ''] = /^([a-z]+)([=>])(.+)$/.exec(text) ?? [];
  if (name === 'height' && sign === '=' && NUMBER.test(value)) return { is: 'height', height: Number(value) };
  if (name === 'follower' && sign === '=' && value.length <= MAX_ID_LENGTH) return { is: 'follower', id: value };
  if (name === 'epoch' && sign === '>' && NUMBER.test(value)) return { is: 'epoch', above: Number(value) };
  return null;
}

/** Whether the condition is met, and a sentence about the current state. Pure. */
export function meets(view: ClusterView, condition: Condition): { met: boolean; now: string } {
  const { leader, committed } = view;
  switch (condition.is) {
    case 'leader':
      return {
        met: leader !== null,
        now: leader === null ? view.reason : `${leader.id} leads in epoch ${leader.epoch}`,
      };
    case 'standby':
      return meetsAnyStandby(view);
    case 'healthy':
      // The cure of a damaged old block may be the very restart that the caller waits for.
      return { met: view.findings.every(({ code }) => code === 'STORE_DAMAGED'), now: view.reason };
    case 'restart-safe': {
      const { safe, why } = restartSafety(view);
      return { met: safe, now: why };
    }
    case 'height': {
      const height = committed?.height ?? null;
      return {
        met: height !== null && height >= condition.height,
        now: height === null ? view.reason : `height ${height} is committed`,
      };
    }
    case 'epoch':
      return {
        met: leader !== null && leader.epoch > condition.above,
        now: leader === null ? view.reason : `${leader.id} leads in epoch ${leader.epoch}`,
      };
    case 'follower': {
      const found = view.sequencers.find((one) => one.id === condition.id);
      if (found === undefined) return { met: false, now: `no node has a heartbeat from ${condition.id}` };
      if (!found.alive) return { met: false, now: statementText(whyUnable(found)) };
      if (found.role !== 'follower') return { met: false, now: `${condition.id} is ${found.role}` };
      // On a fast chain, several blocks are always on their way to a follower that keeps up.
      const keepsUp = found.lag === null ? committed !== null : found.lag <= 1 || found.lagMs === 0;
      return {
        met: found.ready && keepsUp,
        now: !found.ready
          ? `${condition.id} is not ready: ${found.why}`
          : `${condition.id} follows${found.lag === null ? '' : `, ${found.lag} blocks behind`}`,
      };
    }
  }
}

/** Without a leader, the only sequencer also follows for a moment, although it is about to lead. */
function meetsAnyStandby(view: ClusterView): { met: boolean; now: string } {
  const { leader, sequencers } = view;
  if (leader === null) return { met: false, now: view.reason };
  const states = sequencers
    .filter(({ id }) => id !== leader.id)
    .map(({ id, cordoned }) =>
      // No command hands a lane over to a cordoned sequencer.
      cordoned ? { met: false, now: `${id} is cordoned` } : meets(view, { is: 'follower', id }),
    );
  const now = states.map((state) => state.now).join('; ') || `${leader.id} is the only running sequencer`;
  return states.find(({ met }) => met) ?? { met: false, now };
}

/** What one reading of the lanes showed. */
export interface Round {
  met: boolean;
  now: string;
  next: readonly NextStep[];
  meta?: { nodesAsked: number; nodesAnswered: number; quorum: number };
}

export interface WaitOptions {
  read: () => Promise<Round>;
  clock: Clock;
  signal: AbortSignal;
  timeoutMs: number;
  /** Called each time the current state changes. */
  onChange: (now: string) => void;
}

export async function waitFor({
  read,
  clock,
  signal,
  timeoutMs,
  onChange,
}: WaitOptions): Promise<Round & { waitedMs: number }> {
  const startedAt = clock.now();
  let said = '';
  for (;;) {
    const roundAt = clock.now();
    const round = await read();
    signal.throwIfAborted();
    const waitedMs = Math.round(clock.now() - startedAt);
    if (round.met || waitedMs >= timeoutMs) return { ...round, waitedMs };
    if (round.now !== said) onChange(round.now);
    said = round.now;
    // The pause is at least as long as the reading: the nodes need their time for what is waited for.
    await pause(clock, Math.min(Math.max(EVERY_MS, clock.now() - roundAt), timeoutMs - waitedMs), signal);
  }
}

/** Reads the lanes once. The condition must be met in each of them. Throws when every node denies us. */
export async function readRound(set: LaneSet, condition: Condition): Promise<Round> {
  const survey = await set.survey(({ name, view }) => ({ ...laneVerdict(name, view), ...meets(view, condition) }));
  const round = survey.only === null ? roundOfMany(survey, condition) : roundOfOne(survey.only.view, condition);
  const outside = round.met && condition.is === 'healthy' ? await set.outside('OK', 'availability') : null;
  const [finding] = buildReport(outside?.sources ?? []).findings;
  return finding ? { ...round, met: false, now: findingText(finding), next: finding.next } : round;
}

/**
 * `follower=ID` without a selection, in the lanes that this sequencer runs. A fleet's process gets its share of the
 * lanes as soon as it has caught up, so a lane that it leads counts too.
 */
export async function readFollowerRound(defaultLane: LaneSet, others: LaneSet<ListedLane>, id: string): Promise<Round> {
  const condition = { is: 'follower', id } as const;
  const own = (await defaultLane.survey(() => null)).only!;
  const process = (await others.outside('OK', 'availability'))?.processes?.find((one) => one.id === id);
  const rowIn = ({ view }: InspectedLane) => view.sequencers.find((one) => one.id === id);
  const row = rowIn(own);
  if (process === undefined && row !== undefined) {
    const round = roundOfOne(own.view, condition);
    const isStarting = round.met && (row.lanes === 'many' || row.summary?.isFleet === true);
    return isStarting ? { ...round, met: false, now: `${id} has not announced its lanes yet` } : round;
  }
  const evaluate = ({ name, view }: InspectedLane): LaneVerdict & Round => ({
    ...laneVerdict(name, view),
    ...meets(view, process !== undefined && view.leader?.id === id ? { is: 'leader' } : condition),
  });
  const survey = await others.survey((lane) => {
    const isServed = process ? lane.isListed && runsLane(process, lane.entry) : rowIn(lane) !== undefined;
    return isServed ? [evaluate(lane)] : [];
  });
  // A process without `_default` leaves the default lane to the sequencers that serve it.
  const hasServers = own.view.sequencers.some(({ lanes }) => lanes !== 'many');
  const runsDefaultLane = process !== undefined && !(hasServers && onlyHolds(process.pattern, DEFAULT_LANE));
  const lanes = [...(runsDefaultLane ? [evaluate(own)] : []), ...survey.lanes.flat()];
  return lanes.length === 0 ? roundOfOne(own.view, condition) : roundOfMany({ ...survey, lanes }, condition);
}

/**
 * For the default lane, which no wildcard selects although it holds the list of lanes. Without a leader it re-admits no
 * node, so there is nothing to wait for.
 */
export function pendingReadmission({ leader, nodes }: Pick<ClusterView, 'leader' | 'nodes'>): Round | undefined {
  const waiting = nodes.filter(({ state }) => state === 'EMPTY' || state === 'OUT').map(({ id }) => id);
  if (leader === null || waiting.length === 0) return undefined;
  const next = [{ ...seq('status'), lane: DEFAULT_LANE }];
  return { met: false, now: `the default lane has not re-admitted ${waiting.join(', ')} yet`, next };
}

/** A fleet takes an unused default lane seconds after its own lanes, and every check reports NO_LEADER until then. */
export async function pendingDefaultLeader(defaultLane: LaneSet, others: LaneSet): Promise<Round | undefined> {
  const { processes = [] } = (await others.outside('OK', 'availability')) ?? {};
  if (processes.length === 0) return undefined;
  const round = await readRound(defaultLane, { is: 'leader' });
  return round.met ? undefined : { ...round, now: `the default lane: ${round.now}` };
}

/** While the list of lanes is not certain, the condition is not met. */
function roundOfMany({ lanes, doubt, silent }: Survey<LaneVerdict & Round>, condition: Condition): Round {
  if (doubt !== null) return { met: false, now: doubt.message, next: doubt.steps };
  if (lanes.length === 0) return { met: false, now: 'no open lane matches', next: [seq('lane ls')] };
  const unmet = lanes.filter(({ met }) => !met).sort(worstFirst);
  const count = `met in ${lanes.length - unmet.length} of ${lanes.length} lanes`;
  const [worst] = unmet;
  if (worst !== undefined) return { met: false, now: `${count}; ${worst.name}: ${worst.now}`, next: worst.next };
  // The list of lanes lives in the data of the nodes, too.
  const [lacks] = condition.is === 'restart-safe' ? silent : [];
  if (lacks === undefined) return { met: true, now: count, next: [] };
  return { met: false, now: `${lacks.node} did not return the list of lanes (${lacks.why})`, next: [seq('status')] };
}

function roundOfOne(view: ClusterView, condition: Condition): Round {
  if (view.answered === 0 && view.nodes.some((n) => n.state === 'REFUSED')) refuseDenied(view);
  const { met, now } = meets(view, condition);
  const meta = { nodesAsked: view.configured, nodesAnswered: view.answered, quorum: view.quorum };
  return { met, now, next: met ? [] : view.next, meta };
}

/** Waiting does not repair a wrong password, or a server that cannot serve. */
function refuseDenied(view: ClusterView): void {
  try {
    refuseNoAnswer(view);
  } catch (error) {
    if (error instanceof SeqError && !error.retryable) throw error;
  }
}
