// Turns one SeqEvent into one log line: level, sentence, fields. State changes are info. What needs a person is warn or
// error. What happens for every block is debug.
import type { LeaderChange, SeqEvent } from '../../core/ports/events.js';
import { sameness, type Topic } from './collapse.js';
import { shortHash } from '../../core/protocol/describe.js';
import { describeAnswer } from '../../core/format/node-records/describe-answer.js';
import { readAnswer } from '../../core/format/node-records/leader-answer.js';
import type { Level } from '../../core/ports/log.js';
import { duration, type DurationStyle } from '../../core/text/duration.js';

const PRECISE: DurationStyle = { millisecondsBelowMs: 1000, tenthsBelowMs: Infinity };

export interface LogLine {
  level: Level;
  message: string;
  fields: Record<string, unknown>;
  /** Set when repeats of this line may be collapsed. */
  same?: string;
  topic?: Topic;
}

/** End codes of a process that was asked to stop. */
const WANTED = /^(OK|SIGTERM|SIGINT|SIGHUP|STEPDOWN|REQUESTED|HANDOVER|STOPPED)$/;

/**
 * The nonce of a term or a re-admission. It differs between lanes whose lines about one node are otherwise the same.
 */
const NONCE = /\b[0-9a-f]{16}(?:-\d+)?\b/g;

type NodeEvent = Extract<SeqEvent, { type: 'node' }>;

/** States whose names alone would not be understood. */
const NODE_STATES: Partial<Record<NodeEvent['state'], string>> = {
  claimed: 'is part of the lease',
  unclaimed: 'is not part of the lease',
  unknown: 'is unreachable',
  refused: 'rejects requests',
  pristine: 'is empty',
  wiped: 'has lost its data',
  restarted: 'has restarted',
  admitting: 'is being re-admitted',
  bootstrap: 'is being initialized',
  foreign: 'belongs to another cluster',
  moved: 'has moved',
  member: 'has joined',
};

/** Their lines are debug. */
export const FOR_EVERY_BLOCK: ReadonlySet<SeqEvent['type']> = new Set(['proposed', 'committed', 'stored']);

export function lineOf(event: SeqEvent): LogLine {
  const { type, ...facts } = event;
  const fields = { event: type, ...facts };
  switch (event.type) {
    case 'started':
      return {
        level: 'info',
        message:
          `started as ${event.id} in cluster ${event.cluster}${event.lane ? ` lane ${event.lane}` : ''} at height ` +
          `${event.height}`,
        // The id stands on every line.
        fields: { event: type, cluster: event.cluster, lane: event.lane, height: event.height },
      };
    case 'role':
      return {
        level: 'info',
        message: `${event.from} → ${event.to}${event.epoch > 0 ? ` in epoch ${event.epoch}` : ''}: ${event.reason}`,
        fields,
      };
    case 'promotion-failed':
      return {
        level: 'info',
        message: `promotion failed: ${event.reason}`,
        fields,
        same: sameness(type, event.code, event.reason),
      };
    case 'leadership-ended':
      return {
        level: WANTED.test(event.code) ? 'info' : 'warn',
        message: `leadership ended in epoch ${event.epoch} after ${duration(event.heldMs, PRECISE)}: ${event.reason}`,
        fields,
      };
    case 'term-renewed':
      return { level: 'info', message: `term renewed, epoch ${event.from} → ${event.to}: ${event.reason}`, fields };
    case 'leader-changed':
      return { level: event.unplanned ? 'warn' : 'info', message: describeLeaderChange(event), fields };
    case 'orphan-replaced':
      return {
        level: 'warn',
        message:
          `replaced orphan block ${shortHash(event.orphan)} at height ${event.height} on node ${event.node}` +
          ` with block ${shortHash(event.hash)}; the orphan block was never committed`,
        fields,
      };
    case 'proposed':
      return { level: 'debug', message: `proposed block ${event.height} with ${event.items} items`, fields };
    case 'committed':
      return { level: 'debug', message: `committed block ${event.height}`, fields };
    case 'stored':
      return { level: 'debug', message: `stored block ${event.height}`, fields };
    case 'store':
      return {
        level: event.state === 'damaged' ? 'error' : 'info',
        message: `block ${event.height} in the store is ${event.state}: ${event.why}`,
        fields,
        same: sameness(type, String(event.height), event.state, event.why),
        topic: { subject: `block ${event.height}`, state: event.state },
      };
    case 'node':
      return {
        level: event.why === '' || event.routine ? 'info' : 'warn',
        message: describeNode(event),
        fields: { event: type, node: event.node, state: event.state, why: event.why },
        same: sameness(type, event.node, event.state, event.why.replace(NONCE, '')),
        topic: {
          subject: `node ${event.node}`,
          state: event.why === '' ? event.state : `${event.state} with a problem`,
        },
      };
    case 'backfill':
      return {
        level: 'info',
        message:
          `backfilled heights ${event.from} to ${event.to} on node ${event.node} (the newest height is ` +
          `${event.head})`,
        fields,
        same: sameness(type, event.node),
        topic: { subject: `node ${event.node}` },
      };
    case 'alarm':
      return {
        // The follower catches up by itself, and raises another alarm if that fails.
        level: event.code === 'RETENTION_LOST' || event.code === 'RETENTION_CLOSING' ? 'warn' : 'error',
        message: `ALARM ${event.code}${event.node ? ` on ${event.node}` : ''}: ${event.reason}`,
        fields,
        same: sameness(type, event.code, event.node ?? '', event.reason),
        ...(event.node !== undefined && { topic: { subject: `node ${event.node}` } }),
      };
    case 'copy-skipped':
      return { level: 'warn', message: event.why, fields, same: sameness(type, event.source) };
    case 'catch-up':
      return { level: 'info', message: `catching up: ${event.why}`, fields };
    case 'store-backfill':
      return { level: 'info', message: event.why, fields };
    case 'store-begun':
      return {
        level: event.cause ? 'warn' : 'info',
        message: `the store now starts at block ${event.height}: ${event.why}`,
        fields,
      };
    case 'window':
      return {
        level: event.to < event.from ? 'warn' : 'info',
        message:
          `retention on the nodes changed from ${event.from} to ${event.to} blocks ` +
          `(${event.of} configured): ${event.why}`,
        fields,
        same: sameness(type, event.to < event.from ? 'less' : 'more'),
        topic: { subject: type, state: event.to < event.from ? 'less' : 'more' },
      };
    case 'producer':
      return {
        level: event.state === 'failed' ? 'error' : event.state === 'unavailable' ? 'warn' : 'info',
        message:
          `producer ${event.state}${event.why ? `: ${event.why}` : ''}` +
          (event.replay ? `; to reproduce it: ${event.replay}` : ''),
        fields,
        same: sameness(type, event.state, event.why),
        topic: { subject: type, state: event.state },
      };
    case 'snapshot':
      return { level: 'info', message: `snapshot at height ${event.height} ${event.state}: ${event.why}`, fields };
    case 'request': {
      // `id` of a line is the sequencer.
      const { id: request, kind, by, outcome } = event;
      return {
        level: 'info',
        message: `${kind} request from ${by}: ${describeAnswer(readAnswer(outcome))}`,
        fields: { event: type, request, kind, by, outcome },
      };
    }
    case 'fatal-error':
      return { level: 'fatal', message: `fatal error: ${event.reason} (${event.code})`, fields };
    case 'stopped':
      return {
        level: WANTED.test(event.code) ? 'info' : 'fatal',
        message: `stopped: ${event.reason} (${event.code})`,
        fields,
      };
  }
}

function describeNode({ node, state, why, respondsAgain }: NodeEvent): string {
  // A node stays claimed while the leader retries a call that failed.
  if (state === 'claimed' && why !== '') return `a request to node ${node} failed: ${why}`;
  const stateText = NODE_STATES[state] ?? `is ${state}`;
  const isDenied = state === 'refused' && why.startsWith('NOAUTH');
  const hint = isDenied ? '; if the password has changed, reload or restart this sequencer' : '';
  return `node ${node} ${respondsAgain ? 'responds again and ' : ''}${stateText}${why && `: ${why}`}${hint}`;
}

function describeLeaderChange({ from, to, epoch, cause, reason, height, gapMs }: LeaderChange): string {
  const gap = gapMs === null ? '' : `, gap ${duration(gapMs, PRECISE)}`;
  const position = `at height ${height} (epoch ${epoch}${gap})`;
  if (cause === 'first') return `${to} is the first leader, ${position}`;
  if (from === '') return `${to} became leader ${position}; the previous leader is unknown`;
  const change = from === to ? `${to} became leader again` : `leader changed from ${from} to ${to}`;
  const subject = cause === 'lost' || cause === 'released' ? `${from} ` : '';
  return `${change} ${position}; cause: ${subject}${reason || 'unknown'}`;
}
