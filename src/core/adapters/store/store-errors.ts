// The errors of a store directory, each with a step that an operator can take. A refused store is not changed.
import { DEFAULT_LANE } from '../../base/default-lane.js';
import { ifInitialisedByMistake } from '../../base/store-folder.js';
import { clusterIdOf } from '../../format/generation.js';
import { resolve } from 'node:path';
import { advice, blank, program, seq, type NextStep } from '../../base/steps.js';
import { EXIT, SeqError } from '../../base/errors.js';

/** Without a `cause`, a check of this program has found the damage. */
export function unreadable(dir: string, why: string, cause?: unknown): SeqError {
  const isDamaged = cause === undefined || cause instanceof SyntaxError || DAMAGE.test(textOf(cause));
  // A store may be the only copy of its chain. It is given up only when it is proven damaged.
  const otherwise = isDamaged
    ? [
        advice('check that the directory is the right one and may be read and written by this user'),
        advice('if so, move it aside and start again: the chain is fetched from the nodes and a peer'),
        // As given, `DIR/` and `.` would name a place inside the store.
        program('mv', resolve(dir), `${resolve(dir)}.damaged`),
      ]
    : [
        advice('keep the store as it is: nothing shows that it is damaged'),
        advice('run the same command with --trace'),
      ];
  return cannotRead(dir, why, causeOf(cause)?.next(dir) ?? otherwise, cause);
}

function cannotRead(dir: string, why: string, next: NextStep[], cause?: unknown): SeqError {
  const message = `the store in ${dir} cannot be read`;
  return new SeqError({ code: 'STORE_UNREADABLE', message, why, changed: 'nothing', cause, next });
}

export function noLocks(dir: string): SeqError {
  return cannotRead(dir, 'no file can be locked there, so a second writer could not be kept out', [
    advice('install the program flock (util-linux or BusyBox), or point --store to a local disk'),
  ]);
}

export function firstFileGone(dir: string): SeqError {
  return cannotRead(dir, 'one of its lanes is in chain.mdb, and that file is gone', [
    advice('put chain.mdb back into the directory'),
  ]);
}

const mib = (bytes: number): string => `${Math.ceil(bytes / 1024 ** 2)} MiB`;

export function noAddressSpace(dir: string, { needed, left }: { needed: number; left: number }): SeqError {
  return cannotRead(
    dir,
    `it needs ${mib(needed)} of address space, and the limit of this process leaves ${mib(left)}`,
    [advice('raise the limit of address space (ulimit -v, or LimitAS in a unit), then run the same command again')],
  );
}

export function mapIsFull(dir: string, mapBytes: number): SeqError {
  return new SeqError({
    code: 'STORE_WRITE_FAILED',
    exit: EXIT.config,
    message: `the store in ${dir} cannot grow any further`,
    why: `the limit of address space of this process leaves ${mib(mapBytes)} for it; what was acknowledged is safe`,
    changed: 'nothing',
    next: [
      advice('raise the limit of address space (ulimit -v, or LimitAS in a unit), then run the same command again'),
    ],
  });
}

/** For readers of one block. The rest of the store is good. */
export function damagedBlock(height: number, dir: string, why = 'its bytes do not match its hash'): SeqError {
  return new SeqError({
    code: 'STORE_DAMAGED',
    message: `block ${height} in the store in ${dir} is damaged`,
    why: `${why}, so it is given to nobody; the sequencer of the store repairs it by itself`,
    changed: 'nothing',
    next: [advice('ask another sequencer, or try again: seq status names what is not repaired yet')],
    retryable: true,
  });
}

export function cannotBeMade(dir: string, cause: unknown): SeqError {
  return new SeqError({
    code: 'STORE_UNREADABLE',
    message: `the directory ${dir} of the store cannot be made`,
    why: cause instanceof Error ? cause.message : String(cause),
    changed: 'nothing',
    cause,
    next: causeOf(cause)?.next(dir) ?? [
      program('mkdir', '-p', dir),
      advice('point --store to a directory that this user may write to'),
    ],
  });
}

/**
 * What a failure of the store's library means, for an operator. Its own words speak of its buffers and page tables.
 * They are the cause of the error, and `--trace` shows them.
 */
export function lmdbSays(error: unknown): string {
  return (
    causeOf(error)?.means ??
    (DAMAGE.test(textOf(error))
      ? 'its file is damaged, or is no store'
      : 'the store library failed for a reason that is not known here (--trace shows what the library says)')
  );
}

interface Cause {
  says: RegExp;
  means: string;
  /** What an operator does first. The store itself may be good, so it is not moved aside. */
  next(dir: string): NextStep[];
}

const DAMAGE = /MDB_CORRUPTED|MDB_PAGE_NOTFOUND|MDB_INVALID|not an LMDB/i;
const CAUSES: readonly Cause[] = [
  {
    says: /ENOSPC|EDQUOT|No space left|MDB_MAP_FULL|buffer sizes/i,
    means: 'no space is left on its disk',
    next: (dir) => [
      advice(`make room on the disk of ${dir}, then run the same command again: its store stays where it is`),
    ],
  },
  {
    says: /ENOMEM|Cannot allocate memory/i,
    means: 'this process may not map a file of that size',
    next: () => [
      advice('raise the limit of address space of this process (ulimit -v), then run the same command again'),
    ],
  },
  {
    says: /No transaction to renew/,
    means: 'a process of another container uses it under the same pid, and LMDB cannot tell the two apart',
    next: () => [
      advice('end that process, which is of an earlier release or another tool, then run the same command again'),
    ],
  },
  {
    says: /EROFS|Read-only file system/i,
    means: 'its file system is read-only',
    next: (dir) => [advice(`make the file system of ${dir} writable, or point --store to another directory`)],
  },
  {
    says: /EIO\b|Input\/output error/i,
    // LMDB says the same of a write of which only a part found room.
    means: 'its disk reports errors, or is full',
    next: (dir) => [
      advice(`check the disk of ${dir}, then run the same command again`),
      advice('point --store to an empty directory on a good disk: the chain is fetched from the nodes and a peer'),
    ],
  },
  {
    says: /EACCES|EPERM|Permission denied/i,
    means: 'this user may not read and write it',
    next: (dir) => [advice(`let this user read and write ${dir}, or point --store to another directory`)],
  },
];

function causeOf(error: unknown): Cause | undefined {
  return CAUSES.find(({ says }) => says.test(textOf(error)));
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Turns an error of LMDB during a read into a SeqError for an operator. A SeqError is passed on unchanged. */
export function readFailed(dir: string, error: unknown): SeqError {
  return error instanceof SeqError ? error : unreadable(dir, lmdbSays(error), error);
}

export function newerFormat(dir: string, format: number, known: number): SeqError {
  return new SeqError({
    code: 'STORE_UNREADABLE',
    message: `the store in ${dir} has format ${format}; this version knows up to ${known}`,
    why: 'a newer version of seq has written it',
    changed: 'nothing',
    next: [advice('run the version that wrote it, or point --store to another directory')],
  });
}

export function foreign(dir: string, what: 'cluster' | 'lane', theirs: string, ours: string): SeqError {
  return new SeqError({
    code: 'STORE_FOREIGN',
    message: `the store in ${dir} holds the chain of ${what} '${theirs}', not of '${ours}'`,
    why: `two ${what}s never share a chain; going on would mix them`,
    changed: 'nothing',
    next: [
      ...(what === 'cluster' && clusterIdOf(theirs) !== clusterIdOf(ours) ? [advice(ifInitialisedByMistake(dir))] : []),
      advice(`point --store to the directory of ${what} '${ours}', or to an empty one`),
    ],
  });
}

const named = (lane: string): string => (lane === DEFAULT_LANE ? 'the default lane' : `lane '${lane}'`);
const MOST_NAMED = 5;

export function noSuchLane(dir: string, lane: string, held: readonly string[]): SeqError {
  if (held.length === 0) return absent(dir);
  const more = held.length > MOST_NAMED ? ` and ${held.length - MOST_NAMED} more` : '';
  return new SeqError({
    code: 'STORE_NOT_FOUND',
    message: `the store in ${dir} holds no chain of ${named(lane)}`,
    why: `it holds ${held.slice(0, MOST_NAMED).map(named).join(', ')}${more}`,
    changed: 'nothing',
    next: [advice('name one of these lanes with --lane')],
  });
}

export function twoChains(dir: string, lane: string): SeqError {
  const here = resolve(dir);
  const aside = `${resolve(dir)}.first`;
  return new SeqError({
    code: 'STORE_FOREIGN',
    message: `the store in ${dir} holds two different chains of ${named(lane)}`,
    why: 'chain.mdb and lanes.mdb were both written, and neither chain continues the other',
    changed: 'nothing',
    next: [
      program('mkdir', aside),
      program('mv', '-n', `${here}/chain.mdb`, aside),
      advice(
        'each directory is then a store with one of the chains: point --store to the one that belongs to this cluster',
      ),
    ],
  });
}

export function notForEarlier(dir: string, lane: string, first: number): SeqError {
  return new SeqError({
    code: 'STORE_TRIMMED',
    message: `the chain of ${named(lane)} in ${dir} begins at block ${first}`,
    why: 'release 0.1.0 reads only a store that has every block from 1 on; for release 0.2.0, add --to 0.2.0',
    changed: 'nothing',
    next: [
      seq('backup restore', blank('TARGET'), { store: `${resolve(dir)}.whole` }),
      advice('a store that is restored from a backup of the whole chain can be downgraded'),
    ],
  });
}

export function ofFleet(dir: string, lane: string): SeqError {
  return new SeqError({
    code: 'STORE_OF_FLEET',
    message: `the store in ${dir} belongs to a fleet, so ${named(lane)} is not moved`,
    why: 'with --lanes, release 0.1.0 reads every lane where it is now, and would not find a moved one',
    changed: 'nothing',
    next: [
      advice('to go on as a fleet, run the same command without a lane: it checks that every lane can be read'),
      advice('to run this lane alone, start this release once on the store with --lane, stop it, and downgrade then'),
    ],
  });
}

export function notEmpty(dir: string): SeqError {
  return new SeqError({
    code: 'STORE_NOT_EMPTY',
    message: `there is a store in ${dir} already`,
    why: 'a restore never writes over a store: it may hold blocks that the backup lacks',
    changed: 'nothing',
    next: [advice('name a new directory with --store')],
  });
}

export function noRoom(dir: string, { needed, free }: { needed: number; free: number }): SeqError {
  return new SeqError({
    code: 'STORE_NO_ROOM',
    message: `the chain in ${dir} cannot be moved into the other file of its store`,
    why: `the copy needs ${mib(needed)} until the original is removed, and the disk has ${mib(free)} free`,
    changed: 'nothing',
    next: [advice(`make room on the disk of ${dir}, then run the same command again`)],
  });
}

export function locked(dir: string, lockFile: string, holder: string): SeqError {
  return new SeqError({
    code: 'STORE_LOCKED',
    message: `the store in ${dir} is in use by ${holder}`,
    why: 'a store has one writer: two would each append their own blocks',
    changed: 'nothing',
    next: [
      advice('stop that process, or give this one a --store of its own'),
      advice(`if no such process exists any more, remove ${lockFile}`),
    ],
  });
}

export function absent(dir: string): SeqError {
  return new SeqError({
    code: 'STORE_NOT_FOUND',
    message: `there is no store in ${dir}`,
    why: 'no sequencer has written a chain there',
    changed: 'nothing',
    next: [advice('check the directory: it is the --store of a sequencer on this machine')],
  });
}

export function writeFailed(dir: string, cause: unknown): SeqError {
  if (cause instanceof SeqError && cause.code === 'STORE_WRITE_FAILED') return cause;
  return new SeqError({
    code: 'STORE_WRITE_FAILED',
    message: `the store in ${dir} could not be written`,
    why: `${lmdbSays(cause)}; what was acknowledged before is safe, nothing after it is`,
    changed: 'unknown',
    cause,
    next: [advice(`make room on the disk of ${dir} and check its health, then run the same command again`)],
  });
}

export function closed(dir: string): SeqError {
  return new SeqError({
    code: 'STORE_CLOSED',
    message: `the store in ${dir} is closed`,
    why: 'this process is stopping',
    changed: 'nothing',
    next: [advice('start it again')],
    retryable: true,
  });
}
