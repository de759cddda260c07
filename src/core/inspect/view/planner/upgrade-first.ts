// Puts `seq cluster upgrade` before the steps that a low format level would refuse with FORMAT_TOO_LOW. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { seq, seqIn, type NextStep } from '../../../errors/steps.js';
import { FORMAT_LEVEL } from '../../../format/versions/level.js';
import { members } from '../findings/facts.js';
import type { LaneContext } from '../findings/topic.js';
import { stageOf } from './stages.js';

const CHANGE_COMMANDS = [
  'run',
  'resume',
  'stepdown',
  'repair',
  'epoch heal',
  'node admit',
  'node replace',
  'cluster resize',
  'cluster set',
  'store forget',
];

export function withUpgradeFirst(steps: NextStep[], lane: LaneContext): NextStep[] {
  const first = steps.find((step) => stageOf(step) !== 'observe');
  if (first === undefined || !needsUpgrade(lane) || !needsCurrentLevel(first)) return steps;
  // A process with `--lanes` also needs the default lane, and an upgrade there covers every lane.
  return [{ ...seq('cluster upgrade'), ...(involvesFleet(steps, lane) && { lane: DEFAULT_LANE }) }, ...steps];
}

/** The plain command works only with a membership record, and with a quorum of admitted nodes. */
function needsUpgrade({ facts }: LaneContext): boolean {
  const { format, settings, quorum } = facts;
  if (!settings || format === undefined || format.level >= FORMAT_LEVEL) return false;
  return members(facts).filter(({ admitted }) => admitted).length >= quorum;
}

function needsCurrentLevel(step: NextStep): boolean {
  const command = seqIn(step);
  if (command?.flags['revoke']) return false;
  return stageOf(step) === 'start' || CHANGE_COMMANDS.includes(command?.command ?? '');
}

function involvesFleet(steps: readonly NextStep[], { facts, options }: LaneContext): boolean {
  if (options.isListed || steps.some((step) => seqIn(step)?.flags['lanes'] !== undefined)) return true;
  return [...facts.sequencers, ...facts.absent].some(({ lanes }) => lanes === 'many');
}
