// For a reader that takes the lanes of a backup one after another. Every round has parts of many lanes, so reading the
// rounds for each lane would cost lanes × rounds. One survey and one pass over the rounds serve a batch of lanes.
import type { Clock } from '../../ports/ports.js';
import { requireCatalog, type Catalog } from '../catalog/catalog.js';
import { withFoundNotes } from '../catalog/lost-notes.js';
import type { RoundParts, RoundReader } from '../layout/round-log.js';
import type { RoundPart } from '../layout/rounds.js';
import type { BackupTarget } from '../target.js';

const MAX_BATCH_BYTES = 64 * 1024 ** 2;
const PART_OVERHEAD_BYTES = 512;
/** A prune may give up blocks that an old survey names. A batch that was slow to load is used for longer. */
const BATCH_LIFETIME = { minMs: 30_000, timesLoad: 10 };

export interface LaneSurvey {
  /** It covers only this lane. */
  catalog: Catalog;
  rounds: RoundReader | undefined;
}

export interface LaneByLaneOptions {
  /** The lanes that will be opened, which happens in the order of their names. */
  isSelected(lane: string): boolean;
  clock: Pick<Clock, 'now'>;
  signal?: AbortSignal | undefined;
  maxBatchBytes?: number;
}

interface Batch {
  catalog: Catalog;
  /** By lane. */
  parts: Map<string, RoundParts[]>;
  expiresAtMs: number;
}

/** Throws as `requireCatalog`. */
export async function surveyLane(target: BackupTarget, lane: string): Promise<LaneSurvey> {
  const catalog = await withFoundNotes(await requireCatalog(target, { lane }));
  return { catalog, rounds: catalog.log };
}

export class LaneByLane {
  private batch: Batch | undefined;

  constructor(
    private readonly target: BackupTarget,
    private readonly options: LaneByLaneOptions,
  ) {}

  /** As `surveyLane`. */
  async survey(lane: string): Promise<LaneSurvey> {
    if (!this.batch?.parts.has(lane) || this.options.clock.now() > this.batch.expiresAtMs) {
      this.batch = undefined;
      this.batch = await this.load(lane);
    }
    const { catalog, parts } = this.batch;
    const chains = catalog.chains.filter((chain) => chain.lane === lane);
    // Only a survey of the lane itself tells why it is absent, or which cluster's rounds it is in.
    if (chains.length === 0 || catalog.clusters.length > 1) return surveyLane(this.target, lane);
    const kept = parts.get(lane);
    const rounds = kept && catalog.log ? { seek: () => Promise.resolve(undefined), readFrom: () => kept } : catalog.log;
    return { catalog: { ...catalog, lane, chains }, rounds };
  }

  /** Keeps the parts of `first` and of as many later lanes as fit. */
  private async load(first: string): Promise<Batch> {
    const { isSelected, clock, signal, maxBatchBytes = MAX_BATCH_BYTES } = this.options;
    const startedAtMs = clock.now();
    const catalog = await withFoundNotes(await requireCatalog(this.target));
    const laneOf = new Map(catalog.chains.map(({ folder, lane }) => [folder, lane]));
    const lanes = [first, ...[...new Set(laneOf.values())].filter((lane) => lane > first && isSelected(lane)).sort()];
    const parts = new Map(lanes.map((lane): [string, RoundParts[]] => [lane, []]));
    let bytes = 0;
    for await (const { file, round } of catalog.log?.readFrom() ?? []) {
      signal?.throwIfAborted();
      if (typeof round === 'string') for (const kept of parts.values()) kept.push({ file, round });
      else
        for (const part of round.parts) {
          const lane = laneOf.get(part.folder);
          const kept = lane === undefined ? undefined : parts.get(lane);
          if (kept === undefined) continue;
          // A copy, so that the file of a whole round is not kept for one part.
          kept.push({ file, round: { parts: [{ ...part, plain: Buffer.from(part.plain) }] } });
          bytes += weightOf(part);
        }
      while (bytes > maxBatchBytes) {
        const last = lanes.pop()!;
        for (const { round: dropped } of parts.get(last)!)
          if (typeof dropped !== 'string') bytes -= weightOf(dropped.parts[0]!);
        parts.delete(last);
      }
      if (lanes.length === 0) break;
    }
    const nowMs = clock.now();
    const lifetimeMs = Math.max(BATCH_LIFETIME.minMs, BATCH_LIFETIME.timesLoad * (nowMs - startedAtMs));
    return { catalog, parts, expiresAtMs: nowMs + lifetimeMs };
  }
}

function weightOf({ plain }: RoundPart): number {
  return plain.length + PART_OVERHEAD_BYTES;
}
