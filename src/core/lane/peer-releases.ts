// Tells a leader whether a sequencer of 0.9.0 runs in its lane. A leader reads no heartbeats otherwise, so it asks the
// nodes when it needs to know.
import { runsReleaseBefore } from '../format/versions/older-sequencers.js';
import { admittedViews, type ProbeResult } from '../nodes/probe.js';
import { expiresAsRecordsDo } from '../nodes/records/announced.js';
import type { Clock } from '../ports/ports.js';
import type { Presence } from '../protocol/types.js';

/** An answer is reused for this long, so that a stream of batches causes few probes. */
const MAX_AGE_MS = 250;

const isOlderPeer = (record: Presence): boolean =>
  record.role !== 'stopping' && expiresAsRecordsDo(record) && runsReleaseBefore(record, '1.0.0');

export class PeerReleases {
  private hasOlder = false;
  private latest: { askedAt: number; answer: Promise<boolean> } | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly probe: () => Promise<ProbeResult>,
  ) {}

  /** If no node responds, the last answer holds. */
  hasOlderPeer(): Promise<boolean> {
    const now = this.clock.now();
    if (this.latest === undefined || now - this.latest.askedAt > MAX_AGE_MS)
      this.latest = { askedAt: now, answer: this.ask() };
    return this.latest.answer;
  }

  private async ask(): Promise<boolean> {
    const views = admittedViews(await this.probe());
    if (views.length > 0) this.hasOlder = views.some(({ sequencers }) => sequencers.some(isOlderPeer));
    return this.hasOlder;
  }
}
