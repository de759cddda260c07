// A process of group `one` that relays lane m-1 of group `two`. It ends with the test.
import type { HttpServerOptions } from '../../../src/adapters/http-server/server.js';
import type { Lanes } from '../../../src/core/fleet/entries.js';
import type { FleetMember } from '../../../src/core/fleet/processes.js';
import type { LaneDirectory } from '../../../src/core/host/directory.js';
import { laneNamed, serveLanes } from './http-callers.js';
import { directoryOf } from './http-server.js';

const ENTRIES = new Map([
  ['m-1', { name: 'm-1', state: 'open', group: 'two' }],
  ['m-own', { name: 'm-own', state: 'open', group: 'one' }],
  ['other', { name: 'other', state: 'open' }],
]) as unknown as Lanes;

export type RelayOptions = Omit<Partial<HttpServerOptions>, 'lanes'> & { lanes?: Partial<LaneDirectory> };

/** `urls`: of the processes that run m-1, by id. */
export async function startRelay(urls: Record<string, string>, options: RelayOptions = {}) {
  const runners = () =>
    Object.entries(urls).map(
      ([id, url]) => ({ id, group: 'two', record: { url }, runs: () => true }) as unknown as FleetMember,
    );
  const entries = () => ENTRIES;
  const matches = (lane: string) => lane.startsWith('m-');
  const servesLocally = (lane: string) => lane !== 'm-1';
  const groups = {
    name: 'one',
    matches,
    entries,
    runners: (lane: string) => (ENTRIES.has(lane) ? runners() : []),
    processes: runners,
    servesLocally,
  };
  const own = [laneNamed('m-own', 'relay')];
  const server = await serveLanes(own, {
    ...options,
    lanes: { ...directoryOf(own), groups, entries, ...options.lanes },
  });
  return { ...server, lane: `${server.url}/v1/lanes/m-1` };
}
