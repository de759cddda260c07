// Handles nodes that contradict each other or this store (docs/PROTOCOL.md section 7). One read may see a repair half
// done, and so report a false anomaly. An anomaly counts only when many reads in a row show it.
import { admittedViews, type ProbeResult } from '../nodes/probe.js';
import type { LedgerAnomaly } from '../protocol/ledger.js';
import { whereTheyPart } from '../read/divergence.js';
import type { Failure } from './fatal-error.js';
import type { SequencerOptions } from './options.js';

const READS_TO_BELIEVE = 20;

export class Contradictions {
  private inARow = 0;

  constructor(
    private readonly options: SequencerOptions,
    private readonly failure: Failure,
  ) {}

  /** True when an anomaly was seen and no block has been applied since. */
  get suspected(): boolean {
    return this.inARow > 0;
  }

  /** A block was applied. */
  clear(): void {
    this.inARow = 0;
  }

  /** A store that is not behind reads no block from the nodes, so only their heads can show another chain. */
  compareHeads(seen: ProbeResult, quorum: number): void {
    const { store } = this.options;
    const own = store.head();
    const differing = admittedViews(seen).filter(
      ({ head, headHash }) =>
        head > 0 &&
        head <= own.height &&
        headHash !== ((head === own.height ? own : store.header(head))?.hash ?? headHash),
    );
    if (differing.length < quorum) return;
    const height = Math.min(...differing.map(({ head }) => head));
    const why = 'the newest blocks on the nodes differ from those in this store';
    this.found({ kind: 'chain-mismatch', height, why, nodes: differing.map(({ node }) => node) });
  }

  found(anomaly: LedgerAnomaly): void {
    if (anomaly.kind === 'not-retained' || ++this.inARow < READS_TO_BELIEVE) return;
    this.inARow = 0;
    const { kind, why, height } = anomaly;
    this.options.emit({
      type: 'alarm',
      code: kind === 'conflict' ? 'CONFLICT' : 'CHAIN_MISMATCH',
      reason: why,
      height,
    });
    if (kind === 'chain-mismatch') void this.fail(`at height ${height}: ${why} (${anomaly.nodes.join(', ')})`);
  }

  /** Ends the sequencer, and names the first height at which this store and the nodes differ, as far as they say. */
  async fail(reason: string): Promise<void> {
    const { nodes, store, timing, clock } = this.options;
    const where = await whereTheyPart(nodes, store, timing.nodeTimeoutMs, clock);
    this.failure.fail('CHAIN_MISMATCH', where === '' ? reason : `${reason}; ${where}`);
  }
}
