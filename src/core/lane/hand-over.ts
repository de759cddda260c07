// One hand-over that a process makes by itself (docs/PROTOCOL.md): checks that the successor could lead, steps down in
// its favour, and watches until a quorum shows its lock and its first block.
import { factOf } from '../format/heartbeat/presence.js';
import { pause } from '../base/pause.js';
import { admittedViews, askMembers, type Members } from '../nodes/probe.js';
import type { TermState } from '../protocol/term-state.js';
import { sequencerOf, type Epoch, type NodeView, type Presence } from '../protocol/types.js';
import type { HandOver } from '../ports/schedule.js';
import { TIMES } from '../timings/times.js';
import type { ClusterState } from './follow/cluster-state.js';
import type { Leadership } from './lead/leadership.js';
import type { SequencerOptions } from './options.js';
import type { Role } from './role.js';

export interface HandOverParts {
  clusterState: ClusterState;
  leadership: Leadership;
  membership: Members['membership'];
  role: Role;
}

export interface HandOverOrder {
  /** The first of these that could lead gets the lane. A function chooses them from the lane's heartbeats. */
  candidates: readonly string[] | ((heartbeats: readonly Presence[]) => readonly string[]);
  reason: string;
  /** True: not while a node is being admitted or the members change, and not to a busy child or a cordoned host. */
  patient: boolean;
  /** Whether a candidate that is still backfilling may get the lane, if none is ready. */
  acceptsBackfill?: boolean | undefined;
}

export async function handOver(
  { nodes, clock, timing, schedule: { times } }: SequencerOptions,
  { leadership, membership, clusterState, role }: HandOverParts,
  { candidates, reason, patient, acceptsBackfill }: HandOverOrder,
): Promise<HandOver> {
  const members = { nodes, clock, membership, nodeTimeoutMs: timing.nodeTimeoutMs };
  const views = admittedViews(await askMembers({ script: 'inspect', brief: true }, members, times.graceMs));
  const { driver } = leadership;
  if (driver?.state.phase !== 'leading' || driver.state.stopping)
    return kept("this sequencer is not the lane's leader at the moment");
  if (patient && (driver.state.change || driver.state.nodes.some(({ admission }) => admission)))
    return kept('a membership change or re-admission is in progress');
  if (views.some(({ hold }) => hold))
    return kept('failover is paused in the lane (seq hold), so no sequencer can take over');
  const heartbeats = views.flatMap((view) => view.sequencers);
  const ids = typeof candidates === 'function' ? candidates(heartbeats) : candidates;
  const idsWith = (fact: Ability): string[] =>
    ids.filter((id) => views.filter((view) => showsAble(view, id, fact)).length >= membership.quorum);
  const complete = idsWith('ready');
  const able = complete.length === 0 && acceptsBackfill ? idsWith('canTakeOver') : complete;
  const uncordoned = able.filter((id) => !heartbeats.some((one) => one.id === id && factOf(one, 'cordoned')));
  const ready = patient || uncordoned.length > 0 ? uncordoned : able;
  const to = ready.find((id) => !views.some((view) => showsBusy(view, id))) ?? (patient ? undefined : ready[0]);
  if (to === undefined) return kept(`${ids.join(', ') || 'another process'} is not ready to lead the lane`);
  leadership.handOver(driver, to, `handed to ${to}: ${reason}`, times.handOverMs);
  const next = await nextWriter(members, driver.state, role.stopping);
  if (next?.id !== to) return { outcome: 'unconfirmed', to };
  const { url } = heartbeats.find(({ id }) => id === to)!;
  if (role.current === 'follower' && clusterState.succeededBy({ ...next, url })) role.tellWaiters();
  return { outcome: 'moved', to };
}

function kept(why: string): HandOver {
  return { outcome: 'kept', why };
}

type Ability = 'ready' | 'canTakeOver';

function showsAble({ sequencers }: NodeView, id: string, fact: Ability): boolean {
  return sequencers.some(
    (one) => one.id === id && one.role === 'follower' && factOf(one, fact) && !factOf(one, 'draining'),
  );
}

function showsBusy({ sequencers }: NodeView, id: string): boolean {
  return sequencers.some((one) => one.id === id && factOf(one, 'child')?.busy === true);
}

/** Who is seen to commit above the old term's head within a lease. Every term begins with a block. */
async function nextWriter(
  members: Members,
  old: TermState,
  stopping: AbortSignal,
): Promise<{ id: string; epoch: Epoch } | null> {
  const { clock, membership } = members;
  const { ttlMs } = old.settings;
  const startedAt = clock.now();
  // Reads before the successor's first block would only slow it down.
  for (let pauseMs: number = TIMES.takeoverMs; clock.now() - startedAt < ttlMs; pauseMs = TIMES.turnMs) {
    await pause(clock, Math.max(pauseMs, (clock.now() - startedAt) / 4));
    if (stopping.aborted) break;
    const { replies } = await askMembers({ script: 'read_lease' }, members);
    const writers = replies.flatMap((reply) =>
      reply?.outcome === 'accepted' && reply.value.lock && reply.value.head > old.committed.height
        ? [{ owner: reply.value.lock.owner, epoch: parseInt(reply.value.state, 10) }]
        : [],
    );
    const next = writers.find(({ owner }) => writers.filter((one) => one.owner === owner).length >= membership.quorum);
    if (next !== undefined && next.owner !== old.settings.owner)
      return { id: sequencerOf(next.owner), epoch: next.epoch };
  }
  return null;
}
