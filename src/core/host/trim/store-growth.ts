// How large is the host's store, how fast does it grow, and where will `--keep` stop that? The answers go into the
// presence records, for `seq doctor` and the metrics (docs/DISK.md).
import type { ChainStore, Clock, SequencerStatus } from '../../ports/ports.js';
import { HOST_TIMES } from '../../timings/times.js';
import type { HostFacts } from '../../format/heartbeat/presence.js';
import { trimStepFraction, type Bound } from './trim-plan.js';

export interface GrowthOptions {
  bound: Bound | undefined;
  clock: Clock;
  facts: HostFacts;
  usedBytes(): number;
  lanes(): {
    store: ChainStore;
    sequencer: { status(): Pick<SequencerStatus, 'height' | 'seenHeight' | 'backfillTo'> };
  }[];
}

const DAY_MS = 86_400_000;
/** A store that is this far behind is catching up. Its growth says nothing about the chain's. */
const BEHIND_BLOCKS = 100;

/** Returns the function that stops it. */
export function watchGrowth(options: GrowthOptions): () => void {
  const { clock, facts, usedBytes } = options;
  let samples: { at: number; bytes: number }[] = [];
  let cancel = (): void => undefined;
  const measure = (): void => {
    const at = clock.now();
    const bytes = usedBytes();
    const lanes = options.lanes();
    const isBehind = lanes
      .map((lane) => lane.sequencer.status())
      .some((one) => one.seenHeight - one.height > BEHIND_BLOCKS || one.backfillTo !== undefined);
    samples = isBehind ? [] : [...samples.filter((one) => at - one.at <= HOST_TIMES.growth.overMs), { at, bytes }];
    const oldest = samples[0] ?? { at, bytes };
    const isKnown = at - oldest.at >= HOST_TIMES.growth.leastMs;
    const perMs = isKnown ? Math.max(0, bytes - oldest.bytes) / (at - oldest.at) : undefined;
    facts.storeBytes = bytes;
    facts.storeBytesPerDay = perMs === undefined ? undefined : Math.round(perMs * DAY_MS);
    facts.keep = options.bound?.text;
    facts.storeLimitBytes = projectedStoreBytes(
      options.bound,
      lanes.map(({ store }) => store),
      { bytes, grownBytes: bytes - oldest.bytes, perMs: perMs ?? 0 },
    );
    cancel = clock.after(HOST_TIMES.growth.everyMs, measure);
  };
  measure();
  return () => cancel();
}

interface Growth {
  bytes: number;
  /** Since the oldest sample. */
  grownBytes: number;
  perMs: number;
}

/** The size at which the store stops growing, if the lanes go on as in the last hour. Undefined: it is not known. */
export function projectedStoreBytes(
  bound: Bound | undefined,
  stores: readonly Pick<ChainStore, 'head' | 'first' | 'header'>[],
  { bytes, grownBytes, perMs }: Growth,
): number | undefined {
  if (bound === undefined || bound.unit === 'bytes') return bound?.amount;
  const spans = stores.map((store) => {
    const head = store.head();
    const first = store.first();
    if (bound.unit === 'blocks') return head.height - first + 1;
    return head.timestamp - (store.header(first)?.timestamp ?? head.timestamp);
  });
  const held = Math.max(0, ...spans);
  if (held === 0) return undefined;
  const scaled = bytes * Math.max(1, bound.amount / held);
  const steps = 2 * trimStepFraction(bound);
  const isTrimming = held >= bound.amount * (1 - steps);
  // While old blocks go, the store grows by what the new ones are larger, until all of them are new.
  if (bound.unit === 'ms') return Math.round(Math.max(scaled, (isTrimming ? bytes : 0) + perMs * bound.amount));
  return isTrimming && grownBytes > bytes * steps ? undefined : Math.round(scaled);
}
