// The errors of backups. A backup that is refused is not changed.
import { advice, blank, seq } from '../../base/steps.js';
import { SeqError } from '../../base/errors.js';
import type { Height } from '../../protocol/types.js';

export const laneName = (lane: string): string => (lane === '' ? 'the default lane' : `lane ${lane}`);

/** A file that is wrong, or heights that no sound file holds. */
export interface Damage {
  lane: string;
  /** null for a note or a snapshot. */
  range: { from: Height; to: Height } | null;
  /** The height of a snapshot. */
  snapshot?: Height;
  /** null where a file is missing. */
  file: string | null;
  why: string;
}

export function describeDamage({ lane, range, snapshot, file, why }: Damage): string {
  const other = snapshot === undefined ? 'a note' : `the snapshot at height ${snapshot}`;
  const where = range === null ? other : `blocks ${range.from} to ${range.to}`;
  return `${where} of ${laneName(lane)}${file === null ? '' : ` (${file})`}: ${why}`;
}

export function backupDamaged(target: string, damage: Damage): SeqError {
  return new SeqError({
    code: 'BACKUP_DAMAGED',
    message: `the backup in ${target} is damaged`,
    why: describeDamage(damage),
    changed: 'nothing',
    next: [seq('backup verify', target)],
  });
}

export function backupForeign(target: string, why: string): SeqError {
  return new SeqError({
    code: 'BACKUP_FOREIGN',
    message: `the backup in ${target} belongs to another chain`,
    why,
    changed: 'nothing',
    next: [seq('backup ls', target), advice('keep that backup as it is, and name another target for this chain')],
  });
}

export function backupVanished(target: string): SeqError {
  return new SeqError({
    code: 'BACKUP_UNREACHABLE',
    message: `the backup in ${target} is gone`,
    why: 'nothing is left of what was saved there: mount its disk again, or begin anew with seq backup create',
    changed: 'nothing',
    retryable: true,
    next: [
      advice('bring the target back, and the next round goes on; or begin a new backup there with the next command'),
      seq('backup create', target, { store: blank('DIR') }),
    ],
  });
}

export function sourceEnded(lane: string, height: Height): SeqError {
  return new SeqError({
    code: 'STORE_DAMAGED',
    message: `the source did not give block ${height} of ${laneName(lane)}`,
    why: 'it names a higher block as its head',
    changed: 'unknown',
    retryable: true,
    next: [advice('run the same command against another sequencer: it adds only what the backup lacks')],
  });
}

/** A restored range whose de-duplication window may reach below its first block. */
export interface ShortOfKeys {
  lane: string;
  first: Height;
  height: Height;
  keysWholeAt: Height;
}

export function describeShortOfKeys({ lane, first, height }: ShortOfKeys): string {
  return (
    `the keys that ${laneName(lane)} remembers at block ${height} may lie in blocks below ${first}, which were ` +
    'trimmed before they were saved: an item of such a block that is sent again would be sequenced twice'
  );
}

/** `head`: of the lane in the backup. */
export function keysMissing(target: string, store: string, short: ShortOfKeys, head: Height): SeqError {
  const { lane, keysWholeAt } = short;
  const later = { store, 'to-height': keysWholeAt };
  return new SeqError({
    code: 'KEYS_MISSING',
    message: `the backup in ${target} is known to hold every remembered key only from block ${keysWholeAt} on`,
    why: describeShortOfKeys(short),
    changed: 'nothing',
    next: [
      keysWholeAt <= head
        ? { ...seq('backup restore', target, later), lane }
        : seq('backup create', target, { store: blank('DIR') }),
      advice('or add --accept-missing-keys, if no item of the trimmed blocks will be sent again'),
    ],
  });
}

/** `lacks`: the part that was asked for. Without it there is no backup at all. */
export function backupNotFound(target: string, lacks?: string): SeqError {
  return new SeqError({
    code: 'BACKUP_NOT_FOUND',
    message: lacks === undefined ? `there is no backup in ${target}` : `the backup in ${target} lacks ${lacks}`,
    why: 'no backup has written such a thing there',
    changed: 'nothing',
    next: lacks === undefined ? [advice('check the name of the target')] : [seq('backup ls', target)],
  });
}

export function nothingToSave(source: string, lane: string | undefined): SeqError {
  return new SeqError({
    code: 'STORE_NOT_FOUND',
    message: `${source} holds no chain${lane === undefined ? '' : ` of ${laneName(lane)}`}`,
    why: 'its sequencer has not begun to run such a lane',
    changed: 'nothing',
    retryable: true,
    next: [advice('name the store or the address of a sequencer that runs the lane')],
  });
}
