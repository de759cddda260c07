// What `seq backup prune` asks and answers. The names in `data` are a contract (schemas/backup.prune.json).
import { describeDamage, describeDamages, laneName } from '../../core/backup/errors.js';
import type { KeptFor } from '../../core/backup/prune/expire.js';
import type { PrunePlan, Pruned } from '../../core/backup/prune/prune.js';
import { lanesLeftBehind } from '../../core/backup/catalog/recoveries.js';
import { namesText } from '../../core/text/names-text.js';
import { EXIT } from '../../core/errors/errors.js';
import { seq, type NextStep } from '../../core/errors/steps.js';
import { formatSize } from '../../core/text/units.js';
import { FIRST, LANE, count, named, number, ok, sum } from './backup.js';
import type { ResultOf } from './result.js';
import { allKeys } from './all-keys.js';

const KEPT_FOR: Record<KeptFor, string> = {
  age: 'the retention period',
  keys: 'the de-duplication window',
  snapshot: 'the snapshot at the start of the retention period',
  child:
    'its child process, which needs them for replay because it has no valid snapshot from before the ' +
    'retention period',
  'unknown-child':
    'a possible replay by a child process (the backup does not record whether the lane has a child process)',
  damage: 'a restore to a time before the damage (a block at the start of the retention period is unreadable)',
};
const MOST_LANES_ASKED = 20;

function expiredText({ lanes }: Pick<PrunePlan, 'lanes'>): string | undefined {
  const blocks = sum(lanes.map(({ expiredBlocks }) => expiredBlocks));
  const snapshots = sum(lanes.map(({ expiredSnapshots }) => expiredSnapshots));
  if (snapshots > 0) return `${count(blocks, 'block')} and ${count(snapshots, 'snapshot')}`;
  return blocks > 0 ? count(blocks, 'block') : undefined;
}

/** An age keeps the newest blocks, and those are the ones that a recovery loses. */
function recoveryWarnings({ catalog, lanes }: PrunePlan): string[] {
  const behind = new Set(lanesLeftBehind(catalog));
  const cut = lanes.filter((one) => behind.has(one.lane) && expiredText({ lanes: [one] }));
  if (cut.length === 0) return [];
  return [
    `the backup of ${namesText(cut.map(({ lane }) => laneName(lane)))} has not been updated since a ` +
      'cluster recovery that may have discarded its newest blocks, so --keep may keep only those ' +
      'discarded blocks and delete the valid older ones',
  ];
}

/** Merging loses nothing, so it needs no confirmation. */
export function pruneQuestion(plan: PrunePlan): { level: 'undoable' | 'disruptive'; what: string; effect: string[] } {
  const expired = expiredText(plan);
  const lanes = plan.lanes.filter((lane) => expiredText({ lanes: [lane] }));
  const effect = lanes
    .slice(0, MOST_LANES_ASKED)
    .map(
      (lane) =>
        `${laneName(lane.lane)} loses ${expiredText({ lanes: [lane] })}, and will begin at block ${lane.heightFrom}`,
    );
  if (lanes.length > effect.length) effect.push(`and ${lanes.length - effect.length} more lanes`);
  effect.push(...recoveryWarnings(plan));
  const what = `permanently delete ${expired} from the backup in ${plan.catalog.target.name}`;
  return { level: expired === undefined ? 'undoable' : 'disruptive', what, effect };
}

/** `apply`: the command that carries out a dry run. */
export function presentPruned(
  plan: PrunePlan,
  { damages, ...counts }: Pruned,
  apply?: NextStep,
): ResultOf<'backup.prune'> {
  const { lanes, missing } = plan;
  const target = plan.catalog.target.name;
  const expired = expiredText(plan);
  const removed = `${count(counts.removedFiles, 'file')} (${formatSize(counts.removedBytes)})`;
  const written = `${count(counts.writtenFiles, 'file')} (${formatSize(counts.writtenBytes)})`;
  const done = apply
    ? `about ${removed} would be compacted or removed; ${expired ?? 'no block'} would expire`
    : `${removed} removed, ${written} written; ${expired ?? 'no block'} expired`;
  const reason = counts.purgedLanes ? `${done}; ${count(counts.purgedLanes, 'purged lane')} deleted` : done;
  const held = lanes.filter(
    ({ keptFor }) => keptFor === 'child' || keptFor === 'damage' || keptFor === 'unknown-child',
  );
  const columns = [
    LANE,
    FIRST,
    number('height'),
    number('expiredBlocks', 'EXPIRED BLOCKS'),
    number('expiredSnapshots', 'EXPIRED SNAPSHOTS'),
    { key: 'keptFor', label: 'KEPT FOR', prose: true },
  ];
  return {
    data: { target, dryRun: apply !== undefined, ...allKeys(counts), lanes },
    ...(damages.length === 0
      ? { verdict: ok(reason) }
      : {
          verdict: { verdict: 'WARN', reasonCode: 'BACKUP_DAMAGED', reason: `${reason}; damaged files were skipped` },
          exit: EXIT.no,
        }),
    tables: [
      { columns, rows: lanes.map((lane) => named({ ...lane, keptFor: lane.keptFor && KEPT_FOR[lane.keptFor] })) },
    ],
    warnings: [
      ...recoveryWarnings(plan),
      ...damages.map((damage) => `skipped because of damage: ${describeDamage(damage)}`),
      ...(missing.length === 0 ? [] : [`the backup is incomplete: ${describeDamages(missing)}`]),
      ...held.slice(0, 1).map(({ lane, keptFor }) => {
        const others = held.length > 1 ? `; the same applies to ${count(held.length - 1, 'other lane')}` : '';
        return `${laneName(lane)} keeps every block for ${KEPT_FOR[keptFor!]}${others}`;
      }),
    ],
    next: apply ? [apply] : damages.length + missing.length > 0 ? [seq('backup verify', target)] : [],
  };
}
