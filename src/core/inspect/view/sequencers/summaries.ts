// Joins the summaries of settings with the sequencers that a lane remembers and no longer shows. Pure.
import { HOST_TIMES } from '../../../timings/times.js';
import { lanePattern } from '../../../fleet/pattern.js';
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
    const summary = summaries.find(({ id, isFleet }) => id === one.id && isFleet === (one.lanes === 'many'));
    // An older summary is that of an earlier process, after which a release without summaries has run.
    if (summary === undefined || summary.ageMs > one.seenMs + FRESH_MS) return one;
    const runsWith = isFresh(summary) && summary.ageMs < one.seenMs ? excludingFlag(summary, options) : undefined;
    return { ...one, summary, launch: summary.launch, ...(runsWith && { runsWith }) };
  });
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

/** The pattern was read from a node, so it may be invalid. */
function matches(pattern: string, lane: string): boolean {
  try {
    return lanePattern(pattern)(lane);
  } catch {
    return true;
  }
}
