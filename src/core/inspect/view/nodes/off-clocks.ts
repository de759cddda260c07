// Finds the clocks that differ from the median of the nodes' clocks. A node's time comes from the latest probe, and a
// sequencer's offset from its presence record (docs/PROTOCOL.md section 6). Pure.
import { factOf } from '../../../format/heartbeat/presence.js';
import { medianClock, readingOf, wrongBy } from '../../../nodes/node-clocks.js';
import type { NodeProbe } from '../../../nodes/node-probe.js';

/** The clock of a node, or of a sequencer. */
export type OffClock = { aheadMs: number } & (
  { node: string; sequencer?: undefined } | { node?: undefined; sequencer: string }
);

export function offClocks(probes: readonly NodeProbe[], quorum: number): OffClock[] {
  const views = probes.flatMap((probe) =>
    probe.reply.outcome === 'accepted' ? [{ probe, view: probe.reply.value }] : [],
  );
  const readings = views.flatMap(({ probe: { id, rttMs, askedAt }, view }) =>
    rttMs === null || askedAt === undefined
      ? []
      : [{ node: id, reading: readingOf(view.timeMs, askedAt, askedAt + rttMs) }],
  );
  const median = medianClock(
    readings.map(({ reading }) => reading),
    quorum,
  );
  const nodes = readings.flatMap(({ node, reading }): OffClock[] => {
    const aheadMs = median === null ? null : wrongBy(reading, median);
    return aheadMs === null ? [] : [{ node, aheadMs }];
  });
  const said = new Map<string, number>();
  for (const { view } of views)
    for (const record of view.sequencers) {
      const aheadMs = factOf(record, 'clockOffMs');
      if (aheadMs !== undefined) said.set(record.id, aheadMs);
    }
  return [...nodes, ...[...said].map(([sequencer, aheadMs]): OffClock => ({ sequencer, aheadMs }))];
}
