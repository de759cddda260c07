// Turns successive samples of a lane's findings into beginnings and ends. A change counts when two samples in a row
// show it, so that an election or one late response leaves no record. Pure.
import { findingKey, type EventRecord } from '../../format/event-record.js';

export type SampledFinding = Pick<EventRecord, 'code' | 'node' | 'severity' | 'message'>;
export type Change = Omit<EventRecord, 'cluster' | 'by'>;

export interface Sample {
  at: number;
  findings: readonly SampledFinding[];
  /** False while another sequencer is responsible for new findings. */
  canBegin: boolean;
  /** False when too few nodes responded to show that a finding is over. */
  canEnd: boolean;
}

export class FindingTracker {
  private readonly open = new Map<string, SampledFinding>();
  private unconfirmed = new Map<string, Change>();

  get hasOpen(): boolean {
    return this.open.size > 0;
  }

  get hasUnconfirmed(): boolean {
    return this.unconfirmed.size > 0;
  }

  /** Takes over the findings that the log shows as open, because their recorder may be gone. */
  adopt(records: readonly EventRecord[]): void {
    for (const record of records) {
      if (record.phase === 'began') this.open.set(findingKey(record), record);
      else this.open.delete(findingKey(record));
    }
  }

  /** Returns the confirmed changes, each with the time of the sample that first showed it. */
  update({ at, findings, canBegin, canEnd }: Sample): Change[] {
    // The findings come worst first, and the worst one of a key wins.
    const present = new Map(findings.toReversed().map((finding) => [findingKey(finding), finding]));
    const changes = new Map<string, Change>();
    for (const [key, finding] of present)
      if (canBegin && !this.open.has(key)) changes.set(key, { at, phase: 'began', ...finding });
    for (const [key, { code, node }] of this.open)
      if (canEnd && !present.has(key))
        changes.set(key, { at, phase: 'ended', code, node, severity: 'OK', message: '' });

    const confirmed: Change[] = [];
    for (const [key, change] of changes) {
      const first = this.unconfirmed.get(key);
      if (first?.phase !== change.phase) continue;
      confirmed.push({ ...change, at: first.at });
      changes.delete(key);
      if (change.phase === 'began') this.open.set(key, change);
      else this.open.delete(key);
    }
    this.unconfirmed = changes;
    return confirmed;
  }
}
