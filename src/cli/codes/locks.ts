// The codes of `seq lock`.
import type { Code } from './code.js';

export const LOCKS = {
  BAD_LOCK_NAME: {
    meaning:
      'The lock name is not valid. A name has 1 to 128 characters from A-Z, a-z, 0-9 and . _ : / -, and begins ' +
      'with a letter or digit.',
    causes: [
      'the name contains a space or another character that is not allowed',
      'the name comes from an empty shell variable',
    ],
    todo: ['choose a valid name'],
  },
  LOCK_BUSY: {
    meaning:
      'Another process holds the lock, and did not release it within the wait time. Your command was not started.',
    causes: ['another command is running under this lock', 'the holder died, and its lease has not expired yet'],
    todo: ['run `seq status` to see the holder', 'wait longer with --wait'],
  },
  LOCK_LOST: {
    meaning:
      "The lock's lease could not be renewed, so your command was terminated to keep it from overlapping with " +
      'the next holder. It may have done some or all of its work.',
    causes: [
      'a quorum of nodes could not be reached',
      'the process was stopped, or its machine was paused',
      'the cluster was recovered',
    ],
    todo: [
      'run `seq status` to check the nodes',
      'run the command again, if it is safe to repeat',
      'if short outages are common, raise --ttl',
    ],
  },
  LOCK_NESTED: {
    meaning:
      'A command that runs under `seq lock` asked for the same lock again, which would deadlock. The inner ' +
      'command was not started.',
    causes: ['a script takes a lock, and was itself started under that lock', 'two scripts use the same lock name'],
    todo: ['take the lock in only one place', 'or give the inner lock another name'],
  },
  LOCKS_PAUSED: {
    meaning:
      'New locks are temporarily refused, because the nodes may have lost the record of a lock that is ' +
      'still held. This waiting period ends within one minute, which is the longest lease that a lock ' +
      'can have.',
    causes: ['the cluster was recovered', 'several nodes were re-admitted or removed in quick succession'],
    todo: ['wait; `seq lock` waits automatically unless --no-wait is given'],
  },
} satisfies Record<string, Code>;
