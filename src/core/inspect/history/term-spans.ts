// Reads the blocks that the list of a lane's terms needs from the nodes (docs/PROTOCOL.md section 9).
import { groupBy } from '../../base/group-by.js';
import { producerEpochBound, recordedTerms } from '../../format/node-records/recorded-terms.js';
import type { TermRecord } from '../../format/node-records/term-record.js';
import type { Height } from '../../protocol/types.js';
import { heldRange, readChunks, type ChunkOptions } from '../stream/chunks.js';
import { rowsOf } from '../stream/matrix.js';
import type { InspectedLane } from '../survey/survey.js';
import { highestHole, TermTimeline, type Span } from './term-timeline.js';
import { epochOfBlock, TermOwners } from './terms.js';

type HeightRange = Pick<ChunkOptions, 'from' | 'to'>;

interface SpanOptions extends Pick<ChunkOptions, 'expectedCluster' | 'limitMs' | 'clock' | 'signal'> {
  /** Reads no blocks, and so leaves out the terms that have no record. */
  recordsOnly?: boolean;
  progress: (done: number, total: number) => void;
}

/**
 * Returns the spans in ascending order. The newest block usually proves that the records cover every height on the
 * nodes. Only otherwise are the whole streams read, which may have hundreds of megabytes.
 */
export async function readSpans(
  lane: InspectedLane,
  records: readonly TermRecord[],
  options: SpanOptions,
): Promise<Span[]> {
  const range = options.recordsOnly ? null : heldRange(lane.probes);
  const head = lane.view.committed?.height ?? 0;
  if (range !== null && head > range.from) {
    const spans = await inferSpans(
      lane,
      records,
      { from: head, to: range.to },
      { ...options, progress: () => undefined },
    );
    if (areRecorded(spans, range.from, head)) return spans;
  }
  return inferSpans(lane, records, range, options);
}

function areRecorded(all: readonly Span[], from: Height, to: Height): boolean {
  const spans = all.filter(({ heightTo }) => heightTo >= from);
  if (spans.length === 0 || spans.some(({ record }) => record === undefined)) return false;
  return spans[0]!.heightFrom <= from && highestHole(spans) <= 0 && spans.at(-1)!.heightTo >= to;
}

async function inferSpans(
  { nodes, view, probes }: InspectedLane,
  records: readonly TermRecord[],
  range: HeightRange | null,
  options: SpanOptions,
): Promise<Span[]> {
  const highest = heldRange(probes)?.to ?? Infinity;
  const timeline = new TermTimeline(recordedTerms(records), view.cluster, highest, producerEpochBound(records));
  const owners = new TermOwners(probes, view.configured);
  if (range !== null) {
    for await (const chunk of readChunks({ ...options, nodes, probes, ...range, newestFirst: false })) {
      owners.take(chunk.entries);
      const byHash = groupBy([...chunk.entries.values()].flat(), ({ hash }) => hash);
      for (const { class: kind, height, hash, timestamp } of rowsOf(chunk, nodes, view.configured))
        if (kind === 'committed' && timestamp !== null)
          timeline.add({ height, timestamp, ...epochOfBlock(byHash.get(hash ?? '') ?? [], view.quorum) });
      options.progress(chunk.to - range.from + 1, range.to - range.from + 1);
    }
    options.signal?.throwIfAborted();
  }
  return timeline.spans((epoch) => owners.leader(epoch));
}
