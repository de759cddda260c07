// Checks the settings that decide whether blocks survive: where the store and the backup are, and what is deleted from
// them. A dangerous value is refused while there is no data yet. Once there is data, the sequencer must start, because
// no service manager repeats a refused start. It then deletes nothing, and reports the risk in its heartbeat.
import { folderTarget } from '../../adapters/backup/folder-target.js';
import { mayHoldStore } from '../../adapters/store/files/store-files.js';
import { ROOT_PREFIX } from '../../core/backup/layout/files.js';
import { holdsAny, type BackupTarget } from '../../core/backup/target.js';
import { findVolatileDisk, isBelowVolatileMount, type VolatileDisk } from '../../core/base/volatile-disk.js';
import { SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import type { HostFacts } from '../../core/format/heartbeat/presence.js';
import { isLoopbackNode } from '../../core/net/loopback-node.js';
import type { ClusterSettings } from '../cluster/settings.js';
import { setting, type Sources } from '../config/settings.js';
import {
  ambiguousRetentionError,
  findAmbiguousRetention,
  type AmbiguousRetention,
} from '../support/flags/ambiguous-retention.js';
import { isMisleadingTarget, misleadingTargetError } from '../support/flags/backup-target.js';
import { hasBucketSegment } from '../support/flags/remote-spelling.js';
import type { SettingValue } from '../support/flags/settings-table.js';

export type DataRisks = Pick<HostFacts, 'storeVolatile' | 'backupMisplaced' | 'ignoredRetention'>;

interface StorePlace {
  sources: Sources;
  /** Undefined if the directory of the store is not known. */
  store: string | undefined;
  /** Undefined if the nodes are not known. */
  cluster: Pick<ClusterSettings, 'nodes'> | undefined;
}

export interface DataStart extends StorePlace {
  /** Returns undefined for a target that must not be contacted. */
  openTarget(name: string): BackupTarget | undefined;
}

const PLACES: Record<VolatileDisk, { where: string; loss: string; remedy: string }> = {
  memory: { where: 'in memory', loss: 'a reboot or a power cut', remedy: 'use a directory on a disk' },
  'container-layer': {
    where: "in a container's own layer",
    loss: 'replacing the container',
    remedy: 'mount a volume there',
  },
};

/** Throws BAD_RETENTION or BAD_VALUE (64), or STORE_VOLATILE (78). It writes nothing. */
export async function checkData(start: DataStart): Promise<DataRisks> {
  const { sources, store } = start;
  const { keep, backupKeep } = findAmbiguousRetentions(sources);
  if (keep && store !== undefined && !mayHoldStore(store)) throw ambiguousRetentionError(keep);
  const ignored = [keep, backupKeep].flatMap((one) => (one ? `${one.problem}; ${one.remedy}` : []));
  return {
    storeVolatile: checkStoreDisk(start),
    backupMisplaced: await checkBackup(start, backupKeep),
    ignoredRetention: ignored.join('; ') || undefined,
  };
}

/** Returns true for a store that may start, although it is volatile. */
function checkStoreDisk(start: StorePlace): true | undefined {
  const { store } = start;
  if (store === undefined || ignoresVolatile(start)) return undefined;
  const disk = findVolatileDisk(store);
  if (disk === undefined) return undefined;
  if (refusesVolatile(start, disk) && !mayHoldStore(store)) throw volatileError(`the store ${store}`, disk);
  return true;
}

/** Returns why an existing backup is in the wrong place. */
async function checkBackup(start: DataStart, retention: AmbiguousRetention | undefined): Promise<string | undefined> {
  const { value: name, isRepeated } = setting(start.sources, 'backup');
  if (name === '') return undefined;
  const isDirectory = !name.startsWith('s3://');
  const isOnVolatileMount = isDirectory && !ignoresVolatile(start) && isBelowVolatileMount(name);
  const disk = isOnVolatileMount ? findVolatileDisk(name) : undefined;
  const refusal =
    (isMisleadingTarget(name) && misleadingTargetError(name)) ||
    (retention && ambiguousRetentionError(retention)) ||
    (disk && refusesVolatile(start, disk) && volatileError(`the backup ${name}`, disk));
  if (refusal && (await isKnownToBeEmpty(start.openTarget(name)))) throw refusal;
  if (isMisleadingTarget(name) || (isRepeated && isDirectory && hasBucketSegment(name)))
    return `${name} is a local directory, although it is spelled like a remote place`;
  return disk && `${name} is ${PLACES[disk].where}, so ${PLACES[disk].loss} deletes it`;
}

/** A target that cannot be read may hold a backup, and an outage of it must not keep a sequencer down. */
async function isKnownToBeEmpty(target: BackupTarget | undefined): Promise<boolean> {
  try {
    return target !== undefined && !(await holdsAny(target, ROOT_PREFIX));
  } catch (error) {
    if (error instanceof SeqError) return false;
    throw error;
  }
}

export function findAmbiguousRetentions(
  sources: Sources,
): Record<'keep' | 'backupKeep', AmbiguousRetention | undefined> {
  return {
    keep: findAmbiguousRetention('--keep', setting(sources, 'keep').value),
    backupKeep: findAmbiguousRetention('--backup-keep', setting(sources, 'backup-keep').value),
  };
}

const policyOf = ({ sources }: StorePlace): SettingValue<'volatile-store'> => setting(sources, 'volatile-store').value;
const ignoresVolatile = (start: StorePlace): boolean => policyOf(start) === 'ignore';

/** A trial in a container may use its layer, because nodes on loopback end together with that container. */
function refusesVolatile(start: StorePlace, disk: VolatileDisk): boolean {
  const isTrial = start.cluster?.nodes.every(({ url }) => isLoopbackNode(url)) ?? true;
  return policyOf(start) === 'refuse' && (disk === 'memory' || !isTrial);
}

function volatileError(what: string, disk: VolatileDisk): SeqError {
  const { where, loss, remedy } = PLACES[disk];
  return new SeqError({
    code: 'STORE_VOLATILE',
    message: `${what} would be ${where}`,
    why: `${loss} would delete it, together with acknowledged items`,
    changed: 'nothing',
    next: [advice(remedy), advice('or, if the items may be lost, add --volatile-store warn (SEQ_VOLATILE_STORE=warn)')],
  });
}

/** For `seq backup restore`. It knows no nodes, so it counts as a trial in a container's layer. Returns warnings. */
export function checkRestoredStore(sources: Sources, store: string): string[] {
  return describeRisks({ storeVolatile: checkStoreDisk({ sources, store, cluster: undefined }) });
}

/** For a command that knows no nodes, and so cannot tell a trial in a container's layer. Undefined if it is allowed. */
export function findBackupInMemory(sources: Sources, name: string): SeqError | undefined {
  if (name === '' || name.startsWith('s3://') || setting(sources, 'volatile-store').value !== 'refuse')
    return undefined;
  return findVolatileDisk(name) === 'memory' ? volatileError(`the backup ${name}`, 'memory') : undefined;
}

/** For a printed service, which must also start on an empty volume. Throws as `checkData` does. */
export function checkServiceData(sources: Sources): void {
  const { keep, backupKeep } = findAmbiguousRetentions(sources);
  const retention = keep ?? backupKeep;
  if (retention) throw ambiguousRetentionError(retention);
  const target = setting(sources, 'backup').value;
  if (isMisleadingTarget(target)) throw misleadingTargetError(target);
  const inMemory = findBackupInMemory(sources, target);
  if (inMemory) throw inMemory;
}

/** For `seq config validate`, which contacts no bucket. Throws what `seq run` would, and returns the other risks. */
export async function checkPlannedData({ sources, cluster }: Omit<StorePlace, 'store'>): Promise<string[]> {
  const openTarget = (name: string): BackupTarget | undefined =>
    name.startsWith('s3://') ? undefined : folderTarget(name);
  const store = setting(sources, 'store').value || undefined;
  return describeRisks(await checkData({ sources, store, cluster, openTarget }));
}

export function describeRisks({ storeVolatile, backupMisplaced, ignoredRetention }: DataRisks): string[] {
  return [
    storeVolatile && "the store is in memory or in a container's own layer, so it counts as no copy; move it to a disk",
    backupMisplaced && `the backup ${backupMisplaced}; move it, or give --backup another target`,
    ignoredRetention && `an ambiguous retention deletes nothing, and is refused on a first start: ${ignoredRetention}`,
  ].filter((text) => typeof text === 'string');
}
