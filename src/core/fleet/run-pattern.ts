// The pattern of `seq run --lanes`. Unlike other patterns it can name the default lane, and no wildcard matches that
// lane. Pure.
import { HELD_LANE } from '../format/heartbeat/process-lane.js';
import { DEFAULT_LANE } from '../text/default-lane.js';
import { alternativesOf, lanePattern } from './pattern.js';

export function namesDefaultLane(pattern: string): boolean {
  return alternativesOf(pattern).includes(HELD_LANE);
}

/** Whether a process with this pattern serves a lane. Throws BAD_LANE for an invalid pattern. */
export function runPattern(pattern: string): (lane: string) => boolean {
  const others = alternativesOf(pattern).filter((part) => part !== HELD_LANE);
  const matchesNamed = others.length === 0 ? () => false : lanePattern(others.join());
  const servesDefault = namesDefaultLane(pattern);
  return (lane) => (lane === DEFAULT_LANE ? servesDefault : matchesNamed(lane));
}

/** Whether a process runs the lane only to keep the nodes admitted. `pattern` is '' without `--lanes`. */
export function onlyHolds(pattern: string, lane: string): boolean {
  return lane === DEFAULT_LANE && pattern !== '' && !namesDefaultLane(pattern);
}

export function withDefaultLane(pattern: string): string {
  return pattern === '' ? HELD_LANE : `${HELD_LANE},${pattern}`;
}
