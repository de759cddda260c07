// Turns successive samples of a lane's findings into beginnings and ends. A change counts when two samples in a row
// show it, so that an election or one late response leaves no record. Pure.
import { VERDICT_RANK } from '../../errors/verdicts.js';
import { findingKey, openFindings, type EventRecord } from '../../format/node-records/event-record.js';

export type Change = Omit<EventRecord, 'cluster' | 'by'>;
export type SampledFinding = Omit<Change, 'at' | 'phase' | 'wasOngoing'>;

export interface OpenFinding extends SampledFinding, Pick<EventRecord, 'at' | 'by'> {
  /** Whether a sample of this sequencer has shown it. */
  wasSeenHere: boolean;
}

export interface Sample {
  at: number;
  findings: readonly SampledFinding[];
  /** False while another sequencer is responsible for new findings. */
  canBegin: boolean;
  /** Whether this sample would show the finding if its condition still held. */
  canEnd: (finding: OpenFinding) => boolean;
}

export class FindingTracker {
  private readonly open = new Map<string, OpenFinding>();
  private unconfirmed = new Map<string, Change>();

  constructor(private readonly ownId: string) {}

  get hasOpen(): boolean {
    return this.open.size > 0;
  }

  get hasUnconfirmed(): boolean {
    return this.unconfirmed.size > 0;
  }

  /** Takes over the findings that the log shows as open, because their recorder may be gone. */
  adopt(records: readonly EventRecord[]): void {
    const recorded = openFindings(records);
    for (const key of records.map(findingKey)) if (!recorded.has(key)) this.open.delete(key);
    for (const [key, record] of recorded)
      this.open.set(key, { ...record, wasSeenHere: this.open.get(key)?.wasSeenHere ?? false });
  }

  /** Returns the confirmed changes, each with the time of the sample that first showed it. */
  update({ at, findings, canBegin, canEnd }: Sample): Change[] {
    // The findings come worst first, and the worst one of a key wins.
    const present = new Map(findings.toReversed().map((finding) => [findingKey(finding), finding]));
    const changes = new Map<string, Change>();
    for (const [key, finding] of present) {
      const known = this.open.get(key);
      if (known) known.wasSeenHere = true;
      if (canBegin && VERDICT_RANK[finding.severity] > VERDICT_RANK[known?.severity ?? 'OK'])
        changes.set(key, { at, phase: 'began', ...finding });
    }
    for (const [key, finding] of this.open) {
      const { code, node, about } = finding;
      if (!present.has(key) && canEnd(finding))
        changes.set(key, { at, phase: 'ended', code, node, ...(about && { about }), severity: 'OK', message: '' });
    }

    const confirmed: Change[] = [];
    for (const [key, change] of changes) {
      const first = this.unconfirmed.get(key);
      if (first?.phase !== change.phase) continue;
      confirmed.push({ ...change, at: first.at });
      changes.delete(key);
      if (change.phase === 'began') this.open.set(key, { ...change, at: first.at, by: this.ownId, wasSeenHere: true });
      else this.open.delete(key);
    }
    this.unconfirmed = changes;
    return confirmed;
  }
}
