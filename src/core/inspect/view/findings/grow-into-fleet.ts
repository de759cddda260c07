// The steps that let a running sequencer serve both the default lane and named lanes. A new process would lack its
// child, its backup and its guards. Pure.
import { shellWord } from '../../../errors/step-lines.js';
import { restartRunning, seq, type NextStep } from '../../../errors/steps.js';
import { withDefaultLane } from '../../../fleet/run-pattern.js';
import type { SettingsSummary } from '../../../format/node-records/settings-summary.js';
import type { SummarizeOptions } from '../cluster-view.js';
import { isFresh } from '../sequencers/summaries.js';

/** For a lane that no process has run yet. Empty if a fleet exists, or if nobody serves the default lane. */
export function growIntoFleet({ summaries = [], unmatching }: SummarizeOptions): NextStep[] {
  if (unmatching !== undefined) return [];
  const servers = summaries.filter((one) => one.isOfDefaultLane && isFresh(one));
  return servers.map((one, at) => restartWithDefaultLane(one, '*', at === 0 ? '' : 'when that one is ready again, '));
}

/** `pattern` gives its other lanes. */
export function restartWithDefaultLane({ id, launch }: SettingsSummary, pattern: string, condition = ''): NextStep {
  const lanes = withDefaultLane(pattern);
  return restartRunning(
    id,
    `${condition}stop ${id} and start it with --lanes ${shellWord(lanes)} and otherwise the same flags and child`,
    launch?.by === 'command' ? seq('run', { again: true, store: launch.store, lanes }) : undefined,
  );
}
