// When does a process of many lanes tell a balancer that it is ready (docs/HTTP.md)?
import Fastify from 'fastify';
import { expect, test } from 'vitest';
import type { SequencerStatus } from '../../src/core/base/ports.js';
import { healthRoutes, type HealthRouteOptions } from '../../src/core/adapters/serve/health-routes.js';
import type { LaneDirectory } from '../../src/core/host/directory.js';
import { FakeSequencer } from '../support/fake-sequencer.js';
import { directoryOf } from '../support/http-server.js';

const STATES: Record<string, Partial<SequencerStatus>> = {
  ready: {},
  behind: { role: 'follower', ready: false },
  held: { blocked: 'on hold' },
  unasked: { role: 'follower', ready: false, nodes: [{ id: 'r1', state: 'unknown', why: '' }] },
  damaged: { role: 'follower', ready: false, nodes: [{ id: 'r1', state: 'damaged', why: '' }] },
};

// Each step names the state of every lane.
test.each([
  [
    ['unread', ''],
    [503, 200],
  ],
  [
    ['', 'ready starting', 'ready unasked', 'ready behind', 'ready ready'],
    [200, 503, 503, 503, 200],
  ],
  [['ready held damaged failed'], [200]],
  [
    ['ready', 'ready starting', 'ready behind', 'behind behind'],
    [200, 200, 200, 503],
  ],
  [
    ['damaged damaged', 'ready behind'],
    [503, 503],
  ],
])('readyz: %j → %j', async (steps, expected) => {
  let now: string[] = [];
  const apiOf = (name: string) => Object.assign(new FakeSequencer(), { state: STATES[name] });
  const lanes: LaneDirectory = {
    ...directoryOf([]),
    list: () => now.filter((name) => name in STATES).map((name) => ({ name, api: apiOf(name) })),
    wanted: () => now.filter((name) => name !== '' && name !== 'unread').length,
    failed: () => now.filter((name) => name === 'failed').length,
    isListed: () => !now.includes('unread'),
  };
  const app = Fastify();
  const options: Partial<HealthRouteOptions> = { lanes, readable: () => undefined };
  healthRoutes(app, options as HealthRouteOptions);
  const statuses = [];
  for (const step of steps) {
    now = step.split(' ');
    statuses.push((await app.inject('/readyz')).statusCode);
  }
  expect(statuses).toEqual(expected);
});
