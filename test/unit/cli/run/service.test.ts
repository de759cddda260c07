// What a sequencer under systemd says about itself, and about secrets that it cannot read again.
import { fstatSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isJournal, withPriority } from '../../../../src/adapters/log/journal.js';
import { describeOutcome } from '../../../../src/cli/run/reload.js';
import { describeFleet, describeLane } from '../../../../src/cli/run/service-status.js';
import { describeReload, readLaunch } from '../../../../src/core/errors/launch.js';

const leader = { id: 'seq-a', epoch: 7, url: '' };

test.each([
  [{ role: 'leader', epoch: 7, leader, ready: true, why: '' }, 'leader in epoch 7'],
  [{ role: 'follower', epoch: 0, leader, ready: true, why: '' }, 'follower of seq-a in epoch 7'],
  [{ role: 'follower', epoch: 0, leader: null, ready: false, why: 'x' }, 'follower, no leader; not ready: x'],
] as const)('the status of %j → %s', (status, text) => expect(describeLane(status)).toBe(text));

test('the status of a fleet', () => {
  expect(describeFleet({ led: 2, wanted: 5, failed: 1, isDraining: true })).toBe(
    'draining; leads 2 of 5 lanes; 1 failed',
  );
});

test.each([
  [{ SEQ_PASSWORD_FILE: '/etc/seq/p' }, 'info', /all were read$/],
  [{ SEQ_PASSWORD_FILE: '/etc/seq/p', CREDENTIALS_DIRECTORY: '/run/c' }, 'info', /all were read$/],
  [{ SEQ_PASSWORD_FILE: '/run/c/p', CREDENTIALS_DIRECTORY: '/run/c' }, 'warn', /not applied.*restart/],
  [{ SEQ_PASSWORD_FILE: '/run/seq-prod.d/secrets/p' }, 'info', /systemctl reload renews/],
  [{ SEQ_PASSWORD_2: 'hunter2' }, 'info', /to change SEQ_PASSWORD_2, restart the sequencer$/],
])('SIGHUP with %j → %s %s', (env, level, message) => {
  expect(describeOutcome(0, env)).toEqual({ level, message: expect.stringMatching(message) });
});

test.each([
  [{ by: 'systemd', unit: 'u.service', reloads: true }, /systemctl reload u.service on h/],
  [{ by: 'systemd', unit: 'u.service' }, /systemctl restart u.service on h/],
  [{ by: 'container' }, /restart the container h/],
])('new credentials for %j → %s', (launch, step) => {
  expect(describeReload(readLaunch({ host: 'h', ...launch }))).toMatch(step);
});

test.each([
  ['fatal', 2],
  ['error', 3],
  ['warn', 4],
  ['info', 6],
  ['debug', 7],
])('the level %s → priority %i', (level, priority) => {
  const line = `${JSON.stringify({ level, message: '"level":"error"' })}\n`;
  expect(withPriority(line)).toBe(`<${priority}>${line}`);
});

test('an inherited JOURNAL_STREAM that names another file → no priorities', () => {
  const { dev, ino } = fstatSync(1, { bigint: true });
  const streams = [`${dev}:${ino}`, `${dev}:${ino + 1n}`, undefined];
  expect(streams.map((stream) => isJournal(1, { JOURNAL_STREAM: stream }))).toEqual([true, false, false]);
});
