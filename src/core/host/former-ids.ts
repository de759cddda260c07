// Deletes the heartbeats that this store's sequencer has left in a lane under an earlier id, such as an old host name.
// The nodes would remember them for a day, and every report would miss a standby that does not exist.
import type { FormerId } from '../ports/former-id.js';
import { pause } from '../base/pause.js';
import { forgetCall } from '../fleet/processes.js';
import { BY_PROCESS } from '../format/heartbeat/process-lane.js';
import { bounded, type AskOptions } from '../nodes/ask-all.js';
import { recordTtl } from '../nodes/records/announced.js';
import type { NodePort } from '../ports/ports.js';
import { backoffMs } from '../protocol/backoff.js';
import type { NodeView } from '../protocol/types.js';

const RETRY = { firstMs: 500, mostMs: 60_000 };
const MAX_ATTEMPTS = 1440;

/** Retries until every node has forgotten the ids, for about a day. */
export async function forgetFormerIds(
  formerIds: readonly FormerId[],
  nodes: readonly NodePort[],
  options: AskOptions,
  signal: AbortSignal,
): Promise<void> {
  let pending = nodes.flatMap((node) => formerIds.map((former) => ({ node, former })));
  for (let attempt = 1; pending.length > 0 && attempt <= MAX_ATTEMPTS; attempt++) {
    await pause(options.clock, backoffMs(RETRY, attempt), signal);
    if (signal.aborted) return;
    const isDone = await Promise.all(pending.map(({ node, former }) => forgetOnNode(node, former, options)));
    pending = pending.filter((_, at) => !isDone[at]);
  }
}

async function forgetOnNode(node: NodePort, { id, untilMs }: FormerId, options: AskOptions): Promise<boolean> {
  const { clock, limitMs } = options;
  const sinceRenameMs = clock.wall() - untilMs;
  const reply = await bounded(node.call({ script: 'inspect', brief: true }, limitMs), limitMs, clock);
  // A restarted node may hold a dump, and a recovery needs to know who has run.
  if (reply.outcome !== 'accepted' || reply.value.admission === 'restarted') return false;
  const seen = lastHeartbeat(reply.value, id);
  // A later heartbeat is that of another sequencer, which has the original of a cloned disk or has taken the name.
  if (seen === undefined || seen.ageMs < sinceRenameMs) return true;
  if (!seen.hasExpired) return false;
  const replies = await Promise.all(
    [id, id + BY_PROCESS].map((name) => bounded(node.call(forgetCall(name), limitMs), limitMs, clock)),
  );
  return replies.every(({ outcome }) => outcome === 'accepted');
}

function lastHeartbeat(
  { sequencers, absent = [], timeMs }: NodeView,
  id: string,
): { ageMs: number; hasExpired: boolean } | undefined {
  const record = sequencers.find((one) => one.id === id);
  if (record !== undefined) return { ageMs: recordTtl(record) - record.pttlMs, hasExpired: false };
  const times = absent.flatMap((one) => (one.id === id ? one.seenAtMs : []));
  return times.length === 0 ? undefined : { ageMs: timeMs - Math.max(...times), hasExpired: true };
}
