// The readings of the lanes that match a pattern.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { Aim } from '../../core/errors/step-lines.js';
import type { LaneEntry } from '../../core/fleet/entries.js';
import { addRecordedAges } from '../../core/inspect/history/event-log.js';
import type { Redact } from '../../core/inspect/history/history.js';
import { reportForFleet } from '../../core/inspect/survey/fleet-report.js';
import { overviewOf } from '../../core/inspect/survey/overview.js';
import { openEntry, type LaneReader } from '../../core/inspect/survey/reader.js';
import { reportForPattern } from '../../core/inspect/survey/scoped-report.js';
import { withOutageTimes, withTimeline } from '../model/event-log.js';
import { nextFleetReading, type Reading } from '../model/reading.js';
import { FleetTimeline } from './fleet-timeline.js';
import { DEFAULT_INTERVAL_MS, LANES_AT_ONCE, type ReadRequest, type Source } from './source.js';

interface FleetOptions {
  reader: LaneReader;
  aim: Aim;
  /** With this, the recorded timeline is read too. */
  redact?: Redact;
  /** No pattern was given, so the report covers the default lane too, as that of plain `seq status` does. */
  isWholeCluster?: boolean;
}

/** By default a node is asked about at most 500 lanes a second. */
const PAUSE_MS_PER_LANE = 2;
const ONCE_RATE_MS = 250;

export class FleetSource implements Source {
  readonly scope = null;
  private readonly timeline: FleetTimeline | undefined;
  private entries: LaneEntry[] = [];
  private reading: Reading | undefined;

  constructor(private readonly options: FleetOptions) {
    this.timeline = options.redact && new FleetTimeline(options.reader, options.redact);
  }

  async read(request: ReadRequest): Promise<Reading> {
    const { reader, aim } = this.options;
    const { clock } = reader.options;
    const list = await reader.list();
    // While the list cannot be read, the lanes that were known are asked.
    if (list.doubt === null || list.entries.length > this.entries.length) this.entries = list.entries;
    const own = (await reader.each([openEntry(DEFAULT_LANE)], (lane) => lane))[0]!;
    const cluster = own.view;
    reader.hosts = cluster.sequencers;
    const doubt = list.doubt && this.entries.length === 0 ? await reader.withRecovery(list.doubt) : list.doubt;
    const lanes = reader.over(() => ({ ...list, doubt, entries: this.entries }));
    const survey: typeof lanes.survey = (evaluate) => lanes.survey(evaluate, LANES_AT_ONCE);
    const overview = await overviewOf({ ...lanes, survey }, request.isOnly ? ONCE_RATE_MS : 0);
    const intervalMs = request.intervalMs ?? Math.max(DEFAULT_INTERVAL_MS, PAUSE_MS_PER_LANE * this.entries.length);
    const context = { at: clock.now(), wall: clock.wall(), intervalMs, aim, cluster };
    const ofCluster = this.options.isWholeCluster ? reportForFleet(cluster, overview) : undefined;
    const { findings, notices, unfinished } =
      ofCluster ?? reportForPattern(overview.sources, overview.whole.counts, cluster);
    const whole = { ...overview.whole, ...ofCluster?.headline };
    if (this.timeline && !this.reading) await addRecordedAges(findings, own, reader.options);
    const report = { ...overview.report, ...(ofCluster && { verdict: whole.verdict }), findings, notices, unfinished };
    const reading = nextFleetReading(this.reading, { ...overview, whole, report }, context);
    if (this.timeline) {
      const entries = await this.timeline.read(overview);
      // Without a fleet, each term already states the time since the previous block.
      const timed = overview.hasFleet ? withOutageTimes(entries, reading.fleet!.outages) : entries;
      reading.log = withTimeline(reading.log, timed);
    }
    this.reading = reading;
    return reading;
  }
}
