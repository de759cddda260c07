// When does a process of many lanes tell a balancer that it is ready (docs/HTTP.md)?
import Fastify from 'fastify';
import { expect, test } from 'vitest';
import type { SequencerApi, SequencerStatus } from '../../../../src/core/ports/ports.js';
import { healthRoutes, type HealthRouteOptions } from '../../../../src/adapters/http-server/routes/health-routes.js';
import { FleetMetrics } from '../../../../src/adapters/http-server/metrics/fleet-metrics.js';
import type { LaneDirectory } from '../../../../src/core/host/directory.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { directoryOf } from '../../../support/network/http-server.js';

const STATES: Record<string, Partial<SequencerStatus>> = {
  ready: {},
  behind: { role: 'follower', ready: false },
  held: { blocked: 'on hold' },
  unasked: { role: 'follower', ready: false, nodes: [{ id: 'r1', state: 'unknown', why: '' }] },
  poisoned: { role: 'follower', ready: false, leader: null },
  'fails-alone': { role: 'follower', ready: false, leader: { id: 'b', epoch: 1, url: '' } },
  'fails-at-history': { role: 'follower', ready: false, leader: null },
  damaged: { role: 'follower', ready: false, nodes: [{ id: 'r1', state: 'damaged', why: '' }] },
};

function apiOf(name: string) {
  const failure = { why: 'it failed', isOver: false, isPoison: name !== 'fails-at-history' || undefined };
  const machine = /poisoned|fails/.test(name) ? { replica: { report: () => ({ failure }) } } : undefined;
  return Object.assign(new FakeSequencer(), { state: STATES[name], machine }) as SequencerApi;
}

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
  [['ready held damaged failed poisoned'], [200]],
  [
    ['ready fails-alone', 'ready fails-at-history', 'poisoned'],
    [503, 503, 503],
  ],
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

test('metrics: 30 unhealthy lanes → all are counted, and 20 are named, the failed ones first', async () => {
  const names = [...Array.from({ length: 29 }, (_, at) => `behind ${at}`), 'ready 1', 'poisoned 1'];
  const list = () => names.map((name) => ({ name, api: apiOf(name.split(' ')[0]!) }));
  const lanes = { ...directoryOf([new FakeSequencer()]), list };
  const { text } = await new FleetMetrics(lanes, {}).render(lanes.status(), 0);
  const named = text.match(/^seq_lane_unhealthy\{.*/gm)!;
  expect([named.length, named[0]]).toEqual([20, expect.stringContaining('lane="poisoned 1",reason="child_failed"')]);
  const counts = [...text.matchAll(/^seq_lanes_unhealthy\{.* (\d+)$/gm)].map(([, count]) => Number(count));
  expect(counts.reduce((sum, count) => sum + count)).toBe(30);
});
