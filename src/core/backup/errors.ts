// The errors of backups. A backup that is refused is not changed.
import { DEFAULT_LANE } from '../text/default-lane.js';
import { advice, blank, seq, type NextStep } from '../errors/steps.js';
import { amended, SeqError } from '../errors/errors.js';
import type { Height } from '../protocol/types.js';

export const laneName = (lane: string): string => (lane === DEFAULT_LANE ? 'the default lane' : `lane ${lane}`);

/** A file that is wrong, or heights that no sound file holds. */
export interface Damage {
  lane: string;
  /** What is damaged, where it is none of a lane's blocks, notes or snapshots. A round belongs to all lanes. */
  of?: 'history' | 'round' | 'lane';
  /** null for a note, a round or a snapshot. */
  range: { from: Height; to: Height } | null;
  /** The height of a snapshot. */
  snapshot?: Height;
  /** null where a file is missing. */
  file: string | null;
  why: string;
}

function placeOf({ lane, of, range, snapshot }: Damage): string {
  if (of === 'round') return 'the record of a backup round (one incremental backup)';
  if (of === 'lane') return `the blocks of ${laneName(lane)}`;
  if (snapshot !== undefined) return `the snapshot at height ${snapshot} of ${laneName(lane)}`;
  if (range === null) return `a metadata file (note) of ${laneName(lane)}`;
  return `${of === 'history' ? 'the history of ' : ''}blocks ${range.from} to ${range.to} of ${laneName(lane)}`;
}

export function describeDamage(damage: Damage): string {
  return `${placeOf(damage)}${damage.file === null ? '' : ` (${damage.file})`}: ${damage.why}`;
}

/** The first few, and how many more there are. */
export function describeDamages(damages: readonly Damage[], most = 3): string {
  const more = damages.length > most ? [`and ${damages.length - most} more`] : [];
  return [...damages.slice(0, most).map(describeDamage), ...more].join('; ');
}

/** The steps that replace what is damaged, as far as a store still has it. */
export function backupCure(target: string, damages: readonly Damage[]): NextStep[] {
  const hasFiles = damages.some(({ file }) => file !== null);
  const toMove = hasFiles ? 'move the damaged files out of the backup (-o wide lists them); ' : '';
  return [
    advice(`${toMove}the command below backs up the missing data again`),
    seq('backup create', target, { store: blank('DIR') }),
  ];
}

/** The steps for blocks that were trimmed before the backup got them. */
export function holeCure(target: string): NextStep[] {
  return [
    advice('if a store still has these blocks, back it up', seq('backup create', target, { store: blank('DIR') })),
    advice('otherwise the hole is reported until seq backup prune --keep deletes the blocks below it'),
    advice('with seq run --backup, --keep deletes no block before the backup has it'),
  ];
}

/** `next`: what can be done all the same. */
export function backupDamaged(
  target: string,
  damage: Damage | Damage[],
  next: NextStep[] = [],
  { offersVerify = true } = {},
): SeqError {
  return new SeqError({
    code: 'BACKUP_DAMAGED',
    message: `the backup in ${target} is damaged`,
    why: describeDamages([damage].flat()),
    changed: 'nothing',
    next: offersVerify ? [seq('backup verify', target), ...next] : next,
  });
}

export function backupForeign(target: string, why: string): SeqError {
  return new SeqError({
    code: 'BACKUP_FOREIGN',
    message: `the backup in ${target} belongs to another chain`,
    why,
    changed: 'nothing',
    next: [seq('backup ls', target), advice('keep that backup unchanged, and use another target for this chain')],
  });
}

export function twoClusters(target: string, ids: readonly string[], folders: readonly string[]): SeqError {
  return new SeqError({
    code: 'BACKUP_FOREIGN',
    message: `the backup in ${target} holds ${ids.length} clusters: ${ids.join(', ')}`,
    why: 'these clusters were backed up to the same target, and seq cannot tell which one you mean',
    changed: 'nothing',
    next: [
      seq('backup ls', target),
      advice(`move the folders of one cluster to a separate target; those of ${ids.at(-1)} are ${folders.join(', ')}`),
    ],
  });
}

/** The target that holds this one, if this one names a backup's own folder. */
export function outerTarget(target: string): string | undefined {
  const [, outer] = /^(?:(.*)\/)?seq-backup-[1-9]\d?(?:\/.*)?$/.exec(target) ?? [];
  return outer ?? (/^seq-backup-[1-9]\d?(\/|$)/.test(target) ? '.' : undefined);
}

/** A writer that has seen files in its target finds none. It writes nothing until they are back. */
export class BackupVanished extends SeqError {
  constructor(target: string) {
    super({
      code: 'BACKUP_UNREACHABLE',
      message: `the backup in ${target} is gone`,
      why: 'none of the files that were saved there exist any more; its disk may be unmounted',
      changed: 'nothing',
      retryable: true,
      next: [
        advice(
          'remount the target, and the backup resumes by itself; or start a new backup there with the command below, ' +
            'and then restart a sequencer that runs under systemd',
        ),
        seq('backup create', target, { store: blank('DIR') }),
      ],
    });
  }
}

export function sourceEnded(lane: string, height: Height): SeqError {
  return new SeqError({
    code: 'STORE_DAMAGED',
    message: `the source did not return block ${height} of ${laneName(lane)}`,
    why: 'the source reports a higher head, so it should have this block',
    changed: 'unknown',
    retryable: true,
    next: [advice('run the same command against another sequencer; the command adds only what the backup lacks')],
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
    `the de-duplication window of ${laneName(lane)} at block ${height} may include blocks below ${first}, ` +
    'which the backup lacks; an item from those blocks would be sequenced twice if it were resubmitted'
  );
}

/** `next`: what can be restored with all its keys. */
export function keysMissing(target: string, [short, ...others]: readonly ShortOfKeys[], next: NextStep[]): SeqError {
  const { keysWholeAt } = short!;
  const known = Number.isFinite(keysWholeAt)
    ? `has a complete de-duplication window only from block ${keysWholeAt} on`
    : 'may be missing idempotency keys';
  const more = others.length === 1 ? laneName(others[0]!.lane) : `${others.length} other lanes`;
  return new SeqError({
    code: 'KEYS_MISSING',
    message: `the backup in ${target} ${known}`,
    why: describeShortOfKeys(short!) + (others.length === 0 ? '' : `; the same applies to ${more}`),
    changed: 'nothing',
    next: [...next, advice('or add --accept-missing-keys, if no item from the missing blocks will be resubmitted')],
  });
}

/** `lacks`: the part that was asked for. Without it there is no backup at all. `more`: what it has instead. */
export function backupNotFound(target: string, lacks?: string, more: NextStep[] = []): SeqError {
  const outer = outerTarget(target);
  if (lacks === undefined && outer !== undefined)
    return new SeqError({
      code: 'BACKUP_NOT_FOUND',
      message: `there is no backup in ${target}`,
      why: `that is a folder inside the backup target ${outer}`,
      changed: 'nothing',
      next: [seq('backup ls', outer)],
    });
  return new SeqError({
    code: 'BACKUP_NOT_FOUND',
    message: lacks === undefined ? `there is no backup in ${target}` : `the backup in ${target} lacks ${lacks}`,
    why:
      lacks === undefined
        ? 'no backup has been written there'
        : 'the requested data was never backed up to this target, or has been pruned',
    changed: 'nothing',
    next:
      lacks === undefined
        ? [advice('check the path or URL of the backup target')]
        : [seq('backup ls', target), ...more],
  });
}

/** A printed command would keep the --lane, and be refused in the same way. */
export function laneNotFound(target: string, lane: string): SeqError {
  return new SeqError({
    code: 'BACKUP_NOT_FOUND',
    message: `the backup in ${target} lacks ${laneName(lane)}`,
    why: 'no file in the backup refers to that lane',
    changed: 'nothing',
    next: [advice("run seq backup ls without --lane to list the backup's lanes")],
  });
}

export function lanePurged(target: string, lane: string): SeqError {
  return amended(laneNotFound(target, lane), { why: 'the lane was deleted with seq lane rm --purge' });
}

export function snapshotNotRestored(store: string, lane: string, cause: Error): SeqError {
  return new SeqError({
    code: 'STORE_WRITE_FAILED',
    message: `the snapshot of ${laneName(lane)} could not be written into ${store}`,
    why: cause.message,
    changed: 'unknown',
    cause,
    next: [advice(`check the free space and health of the disk of ${store}, then run the same command again`)],
  });
}

export function notBegun(target: string, lane: string): SeqError {
  return new SeqError({
    code: 'BACKUP_NOT_FOUND',
    message: `the backup in ${target} holds no block of ${laneName(lane)}`,
    why: "the first backup was interrupted or has only just started, so none of the source's blocks are saved yet",
    changed: 'nothing',
    next: [seq('backup create', target, { store: blank('DIR') })],
  });
}

export function nothingToSave(source: string, lane: string | undefined): SeqError {
  return new SeqError({
    code: 'STORE_NOT_FOUND',
    message: `${source} holds no chain${lane === undefined ? '' : ` of ${laneName(lane)}`}`,
    why: 'the sequencer has not run a matching lane yet',
    changed: 'nothing',
    retryable: true,
    next: [advice('use the store or the address of a sequencer that runs the lane')],
  });
}
