// The orderly end of a sequencer (docs/PROTOCOL.md section 6): it steps down, lets the disk catch up, writes its last
// presence record, and passes waiting submissions on to its successor. It closes nothing that it was given.
import type { StopCode } from '../ports/events.js';
import { pause } from '../base/pause.js';
import { probe } from '../nodes/probe.js';
import { stepdownCode } from '../protocol/term-codes.js';
import { TIMES } from '../timings/times.js';
import type { SequencerOptions } from './options.js';
import type { Parts } from './parts.js';

/** Followers of a busy leader let blocks gather. They are to take those while it still commits, not in the gap. */
export async function giveNotice({ store, clock, timing }: SequencerOptions, parts: Parts): Promise<void> {
  const committedMs = parts.commits.times.at(store.head().height)?.committedMs ?? -Infinity;
  if (parts.role.current !== 'leader' || clock.wall() - committedMs > TIMES.gatherMs) return;
  for (const node of parts.membership.nodes) node.hintLeaving?.(timing.nodeTimeoutMs);
  await pause(clock, TIMES.noticeMs);
}

export async function stop(options: SequencerOptions, parts: Parts, code: StopCode, reason: string): Promise<void> {
  const { inbox, clock, emit } = options;
  const { role, election, commits } = parts;
  // This comes first: the successor waits only for the release.
  parts.leadership.driver?.stepdown(stepdownCode(code, 'BUG'), reason);
  election.stop();
  role.become('stopping', reason);
  inbox.stop(reason);
  parts.addresses.stop();
  parts.child.stop();
  parts.terms.stop();
  parts.scrub.save();
  const led = election.held !== null;
  await election.held;
  const over = new AbortController();
  const successorSeen = led ? seeSuccessor(options, parts, over.signal) : undefined;
  await commits.drained();
  parts.requests.stop();
  // The last record must not delay the successor's first block.
  if (led) await pause(clock, TIMES.takeoverMs);
  await parts.presences.stop(parts.failure.announced);
  // Only submissions that wait here delay the stop.
  if (role.awaited) await successorSeen;
  over.abort();
  parts.eligibility.stopped();
  role.tellWaiters();
  commits.feed.wake();
  emit({ type: 'stopped', code, reason });
}

/** Probes until it sees the next leader. */
async function seeSuccessor(options: SequencerOptions, parts: Parts, over: AbortSignal): Promise<void> {
  const { id, nodes, clock, timing, schedule } = options;
  const { membership, clusterState, review } = parts;
  const until = clock.now() + schedule.times.successorLimitMs;
  // Nobody can have taken over sooner, and a probe would delay the successor.
  await pause(clock, 2 * TIMES.retryMs);
  while (!over.aborted && clock.now() < until) {
    const seen = await probe(nodes, membership.quorum, timing.nodeTimeoutMs, clock, membership.asks);
    if (over.aborted) return;
    review.learn(seen);
    if (clusterState.leader && clusterState.leader.id !== id) return;
    await pause(clock, TIMES.retryMs);
  }
}
