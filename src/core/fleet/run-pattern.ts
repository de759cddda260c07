// The pattern of `--lanes` on the command line. Unlike the patterns of the HTTP API, it can name the default lane.
import { HELD_LANE } from '../format/heartbeat/process-lane.js';
import { SeqError } from '../errors/errors.js';
import { seq } from '../errors/steps.js';
import { DEFAULT_LANE } from '../text/default-lane.js';
import { alternativesOf, lanePattern } from './pattern.js';

export function namesDefaultLane(pattern: string): boolean {
  return alternativesOf(pattern).includes(HELD_LANE);
}

/** '' if the pattern names nothing else. */
export function withoutDefaultLane(pattern: string): string {
  return alternativesOf(pattern)
    .filter((part) => part !== HELD_LANE)
    .join();
}

/** For a command in which `*` includes the default lane, such as a change. Throws BAD_LANE for an invalid pattern. */
export function selectionPattern(pattern: string): (lane: string) => boolean {
  const matches = runPattern(pattern);
  const hasDefault = namesDefaultLane(pattern) || alternativesOf(pattern).some((part) => /^\*+$/.test(part));
  return (lane) => (lane === DEFAULT_LANE ? hasDefault : matches(lane));
}

/** The lanes that a process serves or a survey reads. No wildcard matches the default lane. Throws BAD_LANE. */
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

/** Throws LANE_NOT_FOUND when no lane fits. `*` fits a cluster that has the default lane alone. */
export function requireFit(names: readonly string[], pattern: string): void {
  const wanted = selectionPattern(pattern);
  if (wanted(DEFAULT_LANE) || names.some(wanted)) return;
  throw new SeqError({
    code: 'LANE_NOT_FOUND',
    message: `no lane on these nodes matches ${pattern}`,
    why: `the nodes have ${names.length} lanes besides the default lane`,
    changed: 'nothing',
    next: [seq('lane ls')],
  });
}
