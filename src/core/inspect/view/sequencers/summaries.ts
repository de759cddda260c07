// Joins the summaries of settings with the sequencers that a lane remembers and no longer shows. Pure.
import { isDeepStrictEqual } from 'node:util';
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { HOST_TIMES } from '../../../timings/times.js';
import { namesDefaultLane, runPattern } from '../../../fleet/run-pattern.js';
import type { SettingsSummary } from '../../../format/node-records/settings-summary.js';
import type { SummarizeOptions } from '../cluster-view.js';
import type { AbsentSequencer } from './presence.js';

/** A running process has renewed its summary within this time. */
const FRESH_MS = 3 * HOST_TIMES.summaryRenewal.mostMs;

export function isFresh({ ageMs, hasStopped }: SettingsSummary): boolean {
  return !hasStopped && ageMs < FRESH_MS;
}

export function withSummaries(
  absent: readonly AbsentSequencer[],
  summaries: readonly SettingsSummary[],
  options: Pick<SummarizeOptions, 'lane' | 'group'>,
): AbsentSequencer[] {
  return absent.map((one) => {
    const ofId = summaries.filter(({ id }) => id === one.id).sort((a, b) => a.ageMs - b.ageMs);
    const summary = ofId.find((other) => isSummaryOf(one, other, options.lane ?? DEFAULT_LANE));
    // A process that drops `_default` overwrites the summary of the start that had it, so there is none to compare.
    const isOverwritten = one.lanes === undefined && (summary === undefined || summary.ageMs > one.seenMs + FRESH_MS);
    const successor = ofId.find((other) =>
      isOverwritten ? !options.lane && other.isFleet && isFresh(other) : summary && hasReplaced(other, summary),
    );
    if (successor !== undefined) {
      const { lanes } = successor.settings;
      const runsWith = lanes === undefined ? 'no --lanes' : `--lanes ${lanes}`;
      const isExcluded = !matches(lanes, options.lane ?? DEFAULT_LANE);
      if (isExcluded) return { ...one, summary: successor, launch: successor.launch, runsWith };
    }
    // An older summary is that of an earlier process, after which a release without summaries has run.
    if (summary === undefined || summary.ageMs > one.seenMs + FRESH_MS) return one;
    const runsWith = isFresh(summary) && summary.ageMs < one.seenMs ? excludingFlag(summary, options) : undefined;
    return { ...one, summary, launch: summary.launch, ...(runsWith && { runsWith }) };
  });
}

/** In a default lane that it serves, a fleet's process announces itself as a sequencer of one lane does. */
function isSummaryOf({ lanes }: AbsentSequencer, summary: SettingsSummary, lane: string): boolean {
  if (lanes === 'many') return summary.isFleet;
  if (summary.isFleet) return lane === DEFAULT_LANE && namesDefaultLane(summary.settings['lanes'] ?? '');
  return lane === DEFAULT_LANE || summary.isOfDefaultLane !== true;
}

/** Whether `later` runs in the place of `earlier`. Otherwise the two only share an id, with a store each. */
function hasReplaced(later: SettingsSummary, earlier: SettingsSummary): boolean {
  if (!isFresh(later) || later.startedAtMs <= earlier.startedAtMs) return false;
  const hasSameLaunch = later.launch !== undefined && isDeepStrictEqual(later.launch, earlier.launch);
  return hasSameLaunch || (later.url !== undefined && later.url === earlier.url);
}

/** The flag, with its value, that keeps a fleet's process from running the lane. */
function excludingFlag(
  { settings: { lanes, group } }: SettingsSummary,
  options: Pick<SummarizeOptions, 'lane' | 'group'>,
): string | undefined {
  if (lanes === undefined || !options.lane) return undefined;
  if (!matches(lanes, options.lane)) return `--lanes ${lanes}`;
  return group !== undefined && options.group !== undefined && group !== options.group.name
    ? `--group ${group}`
    : undefined;
}

/** The pattern was read from a node, so it may be invalid. Without one, a sequencer runs the default lane. */
function matches(pattern: string | undefined, lane: string): boolean {
  if (pattern === undefined) return lane === DEFAULT_LANE;
  try {
    return runPattern(pattern)(lane);
  } catch {
    return true;
  }
}
