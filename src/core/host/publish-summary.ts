// Keeps the summary of this process's settings on the nodes, and records in the timeline what its start has changed.
// The summary is written again at intervals, because a node may lose its data, and forgets a summary after a day.
import type { ClusterIdentity, NodePort } from '../ports/ports.js';
import { HOST_TIMES } from '../timings/times.js';
import { subjectFields, writeEventRecord } from '../format/node-records/event-record.js';
import type { HostFacts } from '../format/heartbeat/presence.js';
import { describeChanges, summaryCall, type PublishedSummary } from '../format/node-records/settings-summary.js';
import { maxLogRecords } from '../format/node-records/term-record.js';
import { askAll, type AskOptions } from '../nodes/ask-all.js';
import { pause } from '../base/pause.js';
import { backoffMs } from '../protocol/backoff.js';

interface PublishOptions extends AskOptions {
  /** Of the lane that `members` are open in. */
  identity: ClusterIdentity;
  members(): readonly NodePort[];
  facts: Pick<HostFacts, 'storeDeleted'>;
}

export async function publishSummary(
  summary: PublishedSummary,
  options: PublishOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, limitMs } = options;
  const { summaryRenewal } = HOST_TIMES;
  const startedAt = clock.now();
  let isRecorded = summary.changes.length === 0;
  let at: number | undefined;
  for (let misses = 0; !signal.aborted;) {
    const elapsedMs = clock.now() - startedAt;
    const call = summaryCall({ ...summary, storeDeleted: options.facts.storeDeleted || undefined });
    const replies = await askAll(options.members(), (node) => node.call(call, limitMs), options);
    const times = replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value.timeMs : []));
    if (!isRecorded && times.length > 0) {
      // The timeline is dated by the nodes' clocks. A repeated record must be the same text.
      at ??= Math.round(times.sort((a, b) => a - b)[times.length >> 1]! - elapsedMs);
      isRecorded = await recordRestart(summary, at, options);
    }
    misses = times.length === replies.length ? 0 : misses + 1;
    await pause(clock, misses === 0 ? summaryRenewal.mostMs : backoffMs(summaryRenewal, misses), signal);
  }
}

/** Lets `seq status` tell a planned stop from a crash or a pause. */
export async function publishStop(summary: PublishedSummary, options: PublishOptions): Promise<void> {
  const call = summaryCall({ ...summary, storeDeleted: options.facts.storeDeleted || undefined, hasStopped: true });
  await askAll(options.members(), (node) => node.call(call, options.limitMs), options);
}

/** One node is enough, because the sequencers merge the logs of all nodes. */
async function recordRestart(summary: PublishedSummary, at: number, options: PublishOptions): Promise<boolean> {
  const { cluster, lane } = options.identity;
  const record = writeEventRecord({
    cluster,
    at,
    by: summary.id,
    phase: 'restarted',
    code: '',
    ...subjectFields({ kind: 'sequencer', id: summary.id }),
    severity: 'OK',
    message: describeChanges(summary),
  });
  const call = { script: 'term_log', log: 'events', add: [record], maxRecords: maxLogRecords(lane), read: 0 } as const;
  const replies = await askAll(options.members(), (node) => node.call(call, options.limitMs), options);
  return replies.some(({ outcome }) => outcome === 'accepted');
}
