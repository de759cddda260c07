// What one seed draws: the kind of child, its lanes with their load times, slow items, an outage, and at most one fault.
import { Prng } from '../random.js';

/**
 * `serial` reads one line at a time. `background` does too, but writes snapshots beside its other work. `concurrent`
 * serves each lane by itself, and `blocking` does too, but loads a snapshot on its only thread.
 */
type Style = 'serial' | 'background' | 'concurrent' | 'blocking';

interface Fault {
  /** `hang` stops the whole child, and `lane hang` one lane of a concurrent child. `kill` comes once, from outside. */
  how: 'hang' | 'lane hang' | 'crash' | 'failed' | 'kill';
  /** A fault at a block or an `open` recurs at every attempt. The others happen once. */
  at: 'open' | 'committed' | 'query' | 'snapshot' | 'digest' | 'produce';
  lane: string;
  height: number;
}

export interface Plan {
  seed: number;
  style: Style;
  /** A serial child serves the other lanes in the middle of each snapshot, as the Node.js kit does. */
  pauses: boolean;
  produces: boolean;
  /** The share of requests that take up to 95 % of their timeout. */
  slowShare: number;
  lanes: { name: string; snapshotBytes: number; loadMs: number; backlog: number; opensAtMs: number }[];
  fault: Fault | undefined;
  /** The time for each item, and the items of one block in five. A large block can take more than 10 s. */
  itemMs: number;
  burstItems: number;
  /** Meanwhile, the child reports that it is unavailable. */
  outage: { fromMs: number; toMs: number } | undefined;
}

export function drawPlan(seed: number): Plan {
  const prng = new Prng(seed, 'plan');
  const style = prng.pick<Style>(['serial', 'serial', 'background', 'concurrent', 'blocking']);
  const produces = prng.chance(0.25);
  const slowest = prng.pick([0.001, 0.05, 0.95]);
  const lanes = Array.from({ length: prng.pick([2, 3, 8, 24]) }, (_, at) => {
    const snapshotBytes = prng.pick([1000, 300_000, 3_000_000, 30_000_000]);
    const loadMs = prng.between(0, slowest) * (10_000 + snapshotBytes / 1000);
    const opensAtMs = prng.chance(0.2) ? prng.between(0, 60_000) : 0;
    return { name: `l${at}`, snapshotBytes, loadMs, backlog: prng.pick([0, 3, 80]), opensAtMs };
  });
  const servesLanesAlone = style === 'concurrent' || style === 'blocking';
  const { name: lane, backlog } = prng.pick(lanes);
  const fault: Fault = {
    how: prng.pick(['hang', servesLanesAlone ? 'lane hang' : 'hang', 'crash', 'failed', 'kill'] as const),
    at: prng.pick([
      'open',
      'committed',
      'committed',
      'query',
      'snapshot',
      'digest',
      produces ? 'produce' : 'open',
    ] as const),
    lane,
    height: prng.int(2, backlog + 4),
  };
  const slowShare = prng.pick([0, 0.01, 0.05]);
  const plan = { seed, style, produces, slowShare, lanes, fault: prng.chance(0.75) ? fault : undefined };
  const [itemMs, burstItems] = prng.chance(0.25) ? [prng.between(1, 30), prng.pick([50, 400])] : [0, 1];
  const fromMs = prng.between(0, 60_000);
  const outage = prng.chance(0.25) ? { fromMs, toMs: fromMs + prng.between(0, 120_000) } : undefined;
  return { ...plan, itemMs, burstItems, outage, pauses: style === 'serial' && prng.chance(0.5) };
}
