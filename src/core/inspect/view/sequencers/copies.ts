// The line `copies` of `seq status` and `seq watch`: which stores and backups have the history of a lane, or of all
// lanes of a fleet. Pure.
import { duration } from '../../../text/duration.js';
import { countText, namesText } from '../../../text/names-text.js';
import type { ClusterView } from '../cluster-view.js';
import { verifiedAges, verifiedText, type VerifiedAges } from './checks.js';
import { blocksText, type CopyFacts, type Heights } from './copy-facts.js';
import { isRunning } from './presence.js';
import { activeLeader } from '../nodes/leader-view.js';

/** `ageMs` is 0 if the backup has the head. `stopped`: its only writers do not run. */
type BackupState = { saved: Heights | null; ageMs: number; fault: '' | 'failing' | 'incomplete' } | 'none' | 'stopped';

export interface LaneCopies {
  /** The running sequencers that follow the chain. Empty if that is unknown. */
  stores: string[];
  /**
   * Those of them that lack older blocks. Empty if `--keep` is the reason for all of them. Otherwise all are listed, so
   * that nobody takes one for complete.
   */
  partial: { id: string; heightFrom: number }[];
  backup: BackupState;
  waiting: CopyFacts['uncopied'];
  /** Every running writer of the backup has it on the device of its store. */
  isBackupOnStoreDevice?: boolean;
  verified?: VerifiedAges;
}

export function laneCopies(view: ClusterView): LaneCopies {
  const leader = activeLeader(view);
  const running = view.sequencers.filter(isRunning);
  // Under load, some blocks always wait for the next heartbeat of a standby that already has them.
  const hasStandby = running.some((one) => one !== leader && (one.ready || one.canTakeOver));
  const following = running.filter(({ margin, storeDeleted }) => margin !== 'outside' && !storeDeleted);
  const partial = following.filter(({ heightFrom = 1, backfillHeight }) => backfillHeight || heightFrom > 1);
  const writers = running.filter(({ backup }) => backup);
  const lowest = Math.min(...following.map(({ heightFrom = Infinity }) => heightFrom));
  const isExpected = partial.every(
    ({ backfillHeight, backfillSuspended, shortOfKeep, heightFrom = 1, summary }) =>
      !backfillHeight &&
      !backfillSuspended &&
      !(shortOfKeep && heightFrom > lowest) &&
      (!summary || summary.settings['keep']),
  );
  return {
    stores: following.map(({ id }) => id),
    partial: isExpected ? [] : partial.map(({ id, heightFrom = 1 }) => ({ id, heightFrom })),
    backup: backupState(view, running),
    waiting: hasStandby ? undefined : leader?.uncopied,
    isBackupOnStoreDevice: writers.length > 0 && writers.every(({ backupOnStoreDevice }) => backupOnStoreDevice),
    verified: verifiedAges(view),
  };
}

function backupState({ sequencers, absent, committed }: ClusterView, running: ClusterView['sequencers']): BackupState {
  const writers = running.flatMap(({ backup, backupFailure }) =>
    backup ? { ...backup, isFailing: backupFailure !== undefined } : [],
  );
  const [best] = writers.sort(
    (a, b) => Number(a.isFailing) - Number(b.isFailing) || Number(!a.saved) - Number(!b.saved) || a.ageMs - b.ageMs,
  );
  if (best === undefined)
    return [...sequencers, ...absent].some(({ summary }) => summary?.settings['backup']) ? 'stopped' : 'none';
  const { saved, ageMs, isFailing } = best;
  // The lanes of a fleet do not publish a failure until the backup is behind.
  const isBehind = running.every((one) => one.backup === undefined || one.backupBehind !== undefined);
  const fault = writers.some(({ lost }) => lost) ? 'incomplete' : isFailing || isBehind ? 'failing' : '';
  const hasHead = fault === '' && (saved?.heightTo ?? -1) >= (committed?.height ?? Infinity);
  return { saved, ageMs: hasHead ? 0 : ageMs, fault };
}

export function copiesText(lanes: readonly LaneCopies[]): string {
  const known = lanes.filter(({ stores }) => stores.length > 0);
  if (known.length === 0) return 'unknown';
  const [stores, backup] = lanes.length === 1 ? describeLane(known[0]!) : describeLanes(known);
  const unknown = known.length < lanes.length ? [`unknown in ${countText(lanes.length - known.length, 'lane')}`] : [];
  const place = known.some(({ isBackupOnStoreDevice }) => isBackupOnStoreDevice) ? ", on the store's device" : '';
  const verified = verifiedText(known.flatMap((lane) => lane.verified ?? []));
  return [
    stores,
    ...describePartial(lanes),
    ...describeWaiting(known),
    `backup: ${backup}${place}`,
    ...unknown,
    ...(verified ? [verified] : []),
  ].join('; ');
}

function describeLane({ stores, backup }: LaneCopies): [stores: string, backup: string] {
  const names = `${stores.length === 1 ? 'store' : 'stores'} ${namesText(stores)}`;
  if (typeof backup === 'string') return [names, backup];
  const { saved, ageMs, fault } = backup;
  return [
    names,
    [fault, saved ? `${blocksText(saved)}, ${ageText(ageMs)}` : 'range unknown'].filter(Boolean).join(', '),
  ];
}

function describeLanes(lanes: readonly LaneCopies[]): [stores: string, backup: string] {
  const share = (count: number): string =>
    count === lanes.length ? 'every lane' : `${count} of ${lanes.length} lanes`;
  const fewest = lanes.reduce((min, { stores }) => Math.min(min, stores.length), Infinity);
  const withFewest = lanes.filter((one) => one.stores.length === fewest);
  const rest = withFewest.length < lanes.length ? ', more in the rest' : '';
  const stores = `${countText(fewest, 'store')} in ${share(withFewest.length)}${rest}`;
  if (lanes.every(({ backup }) => backup === 'none')) return [stores, 'none'];
  const states = lanes.map(({ backup }) =>
    typeof backup === 'string' ? backup : backup.fault || (backup.saved ? backup.ageMs : 'range unknown'),
  );
  const ages = states.filter((state) => typeof state === 'number');
  const faults = [...new Set(states.filter((state) => typeof state === 'string'))].map(
    (fault) => `${fault} in ${share(states.filter((state) => state === fault).length)}`,
  );
  const oldestMs = ages.reduce((a, b) => Math.max(a, b), 0);
  const saved = ages.length === 0 ? [] : [`${oldestMs > 0 ? 'at most ' : ''}${ageText(oldestMs)}`];
  return [stores, [faults.join(', '), ...saved].filter(Boolean).join(', otherwise ')];
}

function describePartial(lanes: readonly LaneCopies[]): string[] {
  if (lanes.length === 1) return lanes[0]!.partial.map(({ id, heightFrom }) => `${id} only from block ${heightFrom}`);
  const count = lanes.filter(({ partial }) => partial.length > 0).length;
  return count === 0 ? [] : [`a store lacks older blocks in ${countText(count, 'lane')}`];
}

function describeWaiting(lanes: readonly LaneCopies[]): string[] {
  const waiting = lanes.flatMap((one) => one.waiting ?? []);
  if (waiting.length === 0) return [];
  const blocks = waiting.reduce((sum, one) => sum + one.blocks, 0);
  const lastsMs = waiting.reduce((min, one) => Math.min(min, one.lastsMs ?? Infinity), Infinity);
  const forecast = lastsMs === Infinity ? '' : lastsMs < 1000 ? ', cap reached' : `, cap in ${duration(lastsMs)}`;
  return [`${countText(blocks, 'extra block')} on the nodes${forecast}`];
}

function ageText(ageMs: number): string {
  return ageMs === 0 ? 'up to date' : `${duration(ageMs)} old`;
}
