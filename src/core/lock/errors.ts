// What `seq lock` says when it does not get its lock, or loses it.
import { duration } from '../base/duration.js';
import { EXIT, SeqError } from '../base/errors.js';
import { advice, seq } from '../base/steps.js';
import { describeReply } from '../protocol/describe.js';
import { NO_FENCE, type NodeAnswer } from '../protocol/lock.js';
import { sequencerOf } from '../protocol/types.js';
import type { Obstacle } from './lease.js';

const NAME = /^[A-Za-z0-9][\w.:/-]{0,127}$/;

export function requireLockName(name: string): void {
  if (NAME.test(name)) return;
  throw new SeqError({
    code: 'BAD_LOCK_NAME',
    message: `${JSON.stringify(name.slice(0, 80))} cannot be the name of a lock`,
    why: 'a name has 1 to 128 of A-Z, a-z, 0-9 and . _ : / -, and begins with a letter or a digit',
    changed: 'nothing',
    next: [advice('choose a name such as nightly-report')],
  });
}

/** `seq cluster upgrade` has marked the nodes, and no leader has put the level into the configuration yet. */
export function upgradeUnfinished(): SeqError {
  return new SeqError({
    code: 'FORMAT_TOO_LOW',
    message: 'seq lock needs format level 2, and no leader has finished the upgrade to it yet',
    why: 'until a leader records the level, a restarted node could forget a lock unnoticed',
    changed: 'nothing',
    next: [advice('run a sequencer of the default lane until it has led once (seq run …)'), seq('status')],
  });
}

export function obstacleText(name: string, obstacle: Obstacle): string {
  if (obstacle.state === 'no-quorum')
    return `no quorum of nodes can grant lock ${name}${refusalsText(obstacle.answers)}`;
  if (obstacle.state === 'paused') return `no lock is granted for up to ${duration(obstacle.inMs)}`;
  const { owner, fence } = obstacle.holder;
  const who = sequencerOf(owner);
  return `lock ${name} is ${fence === NO_FENCE ? `being taken by ${who}` : `held by ${who} with fence ${fence}`}`;
}

/** True when the nodes refuse this user, so that waiting does not help. */
export function isDenied(obstacle: Obstacle): boolean {
  if (obstacle.state !== 'no-quorum') return false;
  const denials = obstacle.answers.filter(
    ({ reply }) => reply.outcome === 'refused' && (reply.reason === 'NOAUTH' || reply.reason === 'NOPERM'),
  );
  return denials.length > obstacle.answers.length / 2;
}

export function notGranted(name: string, obstacle: Obstacle): SeqError {
  const facts = { message: obstacleText(name, obstacle), changed: 'nothing', retryable: true } as const;
  const wait = advice('leave out --no-wait and --wait, to wait for as long as it takes');
  if (isDenied(obstacle)) {
    const why = 'a lock needs the rights of the default lane';
    const next = [seq('doctor', { acl: true })];
    return new SeqError({ ...facts, code: 'NODE_DENIED', exit: EXIT.denied, why, next, retryable: false });
  }
  if (obstacle.state === 'no-quorum') {
    const why = 'a lease counts only on a quorum of admitted nodes; the command was not started';
    return new SeqError({ ...facts, code: 'NO_QUORUM', exit: EXIT.noQuorum, why, next: [seq('status')] });
  }
  if (obstacle.state === 'paused') {
    const why = 'after a recovery or a change of nodes, a lease that the nodes do not know may still run';
    return new SeqError({ ...facts, code: 'LOCKS_PAUSED', exit: EXIT.tryAgain, why, next: [wait] });
  }
  const why = 'one command at a time holds a lock; this one was not started';
  return new SeqError({ ...facts, code: 'LOCK_BUSY', exit: EXIT.tryAgain, why, next: [seq('status'), wait] });
}

export function lockNested(name: string): SeqError {
  return new SeqError({
    code: 'LOCK_NESTED',
    message: `lock ${name} is held by the seq lock that this command runs under`,
    why: 'the holder waits for its command, so the two would wait for each other for ever',
    changed: 'nothing',
    next: [advice('run the inner command without seq lock, or under a lock of another name')],
  });
}

export function lockLost(name: string, fence: string, refusals: readonly NodeAnswer<unknown>[]): SeqError {
  return new SeqError({
    code: 'LOCK_LOST',
    message: `the lease of lock ${name} was not renewed in time, so the command was ended`,
    why:
      refusals.length === 0
        ? 'this process was stopped, or did not run for most of the lease'
        : `no quorum of nodes accepted a renewal${refusalsText(refusals)}`,
    changed: 'unknown',
    next: [seq('status'), advice(`the command may have done a part of its work, under fence ${fence}`)],
    retryable: true,
  });
}

function refusalsText(answers: readonly NodeAnswer<unknown>[]): string {
  const failed = answers.filter(({ reply }) => reply.outcome !== 'accepted').sort((a, b) => (a.id < b.id ? -1 : 1));
  if (failed.length === 0) return ': the nodes show different configurations';
  return `: ${failed.map(({ id, reply }) => `${id}: ${describeReply(reply)}`).join('; ')}`;
}
