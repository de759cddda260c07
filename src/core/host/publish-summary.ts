// Keeps the summary of this process's settings on the nodes. It is written again at intervals, because a node may lose
// its data, and because the nodes forget a summary a day after its last renewal.
import type { NodePort } from '../base/ports.js';
import { HOST_TIMES } from '../base/times.js';
import { summaryCall, type PublishedSummary } from '../format/settings-summary.js';
import { askAll, type AskOptions } from '../nodes/ask-all.js';
import { pause } from '../nodes/pause.js';
import { backoffMs } from '../protocol/backoff.js';

export async function publishSummary(
  summary: PublishedSummary,
  options: AskOptions & { members(): readonly NodePort[] },
  signal: AbortSignal,
): Promise<void> {
  const call = summaryCall(summary);
  for (let misses = 0; !signal.aborted;) {
    const replies = await askAll(options.members(), (node) => node.call(call, options.limitMs), options);
    misses = replies.every(({ outcome }) => outcome === 'accepted') ? 0 : misses + 1;
    const { summaryRenewal } = HOST_TIMES;
    await pause(options.clock, misses === 0 ? summaryRenewal.mostMs : backoffMs(summaryRenewal, misses), signal);
  }
}
