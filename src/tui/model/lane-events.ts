// What changed between two probes, as sentences that an operator would write down: leadership, fencing, admissions,
// nodes that went and came back, blocks that do not fit the chain, holds. Pure. The events are in the model and not on
// a connection, so that they survive every reconnect.
import { describeNodeProblem } from '../../core/format/heartbeat/node-problems.js';
import { activeLeader, connectionProblem } from '../../core/inspect/view/nodes/leader-view.js';
import { pendingText } from '../../core/inspect/view/nodes/pending-text.js';
import { serverOf } from '../../core/protocol/types.js';
import type { ClusterView, Finding, NodeRow } from '../../core/inspect/view/cluster-view.js';
import { age } from '../text.js';
import { outageText } from './progress.js';

type EventLevel = 'ok' | 'info' | 'warn' | 'crit';
type EventKind = 'verdict' | 'leader' | 'fence' | 'node' | 'admission' | 'chain' | 'sequencer' | 'hold' | 'membership';

export interface WatchEvent {
  /** Counts from 1; the newest event has the highest number. */
  seq: number;
  at: number;
  wall: number;
  level: EventLevel;
  kind: EventKind;
  /** The node, sequencer or height of the event; '' for the cluster. */
  subject: string;
  /** Another sequencer that it concerns: the former leader, or the one that is fenced. */
  also?: string | undefined;
  text: string;
  /** The findings whose start or end says the same. */
  codes?: readonly Finding['code'][];
  /** How often in a row. */
  count: number;
  /** The state of the cluster at that moment. */
  facts: string[];
}

export type Change = Pick<WatchEvent, 'level' | 'kind' | 'subject' | 'also' | 'text' | 'codes'>;
export const EVENT_LIMIT = 1000;
const MERGE_MS = 60_000;
const DIVERGENCES: Finding['code'][] = ['NODE_ORPHAN', 'DIVERGED'];

/** `downSince`: when each node last gave a good answer, for "back after". `stoppedMs`: as in `Progress`. */
export function changes(
  before: ClusterView | null,
  after: ClusterView,
  now: number,
  downSince: ReadonlyMap<string, number | undefined>,
  stoppedMs = 0,
): Change[] {
  if (before === null) return [{ level: 'info', kind: 'verdict', subject: '', text: 'watch started' }];
  return [
    ...leadership(before, after, stoppedMs),
    ...after.nodes.flatMap((node) => {
      const old = before.nodes.find((one) => one.id === node.id);
      return old === undefined ? [] : nodeChanges(old, node, now, downSince.get(node.id));
    }),
    ...leaderConnections(before, after),
    ...fencing(before, after),
    ...chain(before, after),
    ...sequencers(before, after),
    ...holds(before, after),
    ...verdict(before, after),
  ];
}

export function levelOf(verdict: ClusterView['verdict']): EventLevel {
  return verdict === 'OK' ? 'ok' : verdict === 'CRIT' ? 'crit' : 'warn';
}

function leadership(before: ClusterView, after: ClusterView, stoppedMs: number): Change[] {
  const was = before.leader;
  const is = after.leader;
  if (was?.owner === is?.owner) return [];
  if (is === null) {
    return [
      after.leaderKnown
        ? {
            level: 'crit',
            kind: 'leader',
            subject: was?.id ?? '',
            text: `${was?.id} is no longer the leader (epoch ${was?.epoch}); there is no leader`,
            codes: ['NO_LEADER'],
          }
        : {
            level: 'warn',
            kind: 'leader',
            subject: was?.id ?? '',
            text: `it is unknown whether ${was?.id} is still the leader`,
            codes: ['LEADER_UNKNOWN'],
          },
    ];
  }
  const gap = outageText(stoppedMs);
  if (was !== null && was.id === is.id)
    return [
      {
        level: 'info',
        kind: 'leader',
        subject: is.id,
        text: `${is.id} renewed its term from epoch ${was.epoch} to ${is.epoch}${gap}`,
      },
    ];
  return [
    {
      level: 'ok',
      kind: 'leader',
      subject: is.id,
      also: was?.id,
      text: `${is.id} ${was === null ? 'leads' : `took over from ${was.id}`} in epoch ${is.epoch}${gap}`,
    },
  ];
}

const answers = (node: NodeRow): boolean => node.state !== 'DOWN' && node.state !== 'REFUSED';

function nodeChanges(old: NodeRow, node: NodeRow, now: number, downSince: number | undefined): Change[] {
  const found: Change[] = [];
  const say = (level: EventLevel, kind: EventKind, text: string, ...codes: Finding['code'][]) =>
    found.push({ level, kind, subject: node.id, text: `${node.id} ${text}`, codes });
  if (answers(old) && !answers(node)) {
    say(
      'warn',
      'node',
      `${node.state === 'DOWN' ? 'is unreachable' : 'rejects requests'} (${node.note})`,
      'NODE_DOWN',
      'NODE_REFUSED',
    );
    return found;
  }
  if (!answers(old) && answers(node))
    say(
      'ok',
      'node',
      `is back${downSince === undefined ? '' : ` after ${age(now - downSince)}`}`,
      'NODE_DOWN',
      'NODE_REFUSED',
    );
  if (old.runId !== '' && node.runId !== '' && serverOf(old.runId) !== serverOf(node.runId))
    say('warn', 'node', 'has restarted');
  if (node.admission !== null && old.admission !== null && node.admission !== old.admission) {
    if (node.admitted) say('ok', 'admission', 'is admitted', 'NODE_NOT_ADMITTED');
    else if (node.state !== 'FOREIGN') say('warn', 'admission', `is not admitted; ${node.note}`, 'NODE_NOT_ADMITTED');
  } else if (answers(node) && !answers(old) && !node.admitted && node.state !== 'FOREIGN') {
    say('warn', 'admission', `is not admitted; ${node.note}`, 'NODE_NOT_ADMITTED');
  }
  if (old.state !== 'FOREIGN' && node.state === 'FOREIGN')
    say('crit', 'admission', `is not this cluster's node; ${node.note}`, 'NODE_FOREIGN');
  const wasBehind = (old.lag ?? 0) > 0;
  const isBehind = (node.lag ?? 0) > 0;
  if (isBehind && !wasBehind)
    say(
      'warn',
      'chain',
      `is ${node.lag} ${node.lag === 1 ? 'block' : 'blocks'} behind`,
      'NODE_LAGGING',
      ...DIVERGENCES,
    );
  if (wasBehind && !isBehind && node.lag !== null) say('ok', 'chain', 'has caught up', 'NODE_LAGGING', ...DIVERGENCES);
  return found;
}

/** Only for nodes that respond to this command. The others have their own event. */
function leaderConnections(before: ClusterView, after: ClusterView): Change[] {
  const { leader } = after;
  if (leader === null || activeLeader(after) === undefined) return [];
  return after.nodes.filter(answers).flatMap((node): Change[] => {
    const old = before.nodes.find((one) => one.id === node.id && answers(one));
    const was = before.leader?.id === leader.id && old ? connectionProblem(before, old) : undefined;
    const is = connectionProblem(after, node);
    if (was?.kind === is?.kind) return [];
    const text = is ? describeNodeProblem(leader.id, is) : `${leader.id} can write to ${node.id} again`;
    return [{ level: is ? 'warn' : 'ok', kind: 'node', subject: node.id, also: leader.id, text }];
  });
}

function fencing(before: ClusterView, after: ClusterView): Change[] {
  const fenced = (view: ClusterView, id: string): boolean => {
    const node = view.nodes.find((one) => one.id === id);
    return view.leader !== null && node?.admitted === true && node.epoch !== null && node.epoch > view.leader.epoch;
  };
  return after.nodes.flatMap((node): Change[] => {
    if (!fenced(after, node.id) || fenced(before, node.id)) return [];
    return [
      {
        level: 'warn',
        kind: 'fence',
        subject: node.id,
        also: after.leader?.id,
        text: `${node.id} fences ${after.leader?.id} (epoch ${node.epoch} is above ${after.leader?.epoch})`,
      },
    ];
  });
}

export function divergenceFindings({ findings }: ClusterView): ClusterView['findings'] {
  return findings.filter(({ code }) => DIVERGENCES.includes(code));
}

function chain(before: ClusterView, after: ClusterView): Change[] {
  const found: Change[] = [];
  for (const conflict of after.conflicts) {
    if (!before.conflicts.some((one) => one.height === conflict.height))
      found.push({
        level: 'crit',
        kind: 'chain',
        subject: String(conflict.height),
        text: `CONFLICT at height ${conflict.height}: ${conflict.why}`,
        codes: ['CONFLICT'],
      });
  }
  const { pending } = after;
  if (pending !== null && before.pending?.hash !== pending.hash) {
    found.push({
      level: 'warn',
      kind: 'chain',
      subject: String(pending.height),
      text: pendingText(pending, after),
      codes: ['PENDING_BLOCK'],
    });
  }
  if (before.pending !== null && pending === null) {
    const made = after.committed !== null && after.committed.height >= before.pending.height;
    const disputed = after.conflicts.some((one) => one.height === before.pending?.height);
    if (!disputed)
      found.push({
        level: made ? 'ok' : 'info',
        kind: 'chain',
        subject: String(before.pending.height),
        text: made
          ? `height ${before.pending.height} is now committed`
          : `block ${before.pending.height} is no longer on any reachable, admitted node`,
      });
  }
  const were = divergenceFindings(before).flatMap(({ nodes }) => nodes);
  const are = divergenceFindings(after).flatMap(({ nodes }) => nodes);
  for (const {
    nodes: [id = ''],
    reason,
  } of divergenceFindings(after))
    if (!were.includes(id)) found.push({ level: 'warn', kind: 'chain', subject: id, text: reason, codes: DIVERGENCES });
  const answering = new Set(after.nodes.filter((node) => node.admitted).map((node) => node.id));
  for (const id of were)
    if (!are.includes(id) && answering.has(id) && after.conflicts.length === 0)
      found.push({ level: 'ok', kind: 'chain', subject: id, text: `${id} no longer diverges`, codes: DIVERGENCES });
  // While a node is silent less can be proven. That does not mean that something was lost.
  if (
    before.committed !== null &&
    after.committed !== null &&
    after.committed.height < before.committed.height &&
    after.answered === after.configured &&
    before.answered === before.configured
  ) {
    found.push({
      level: 'crit',
      kind: 'chain',
      subject: String(after.committed.height),
      text: `the committed height fell from ${before.committed.height} to ${after.committed.height}`,
    });
  }
  return found;
}

function sequencers(before: ClusterView, after: ClusterView): Change[] {
  // Presence is read from the nodes. Without a quorum of answers, missing presence says nothing about sequencers.
  if (after.answered < after.quorum || before.answered < before.quorum) return [];
  const found: Change[] = [];
  for (const one of after.sequencers) {
    const old = before.sequencers.find((other) => other.id === one.id);
    if (old === undefined)
      found.push({ level: 'ok', kind: 'sequencer', subject: one.id, text: `${one.id} is running (${one.role})` });
    else if (old.pid !== one.pid)
      found.push({
        level: 'info',
        kind: 'sequencer',
        subject: one.id,
        text: `${one.id} has restarted (pid ${one.pid})`,
      });
    else if (old.ready && !one.ready && one.why !== '')
      found.push({
        level: 'warn',
        kind: 'sequencer',
        subject: one.id,
        text: `${one.id} is not ready to lead; ${one.why}`,
      });
  }
  for (const { id } of before.sequencers) {
    if (after.sequencers.some((one) => one.id === id)) continue;
    const failure = after.absent.find((one) => one.id === id)?.lastWord;
    found.push({ level: 'warn', kind: 'sequencer', subject: id, text: `${id} is gone (${failure ?? 'no heartbeat'})` });
  }
  return found;
}

function holds(before: ClusterView, after: ClusterView): Change[] {
  if (after.answered < after.quorum) return [];
  if (before.hold === null && after.hold !== null)
    return [
      {
        level: 'warn',
        kind: 'hold',
        subject: '',
        text: `${after.hold.by} has paused failover (${after.hold.reason})`,
        codes: ['HELD'],
      },
    ];
  if (before.hold !== null && after.hold === null)
    return [
      { level: 'info', kind: 'hold', subject: '', text: 'the failover pause (seq hold) has ended', codes: ['HELD'] },
    ];
  return [];
}

function verdict(before: ClusterView, after: ClusterView): Change[] {
  if (before.verdict === after.verdict) return [];
  const level = levelOf(after.verdict);
  return [
    { level, kind: 'verdict', subject: '', text: `verdict ${after.verdict} (was ${before.verdict}): ${after.reason}` },
  ];
}

/** This event is created only once it is known: a leader that was killed did not step down. */
export function steppedDown({ id, epoch }: { id: string; epoch: number }): Change {
  return {
    level: 'info',
    kind: 'leader',
    subject: id,
    text: `${id} stepped down${epoch === 0 ? '' : ` from epoch ${epoch}`} and is now a follower`,
  };
}

/** Newest first, bounded. The same change within a minute raises the count instead of filling the list. */
export function addEvents(
  events: readonly WatchEvent[],
  found: readonly Change[],
  now: { at: number; wall: number },
  facts: string[],
): readonly WatchEvent[] {
  let out = events;
  for (const change of found) {
    const earlier = out
      .slice(0, 12)
      .find((one) => one.kind === change.kind && one.text === change.text && now.at - one.at < MERGE_MS);
    const event: WatchEvent = {
      ...change,
      ...now,
      seq: (out[0]?.seq ?? 0) + 1,
      count: (earlier?.count ?? 0) + 1,
      facts,
    };
    out = [event, ...(earlier === undefined ? out : out.filter((one) => one !== earlier))].slice(0, EVENT_LIMIT);
  }
  return out;
}
