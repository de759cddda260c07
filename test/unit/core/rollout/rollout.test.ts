// The steps of a rollout in virtual time, on a model of two groups whose sequencers a bad command can harm.
import { expect, test } from 'vitest';
import type { LaneSequencer } from '../../../../src/core/rollout/cluster-state.js';
import { planRollout } from '../../../../src/core/rollout/plan.js';
import { runRollout } from '../../../../src/core/rollout/rollout.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';
import { cluster, lane, sequencer } from '../../../support/rollout-states.js';

const TIMEOUT_MS = 60_000;
/** How long the nodes still show a killed sequencer. */
const HEARTBEAT_LINGERS_MS = 8000;
const GROUPS = { x: ['a', 'b'], y: ['c', 'd'] };

class Site {
  readonly clock = new ManualClock();
  readonly sequencers = new Map(
    Object.values(GROUPS)
      .flat()
      .map((id) => [id, sequencer(id, { hasChild: true })]),
  );
  readonly killedAt = new Map<string, number>();
  readonly cordons = new Map<string, string>();
  readonly called: string[] = [];
  readonly interrupt = new AbortController();
  hasLock = true;

  restart(id: string, more: Partial<LaneSequencer> = {}): '' {
    Object.assign(this.sequencers.get(id)!, { instance: `${id}-2` }, more);
    return '';
  }

  read() {
    const now = this.clock.now();
    const shown = [...this.sequencers.values()]
      .map((one) => ({ ...one, heartbeatAtMs: this.killedAt.get(one.id) ?? now }))
      .filter(({ heartbeatAtMs }) => now - heartbeatAtMs < HEARTBEAT_LINGERS_MS);
    const lanes = Object.entries(GROUPS).map(([name, ids]) =>
      lane({
        name,
        leader: ids.find((id) => !this.cordons.has(id)) ?? null,
        sequencers: shown.filter(({ id }) => ids.includes(id)),
        cordons: [...this.cordons].flatMap(([id, reason]) => (ids.includes(id) ? { id, reason } : [])),
      }),
    );
    return cluster(...lanes);
  }

  async rollOut(command: Command) {
    const start = this.read();
    const plan = planRollout(start, { kind: 'sequencers', lane: '', only: undefined, unfinished: [] });
    const ended = runRollout(plan, start, {
      clock: this.clock,
      signal: this.interrupt.signal,
      timeoutMs: TIMEOUT_MS,
      read: async () => this.read(),
      requireLock: async () => expect(this.hasLock).toBe(true),
      setCordon: async ({ id, undo, reason }) =>
        void (undo ? this.cordons.delete(id) : this.cordons.set(id, reason || this.cordons.get(id)!)),
      startCommand: ({ id }) => {
        this.called.push(id);
        return { process: undefined, ended: Promise.resolve(command(this, id)) };
      },
      record: async () => undefined,
      audit: async () => undefined,
      step: () => undefined,
      progress: () => undefined,
    });
    await this.clock.advance(2 * TIMEOUT_MS);
    return ended;
  }
}

type Command = (site: Site, id: string) => string | Promise<string>;

const restartAnd =
  (afterMs: number, harm: (site: Site, id: string) => unknown): Command =>
  (site, id) => {
    site.clock.after(afterMs, () => void harm(site, id));
    return site.restart(id);
  };
const kill = (site: Site, id: string) => site.killedAt.set(id, site.clock.now());

test('a good command → standbys first, and only an earlier cordon stays', async () => {
  const site = new Site();
  site.cordons.set('d', 'bad disk');
  const { done, left, failure } = await site.rollOut((_, id) => site.restart(id));
  expect({ done, left, failure }).toEqual({ done: ['b', 'd', 'a', 'c'], left: [], failure: undefined });
  expect([...site.cordons]).toEqual([['d', 'bad disk']]);
});

test.for<[string, Command]>([
  ['fails', () => 'exited with 1'],
  ['restarts its target and fails', (site, id) => site.restart(id) || 'exited with 1'],
  ['hangs', () => new Promise(() => {})],
  ['restarts nothing', () => ''],
  ['restarts the wrong target', (site) => site.restart('a')],
  ['also restarts another target', (site, id) => site.restart(id) || site.restart('a')],
  ['also kills the leader of the next target', restartAnd(0, (site) => kill(site, 'c'))],
  ['deploys a build that exits at once', restartAnd(100, kill)],
  ['deploys a build that diverges from the history', (site, id) => site.restart(id, { hasDiverged: true })],
  [
    'deploys a build that diverges at new blocks',
    restartAnd(1500, (site, id) => site.restart(id, { hasDiverged: true })),
  ],
  ['deploys a build that never catches up', (site, id) => site.restart(id, { isCaughtUp: false })],
  [
    'deploys a build whose child crashes and recovers',
    restartAnd(4000, (site, id) => site.restart(id, { childFailure: 'exit code 1' })),
  ],
  ['is interrupted', restartAnd(0, (site) => site.interrupt.abort())],
  ['outlasts the lock', restartAnd(0, (site) => (site.hasLock = false))],
])('a command that %s → no other sequencer is restarted', async ([, command]) => {
  const site = new Site();
  const { left, failure } = await site.rollOut(command);
  expect(failure).toBeDefined();
  expect(site.called).toEqual(['b']);
  expect(left.slice(-3)).toEqual(['d', 'a', 'c']);
});
