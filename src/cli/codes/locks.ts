// The codes of `seq lock`.
import type { Code } from './code.js';

export const LOCKS = {
  BAD_LOCK_NAME: {
    meaning: 'The name of a lock has 1 to 128 of A-Z, a-z, 0-9 and . _ : / -, and begins with a letter or a digit.',
    causes: ['a blank or another character in the name', 'a shell variable that is empty'],
    todo: ['choose another name'],
  },
  LOCK_BUSY: {
    meaning: 'Somebody else holds the lock, and the time to wait for it is over. The command was not started.',
    causes: ['another command runs under this lock', 'its holder died less than a lease ago'],
    todo: ['seq status shows the holder', 'wait longer with --wait'],
  },
  LOCK_LOST: {
    meaning:
      'The lease of a lock could not be renewed, so its command was ended before another could get the lock. The ' +
      'command may have done a part of its work, or all of it.',
    causes: [
      'no quorum of nodes was reached',
      'the process was stopped, or its machine was paused',
      'a recovery of the cluster',
    ],
    todo: ['seq status', 'run the command again, if it can be repeated', 'raise --ttl where short outages are common'],
  },
  LOCK_NESTED: {
    meaning: 'The command of seq lock asked for the lock that it runs under. The inner command was not started.',
    causes: ['a script takes its own lock, and was started under that lock', 'two scripts use one name'],
    todo: ['take the lock in one place only', 'give the inner lock another name'],
  },
  LOCKS_PAUSED: {
    meaning:
      'No new lock is granted, because the nodes cannot rule out a lease that they do not know. That ends by itself ' +
      'within a minute, which is the longest lease.',
    causes: ['a recovery of the cluster', 'several nodes were re-admitted or removed in quick succession'],
    todo: ['wait: without --no-wait, seq lock does'],
  },
} satisfies Record<string, Code>;
