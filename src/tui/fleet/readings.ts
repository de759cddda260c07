// Reads a fleet again and again, and shows it where there is no live screen: as one frame, or as appended lines.
import type { Aim } from '../../core/base/step-lines.js';
import type { LaneEntry } from '../../core/fleet/entries.js';
import type { Redact } from '../../core/inspect/report/history.js';
import type { LaneReader } from '../../core/inspect/survey/reader.js';
import { overviewOf } from '../../core/inspect/survey/overview.js';
import { pause } from '../../core/nodes/pause.js';
import { isWorse } from '../model-since.js';
import type { Size } from '../size.js';
import { clockOf } from '../text.js';
import type { Theme } from '../theme.js';
import { fleetFrame, fleetWords } from './frame.js';
import { initialFleet, nextReading, type Reading } from './model.js';
import { FleetTimeline } from './timeline.js';

export interface FleetWatch extends FleetReading {
  title: string;
  theme: Theme;
  clean: Redact;
}

export interface FleetReading {
  reader: LaneReader;
  aim: Aim;
  /** Undefined: it follows the number of lanes. */
  intervalMs: number | undefined;
  bell: boolean;
  /** End after this many readings. */
  count: number | undefined;
}

/** By default a node is asked about at most 500 lanes a second. */
const PAUSE_MS_A_LANE = 2;
const ONCE_RATE_MS = 250;

export class Readings {
  last: Reading | null = null;
  private taken = 0;
  private entries: LaneEntry[] = [];

  /** Only a screen has a `timeline`. */
  constructor(
    private readonly watch: FleetReading,
    private readonly timeline?: FleetTimeline,
  ) {}

  get intervalMs(): number {
    return this.watch.intervalMs ?? Math.max(1000, PAUSE_MS_A_LANE * this.entries.length);
  }

  get areEnough(): boolean {
    return this.taken >= (this.watch.count ?? Infinity);
  }

  /** While the list cannot be read, the lanes that were known are asked. `rings`: the bell is due. */
  async take(rateMs = 0): Promise<{ reading: Reading; rings: boolean }> {
    const { reader, bell } = this.watch;
    const list = await reader.list();
    if (list.doubt === null || list.entries.length > this.entries.length) this.entries = list.entries;
    const survey = await overviewOf(
      reader.over(() => ({ ...list, entries: this.entries })),
      rateMs,
    );
    const rings = bell && isWorse(this.last?.survey.whole.verdict ?? '', survey.whole.verdict);
    this.last = nextReading(this.last, survey, reader.options.clock.now(), this.watch.aim);
    if (this.timeline) this.last.timeline = await this.timeline.read(survey);
    this.taken += 1;
    return { reading: this.last, rings };
  }
}

/** `verdict`: the first line again, for a terminal from which it has scrolled away. */
export async function fleetOnce(watch: FleetWatch, size: Size): Promise<{ text: string; verdict: string }> {
  const { title, theme, reader } = watch;
  const { reading } = await new Readings(watch, new FleetTimeline(reader, watch.clean)).take(ONCE_RATE_MS);
  const state = initialFleet({ title, size, now: reading.at, wall: reader.options.clock.wall(), intervalMs: 0 });
  const rows = fleetFrame({ ...state, reading }, theme);
  return { text: rows.map((row) => `${row.trimEnd()}\n`).join(''), verdict: fleetWords(reading, theme)[0]! };
}

/** One line whenever the counts of verdicts or the shares of the sequencers have changed. */
export async function fleetLines(watch: FleetWatch, write: (text: string) => Promise<void>): Promise<void> {
  const { clock, signal } = watch.reader.options;
  const readings = new Readings(watch);
  let said = '';
  for (;;) {
    const { reading, rings } = await readings.take();
    const words = fleetWords(reading, { ...watch.theme, colour: false });
    const { reasonCode, counts } = reading.survey.whole;
    const now = JSON.stringify([reasonCode, counts, words[1]]);
    if (now !== said) await write(`${rings ? '\u0007' : ''}${clockOf(clock.wall())} ${words.join('; ')}\n`);
    said = now;
    if (readings.areEnough) return;
    await pause(clock, readings.intervalMs, signal);
    signal.throwIfAborted();
  }
}
