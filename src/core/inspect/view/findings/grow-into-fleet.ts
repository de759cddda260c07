// The steps that let a running sequencer serve both the default lane and named lanes. A new process would lack its
// child, its backup and its guards. Pure.
import { shellWord } from '../../../errors/step-lines.js';
import { advice, restartRunning, seq, type NextStep } from '../../../errors/steps.js';
import { withDefaultLane } from '../../../fleet/run-pattern.js';
import type { SettingsSummary } from '../../../format/node-records/settings-summary.js';
import type { SummarizeOptions } from '../cluster-view.js';
import { isFresh } from '../sequencers/summaries.js';
import { addSequencer, NEW_SEQUENCER, type Intent } from './intents.js';

/** For a lane that no process has run yet. Empty if a fleet exists, or if nobody serves the default lane. */
export function growIntoFleet(lane: string, { summaries = [], unmatching, hasLoneLanes }: SummarizeOptions): Intent[] {
  if (unmatching !== undefined) return [];
  const ownProcess = { ...NEW_SEQUENCER, lanes: lane };
  // With `*`, they would also lead the lanes that have sequencers of their own, and give them the wrong child.
  if (hasLoneLanes) return [addSequencer(ownProcess)];
  const [first, ...others] = summaries.filter((one) => one.isOfDefaultLane && isFresh(one));
  if (first === undefined) return [];
  return [
    restartWithDefaultLane(first, '*'),
    ...others.map((one) => restartWithDefaultLane(one, '*', 'when that one is ready again, ')),
    advice('to give the lane a process of its own instead', seq('run', ownProcess)),
  ];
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
