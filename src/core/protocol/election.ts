// When does a follower try to lead (docs/PROTOCOL.md section 5)? A pure reducer: probes and the ends of terms go in,
// and at most one effect comes out. It decides only who tries when (I9). Whether an attempt succeeds is decided by the
// nodes and by the term (term.ts).
import type { TermEnd, TermEndCode } from './term-codes.js';
import type { Epoch, Height } from './types.js';

/** A node that says it is free, with the epoch that it showed. */
export interface Vote {
  node: number;
  epoch: Epoch;
}

export interface ElectionSettings {
  ttlMs: number;
  blockTimeMs: number;
  /** The pause after a lost promotion is `retryMs` and up to `retryJitterMs` more. */
  retryMs: number;
  retryJitterMs: number;
  /** The pause between two probes while blocks are still arriving. */
  recheckMs: number;
  /** After a hand-over, following begins this much later unless a submission waits. */
  standbyMs: number;
  /** The pause of the n-th back-off in a row, from 1. */
  backoffMs(n: number): number;
}

/** Attempts in a row that ended for one lasting reason and committed nothing. */
interface Failures {
  code: TermEndCode;
  reason: string;
  count: number;
  /** The end of the back-off. */
  until: number;
  /** The state of the nodes at the first probe after the last attempt. */
  nodes: string | null;
}

export interface ElectionState {
  /** `queued`: it waits for its host to allow the promotion. `holding`: from the promotion to the release. */
  phase: 'following' | 'queued' | 'holding' | 'stopped';
  /** Since when every probe has shown a free quorum. Turns are counted from there. */
  freeSince: number | null;
  /** When a cordoned sequencer first found the lane free at this height. Failed attempts of others do not reset it. */
  vacant: { height: Height; since: number } | null;
  /** The end of the pause after the last attempt. */
  notBefore: number;
  /** Of the attempt that is queued or under way. */
  votes: readonly Vote[];
  /** The last leader has named this sequencer as its successor, and waits for its first block. */
  named: boolean;
  /** When the last promotion began. */
  promotedAt: number;
  failures: Failures | null;
}

/** `random` is a number from 0 to below 1. `urgent`: a submission waits here for a leader. */
export type ElectionEvent = { now: number } & (
  | {
      type: 'probed';
      votes: readonly Vote[];
      quorum: number;
      /** Nothing in this sequencer keeps it from leading. */
      ready: boolean;
      named: boolean;
      /** How long it leaves a free lane to those that come before it. */
      turnMs: number;
      /** Set while this sequencer is cordoned and another one is ready: the height of its store. */
      yieldsAt?: Height | undefined;
      /** Blocks that its store lacks are on their way. */
      receiving: boolean;
      urgent: boolean;
      random: number;
    }
  /** The incarnations and heads of the nodes, as a text that changes when they do. */
  | { type: 'nodes'; nodes: string }
  /** The host allows the promotion that was queued. */
  | { type: 'allowed'; ready: boolean }
  /**
   * The locks are released. `led`: the attempt came to lead. `progressed`: the store has grown meanwhile. `transient`:
   * the producer has reported that it cannot build a block, which the next attempt may well find cured.
   */
  | {
      type: 'ended';
      end: TermEnd;
      led: boolean;
      progressed: boolean;
      transient?: boolean;
      urgent: boolean;
      random: number;
    }
  | { type: 'stop' }
);

export type ElectionEffect =
  | { type: 'probe'; afterMs: number }
  | { type: 'queue'; urgent: boolean }
  | { type: 'promote'; votes: readonly Vote[] }
  /** `standby`: another sequencer is expected to lead. */
  | { type: 'follow'; afterMs: number; standby: boolean };

export interface ElectionStep {
  state: ElectionState;
  effect?: ElectionEffect;
}

type EventOf<T extends ElectionEvent['type']> = Extract<ElectionEvent, { type: T }>;

/** Ends that the next attempt will meet again unless something outside changes. A lost race is none of them. */
const LASTING: readonly TermEndCode[] = ['DAMAGED_HEADS', 'PRODUCER_FAILED', 'STORE_HOLE', 'BAD_PROPOSAL'];
/** This many equal ends in a row start the back-off. */
const FAILURES_TO_BACK_OFF = 3;
/** Candidates whose turns fall together are spread over this many ms. */
const TURN_JITTER_MS = 2;

export const NEW_ELECTION: ElectionState = {
  phase: 'following',
  freeSince: null,
  vacant: null,
  notBefore: 0,
  votes: [],
  named: false,
  promotedAt: 0,
  failures: null,
};

export function elect(state: ElectionState, event: ElectionEvent, settings: ElectionSettings): ElectionStep {
  if (state.phase === 'stopped') return { state };
  switch (event.type) {
    case 'probed':
      return state.phase === 'holding' ? { state } : probed(state, event, settings);
    case 'nodes':
      return { state: { ...state, failures: afterNodes(state.failures, event) } };
    case 'allowed':
      return state.phase === 'queued' ? allowed(state, event) : { state };
    case 'ended':
      return state.phase === 'holding' ? ended(state, event, settings) : { state };
    case 'stop':
      return { state: { ...state, phase: 'stopped' } };
  }
}

/** Why no attempt is made now; '' when there is no back-off. */
export function whyBackingOff({ failures }: ElectionState, now: number): string {
  if (failures === null || now >= failures.until) return '';
  const { until, count, code, reason } = failures;
  const wait = ((until - now) / 1000).toFixed(1);
  return `it is backing off for ${wait} s after ${count} consecutive attempts ended with ${code} (${reason})`;
}

/** Each probe replaces the attempt that was queued on an older one. */
function probed(before: ElectionState, event: EventOf<'probed'>, settings: ElectionSettings): ElectionStep {
  const { now, votes, named } = event;
  if (votes.length < event.quorum) return { state: { ...before, phase: 'following', freeSince: null } };
  if (!event.ready) return { state: { ...before, phase: 'following' } };
  const freeSince = before.freeSince ?? now;
  const vacant = vacancy(before, event);
  const state: ElectionState = { ...before, phase: 'following', freeSince, vacant };
  // The others get one lease. Every term begins with a block, so an unchanged height shows that none has succeeded.
  const yieldUntil = vacant === null || named || event.yieldsAt === undefined ? 0 : vacant.since + settings.ttlMs;
  // Equally eligible followers try one after the other, so that they do not split the votes.
  const turn = Math.max(state.notBefore, yieldUntil, freeSince + (named ? 0 : event.turnMs));
  if (now < turn) return { state, effect: { type: 'probe', afterMs: turn - now + event.random * TURN_JITTER_MS } };
  // A head that the store lacks is proposed again to every node. Over a slow link that takes longer than to receive it.
  if (event.receiving && now < turn + settings.ttlMs)
    return { state, effect: { type: 'probe', afterMs: settings.recheckMs } };
  return {
    state: { ...state, phase: 'queued', votes, named },
    effect: { type: 'queue', urgent: named || event.urgent },
  };
}

function vacancy({ vacant }: ElectionState, { yieldsAt, now }: EventOf<'probed'>): ElectionState['vacant'] {
  return yieldsAt === undefined || yieldsAt === vacant?.height ? vacant : { height: yieldsAt, since: now };
}

/** The votes may be old by now. A node that has changed since refuses the promotion. */
function allowed(state: ElectionState, { now, ready }: EventOf<'allowed'>): ElectionStep {
  if (!ready) return { state: { ...state, phase: 'following' } };
  return {
    state: { ...state, phase: 'holding', freeSince: null, promotedAt: now },
    effect: { type: 'promote', votes: state.votes },
  };
}

function ended(state: ElectionState, event: EventOf<'ended'>, settings: ElectionSettings): ElectionStep {
  const { now, end } = event;
  if (end.code === 'CHAIN_MISMATCH') return { state: { ...state, phase: 'stopped' } };
  // A leader that failed gives the others a block time. A lane that was handed over may be handed back at any time.
  const standby = end.code === 'REQUESTED';
  const pauseMs =
    event.led && !standby ? settings.blockTimeMs : settings.retryMs + event.random * settings.retryJitterMs;
  const failures = afterEnd(state.failures, event, settings);
  return {
    state: { ...state, phase: 'following', notBefore: now + pauseMs, failures },
    effect: { type: 'follow', afterMs: standby && !event.urgent ? settings.standbyMs : 0, standby },
  };
}

/** Every attempt raises epochs, and takes locks from sequencers that might succeed. So hopeless ones wait. */
function afterEnd(before: Failures | null, event: EventOf<'ended'>, settings: ElectionSettings): Failures | null {
  const { code, reason } = event.end;
  if (event.progressed || event.transient === true || !LASTING.includes(code)) return null;
  const count = before?.code === code ? before.count + 1 : 1;
  const backoffs = count - FAILURES_TO_BACK_OFF + 1;
  return { code, reason, count, until: backoffs > 0 ? event.now + settings.backoffMs(backoffs) : 0, nodes: null };
}

/** A back-off because of damaged heads ends as soon as the nodes change. */
function afterNodes(failures: Failures | null, { now, nodes }: EventOf<'nodes'>): Failures | null {
  if (failures?.code !== 'DAMAGED_HEADS' || now >= failures.until) return failures;
  if (failures.nodes === null) return { ...failures, nodes };
  return failures.nodes === nodes ? failures : null;
}
