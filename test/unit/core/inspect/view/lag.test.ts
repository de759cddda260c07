import { expect, test } from 'vitest';
import {
  CommitTimes,
  readCommitTimes,
  writeCommitTimes,
} from '../../../../../src/core/format/heartbeat/commit-times.js';
import { judgeCheck } from '../../../../../src/core/inspect/report/check.js';
import { meets } from '../../../../../src/core/inspect/report/wait.js';
import { summarize } from '../../../../../src/core/inspect/view/model.js';
import type { NodeView, Presence } from '../../../../../src/core/protocol/types.js';
import { probeOf, type Made } from '../../../../support/states/made-states.js';

const HEAD = 100_000;
const NOW_MS = 1_000_000;
const IN_BLOCKS = { marginWarn: 1, marginCrit: 0, lagWarn: 10, lagCrit: 100, nodesWarn: 1, nodesCrit: 99 };
const DEFAULTS = { ...IN_BLOCKS, lagMs: { warn: 5000, crit: 100_000 } };

interface State {
  rate: number;
  /** How far the standby was behind when it sent its heartbeat, and how long ago that was. */
  behindMs?: number;
  ageMs?: number;
  isFleet?: boolean;
  older?: ('leader' | 'standby')[];
  standby?: Partial<Presence>;
  ready?: 'yes' | 'no';
}

function viewOf({ rate, behindMs = 0, ageMs = 400, isFleet, older = [], standby, ready = 'yes' }: State) {
  const heightAt = (agoMs: number) => HEAD - Math.floor((agoMs * rate) / 1000);
  const commits = new CommitTimes();
  for (let height = heightAt(150_000); height <= heightAt(400); height++)
    commits.record(height, NOW_MS - (1000 * (HEAD - height)) / rate);
  const heartbeat = (id: string, role: Presence['role'], height: number, agoMs: number, extra: object): Presence => ({
    id, role, height, version: '', url: '', pid: 1, configDigest: 'd', pttlMs: isFleet ? 3000 : 3000 - agoMs,
    extra: { ttlMs: '3000', blockTimeMs: '1000', seenAtMs: String(NOW_MS - (isFleet ? 0 : agoMs)), ...(isFleet && { lanes: 'many' }), ...extra },
  }); // prettier-ignore
  const sequencers = [
    heartbeat('seq-a', 'leader', heightAt(400), 400, {
      blockEveryMs: String(1000 / rate),
      ...(!older.includes('leader') && { commitTimes: writeCommitTimes(commits.entries) }),
    }),
    {
      ...heartbeat('seq-b', 'follower', heightAt(ageMs + behindMs), ageMs, {
        ready,
        ...(!older.includes('standby') && { nodeHead: String(heightAt(ageMs)) }),
      }),
      ...standby,
    },
  ];
  const node = { memory: 'admitted', lock: 'running', holder: 'seq-a', head: 9, block: 'x', epoch: 3 } as const;
  const made = { nodes: [node, node, node], sequencers: [], held: false, stray: -1 } as unknown as Made;
  const probes = made.nodes.map((one, at) => probeOf(one, at, made));
  for (const { reply } of probes) Object.assign((reply as { value: NodeView }).value, { head: HEAD, sequencers });
  return summarize(probes);
}

const check = (state: State, limits = IN_BLOCKS) =>
  judgeCheck('lag', { view: viewOf(state), probes: [], rows: [], strays: [] }, limits);

test.each<[string, State, number | null, string, boolean]>([
  ['keeps up', { rate: 500 }, 0, 'OK', true],
  ['has blocks on their way', { rate: 500, behindMs: 30 }, 15, 'OK', true],
  ['keeps up in a fleet', { rate: 500, ageMs: 1500, isFleet: true }, 0, 'OK', true],
  ['is stuck in one lane of a fleet', { rate: 500, ageMs: 7000, isFleet: true }, 3500, 'WARN', false],
  ['has an overdue heartbeat', { rate: 500, ageMs: 2000 }, 1000, 'OK', false],
  ['is a deposed leader', { rate: 500, standby: { role: 'leader', pttlMs: 2500 } }, 200, 'OK', false],
  ['is an older release', { rate: 500, older: ['standby'] }, null, 'OK', true],
  ['is an older release, and stuck', { rate: 1, behindMs: 7000, older: ['standby'] }, 7, 'WARN', false],
  ['keeps up with an older leader', { rate: 500, behindMs: 30, older: ['leader'] }, 15, 'OK', false],
  ['is behind an older leader', { rate: 500, behindMs: 7000, older: ['leader'] }, 3500, 'WARN', false],
  ['keeps up in an older cluster', { rate: 500, older: ['leader', 'standby'] }, null, 'OK', true],
  ['is behind in an older cluster', { rate: 50, behindMs: 7000, older: ['leader', 'standby'], ready: 'no' }, 370, 'WARN', false],
])('a standby that %s', (_, state, lag, verdict, isFollower) => {
  const view = viewOf(state);
  expect(view.sequencers.map((one) => one.lag)).toEqual([0, lag]);
  expect(check(state, DEFAULTS).verdict).toBe(verdict);
  expect(meets(view, { is: 'follower', id: 'seq-b' }).met).toBe(isFollower);
}); // prettier-ignore

test.each([1, 50, 500])('at %i blocks/s, the default thresholds are the same times', (rate) => {
  const verdicts = [0, 4000, 8000, 90_000, 125_000].map((behindMs) => check({ rate, behindMs }, DEFAULTS).verdict);
  expect(verdicts).toEqual(['OK', 'OK', 'WARN', 'WARN', 'CRIT']);
});

test('explicit thresholds count blocks', () => {
  expect([18, 20, 200].map((behindMs) => check({ rate: 500, behindMs }).verdict)).toEqual(['OK', 'WARN', 'CRIT']);
});

test.each(['', '1', '1:2,x', '1:2:3'])('malformed commit times are unknown: %j', (text) => {
  expect(readCommitTimes(text)).toBeUndefined();
});
