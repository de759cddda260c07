// Reads the names of removed lanes in pages, so that no call and no turn of the event loop grows with their number.
import { SeqError } from '../errors/errors.js';
import { seq } from '../errors/steps.js';
import { hasReached } from '../format/node-records/purge-report.js';
import { describeReply } from '../protocol/describe.js';
import type { LaneText } from '../protocol/types.js';
import { readLanesOn } from './read-lanes.js';
import type { NodeLanes, RegistryNodes } from './registry.js';

export interface RemovedPage {
  entries: LaneText[];
  next: string;
  isLast: boolean;
}

/** The removals of one node after `cursor`. A cursor of another index begins at the first. Throws NODE_UNREACHABLE. */
export async function readRemovedPage(
  at: RegistryNodes,
  { port, incarnation }: NodeLanes,
  cursor: string,
): Promise<RemovedPage> {
  const reply = await readLanesOn(port, { script: 'read_lanes', part: 'removed', selector: cursor }, at);
  if (reply.outcome === 'accepted' && reply.incarnation === incarnation) {
    const { entries, next } = reply.value;
    return { entries, next, isLast: next === reply.value.last };
  }
  throw new SeqError({
    code: 'NODE_UNREACHABLE',
    message:
      `${port.id} did not return its removed lanes: ` +
      (reply.outcome === 'accepted' ? 'the node was re-admitted meanwhile' : describeReply(reply)),
    why: 'a copy of the lane registry must include the names of removed lanes',
    changed: 'nothing',
    next: [seq('status')],
    retryable: true,
  });
}

/** Whether the node may have removals after `cursor`. */
export function hasRemovalsAfter({ last, size }: NodeLanes, cursor: string): boolean {
  return last === '' ? size > 0 : !last.endsWith(' 0') && !hasReached(cursor, last);
}

/** Every name that one of these nodes lists as removed, once. */
export async function* removedNames(at: RegistryNodes, nodes: readonly NodeLanes[]): AsyncGenerator<string[]> {
  const seen = new Set<string>();
  for (const node of nodes)
    for (let cursor = '', isLast = false; !isLast && hasRemovalsAfter(node, cursor);) {
      const page = await readRemovedPage(at, node, cursor);
      const names = page.entries.map(({ name }) => name).filter((name) => !seen.has(name));
      for (const name of names) seen.add(name);
      if (names.length > 0) yield names;
      ({ next: cursor, isLast } = page);
    }
}
