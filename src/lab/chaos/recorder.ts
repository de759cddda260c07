// Collects the history during the run: one clock, entries in memory and, line by line, in history.ndjson. The file
// survives a crash of this process.
import { createWriteStream, type WriteStream } from 'node:fs';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { CommittedBlock } from '../../core/ports/ports.js';
import type { Entry, StatusRead, Trouble } from './history.js';

/** Of each sequencer. A stall of many leases has fewer changes of state. */
const MAX_STATES = 32;

export class Recorder {
  readonly entries: Entry[] = [];
  /** The highest block that any reader received, and when the last new height arrived. */
  highest = 0;
  longestGapMs = 0;
  highestAt = 0;
  /** When the last status that each sequencer gave was asked for. */
  readonly answeredAt = new Map<string, number>();
  /** The highest block that each reader received. */
  readonly reached = new Map<string, number>();
  /** Who leads according to the sequencers themselves. If two claim it, the one with the higher epoch. */
  leader: { name: string; epoch: number } | null = null;

  /** By sequencer: the last states that it has reported, each with the time of its first report. */
  private readonly states = new Map<string, { at: number; text: string }[]>();

  /** `lane` '': the first lane, whose record also holds the timeline. */
  private constructor(
    private readonly file: WriteStream,
    private readonly startedAt: number,
    private readonly say: (line: string) => void,
    private readonly lane = DEFAULT_LANE,
  ) {}

  /** `say` receives the timeline. */
  static open(path: string, say: (line: string) => void): Recorder {
    const file = createWriteStream(path, { mode: 0o600 }).on('error', () => undefined);
    return new Recorder(file, performance.now(), say);
  }

  /** The record of a further lane, on the same clock and in the same file. */
  forLane(lane: string): Recorder {
    return new Recorder(this.file, this.startedAt, this.say, lane);
  }

  now(): number {
    return performance.now() - this.startedAt;
  }

  add(entry: Entry): void {
    this.entries.push(entry);
    this.file.write(`${JSON.stringify(this.lane === DEFAULT_LANE ? entry : { lane: this.lane, ...entry })}\n`);
  }

  note(text: string): void {
    const t = this.now();
    this.add({ is: 'note', t, text });
    this.say(`${(t / 1000).toFixed(2).padStart(7)} s  ${text}`);
  }

  trouble(who: string, kind: Trouble['kind'], text: string): void {
    this.add({ is: 'trouble', t: this.now(), who, kind, text });
    this.say(`${(this.now() / 1000).toFixed(2).padStart(7)} s  TROUBLE ${who}: ${text}`);
  }

  block(reader: string, { height, hash, parent, epoch }: CommittedBlock): void {
    const t = this.now();
    this.add({ is: 'block', t, reader, height, hash, parent, epoch });
    this.reached.set(reader, Math.max(height, this.reached.get(reader) ?? 0));
    if (height <= this.highest) return;
    if (this.highest > 0) this.longestGapMs = Math.max(this.longestGapMs, t - this.highestAt);
    this.highest = height;
    this.highestAt = t;
  }

  status(entry: StatusRead): void {
    this.add(entry);
    this.answeredAt.set(entry.who, entry.from);
    const leads = entry.role === 'leader' && entry.leaseMs > 0;
    if (leads && entry.epoch > (this.leader?.epoch ?? 0)) {
      if (this.lane === DEFAULT_LANE && this.leader?.name !== entry.who)
        this.note(`${entry.who} leads under epoch ${entry.epoch}, at height ${entry.height}`);
      this.leader = { name: entry.who, epoch: entry.epoch };
    }
  }

  reported(sequencer: string, text: string): void {
    const states = this.states.get(sequencer) ?? [];
    if (states.at(-1)?.text !== text)
      this.states.set(sequencer, [...states.slice(1 - MAX_STATES), { at: this.now(), text }]);
  }

  /** The state that the sequencer reported for the longest part of the last `ms`. */
  longestState(sequencer: string, ms: number): string | undefined {
    const now = this.now();
    const states = this.states.get(sequencer) ?? [];
    const lengths = states.map(({ at }, index) => (states[index + 1]?.at ?? now) - Math.max(at, now - ms));
    return states[lengths.indexOf(Math.max(...lengths))]?.text;
  }

  close(): Promise<void> {
    return new Promise((resolve) => this.file.end(() => resolve()));
  }
}
