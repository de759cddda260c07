// What a recovery reports about the gaps of its lanes, and the steps that lead out of them. Every lossless step comes
// before the one that abandons a gap, which is always advice.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { asDryRun, withFlags, withoutFlags } from '../../errors/given-step.js';
import { namesText } from '../../text/names-text.js';
import { advice, blank, distinct, manual, seq, type GivenStep, type NextStep } from '../../errors/steps.js';
import { LANES_AT_ONCE } from '../../fleet/lanes-held.js';
import { summariesIn, type SettingsSummary } from '../../format/node-records/settings-summary.js';
import { tellAll } from '../../nodes/ask-all.js';
import type { LaneAccess } from '../../nodes/discovery/find-lane.js';
import { mapConcurrently } from '../../base/concurrency.js';
import type { LaneOutcome } from '../every-lane.js';
import { startStore } from './doubts.js';
import { blocksText, type Gap } from './gap.js';
import type { RecoveryDecision } from './plan.js';
import { hasBlocks, type LocalStoreFolder } from './read-store.js';

/** Lanes on one command line. The next recovery names the rest. */
const MAX_LANES_NAMED = 100;

export interface LaneGap extends Gap {
  lane: string;
  /** The plan gives up every block above `storedHeight`. */
  isAbandoned: boolean;
  /** The `--backup` targets of the lane's sequencers. */
  backups: string[];
  /** A restored backup of the lane is among the stores that were read. */
  isBackupRead: boolean;
  /** The file to which the nodes' blocks were exported. */
  bundle?: string | undefined;
}

/** How `--abandon-gap` names a lane. */
export function laneWord(lane: string): string {
  return lane || 'default';
}

export async function readLaneGaps(
  lanes: readonly LaneOutcome<RecoveryDecision>[],
  { access, stores }: { access: LaneAccess; stores: readonly LocalStoreFolder[] },
): Promise<LaneGap[]> {
  const gaps = lanes.flatMap(({ lane, state, result }) => {
    const gap = result?.outcome === 'plan' ? result.plan.gap : result?.outcome === 'not-needed' && result.gap;
    return gap ? { ...gap, lane, isAbandoned: result?.outcome === 'plan' && state === 'planned' } : [];
  });
  if (gaps.length === 0) return [];
  // A fleet publishes its settings only in the default lane.
  const ofFleet = (await readSummaries(access, DEFAULT_LANE)).filter(({ isFleet }) => isFleet);
  return mapConcurrently(gaps, LANES_AT_ONCE, async (gap) => {
    const targets = [...(await readSummaries(access, gap.lane)), ...ofFleet]
      .filter(({ id }) => gap.runningIds.includes(id) || gap.stoppedIds.includes(id))
      .flatMap(({ settings }) => settings['backup'] ?? []);
    const isBackupRead = stores.some((store) => store.restoredAtMs !== undefined && hasBlocks(store, gap.lane));
    return { ...gap, backups: [...new Set(targets)], isBackupRead };
  });
}

async function readSummaries(access: LaneAccess, lane: string): Promise<SettingsSummary[]> {
  const nodes = await Promise.all(access.nodes.map((node) => access.openLaneNode({ cluster: '', lane }, node)));
  const replies = await tellAll(nodes, (node) => node.call({ script: 'inspect' }, access.limitMs));
  await Promise.all(nodes.map((node) => node.close()));
  return summariesIn(replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : [])));
}

export function describeGap({ lane, storedHeight, floor, head, isAbandoned }: LaneGap): string {
  const where = lane === DEFAULT_LANE ? 'the default lane' : `lane ${lane}`;
  const missing = blocksText(storedHeight + 1, floor);
  const surviving = blocksText(floor + 1, head);
  if (!isAbandoned)
    return (
      `In ${where}, the nodes have trimmed ${missing}, which no store that was read has. No sequencer can lead ` +
      `without them, although the nodes still have ${surviving}.`
    );
  return (
    `This plan abandons ${blocksText(storedHeight + 1, head)} of ${where}, with their acknowledged items, and uses ` +
    `those heights again. It first exports ${surviving} to a bundle. No store that was read has ${missing}.`
  );
}

/** The backups that may hold more of these lanes than the stores that were read. */
export function unreadBackups(gaps: readonly LaneGap[]): string[] {
  return [...new Set(gaps.flatMap(({ backups, isBackupRead }) => (isBackupRead ? [] : backups)))];
}

/** `command` is the operator's line. `idleHere` has the directories of the roster's stopped stores on this host. */
export function stepsOutOfGaps(gaps: readonly LaneGap[], command: GivenStep, idleHere: readonly string[]): NextStep[] {
  const plain = withoutFlags(command, ['abandon-gap']);
  const fetching = [...new Set(gaps.flatMap(({ fetchingIds }) => fetchingIds))];
  const silent = [...new Set(gaps.flatMap(({ silentNodes }) => silentNodes))];
  const lanes = gaps.slice(0, MAX_LANES_NAMED).map(({ lane }) => laneWord(lane));
  const abandon = withFlags(plain, { 'abandon-gap': lanes.join() });
  const fromBackup = stepsFromBackup(gaps, abandon);
  const condition = fromBackup.length > 0 ? 'the backup is lost too, or has no newer block' : 'no copy is left';
  return [
    fetching.length > 0 &&
      advice(`wait until ${namesText(fetching)} can read no further from a peer or a backup, which may close the gap`),
    idleHere.length > 0 && asDryRun(withFlags(plain, { store: idleHere })),
    ...distinct(gaps.flatMap(startStopped)),
    silent.length > 0 &&
      advice(`bring ${namesText(silent)} back without a restart, in case the blocks are still there`),
    manual(
      { type: 'start-sequencers' },
      'if any other store or a copy of one has the missing blocks, start a sequencer on it with --http',
    ),
    manual({ type: 'use-backup' }, 'if a backup has all missing blocks, restart a sequencer with that --backup'),
    ...fromBackup,
    gaps.some(({ isAbandoned }) => !isAbandoned) &&
      advice(`only if ${condition}, give up the missing blocks and all later ones`, asDryRun(abandon)),
  ].filter((step) => step !== false);
}

export function stepsAfterAbandoning(gaps: readonly LaneGap[]): NextStep[] {
  const exported = gaps.filter(({ bundle }) => bundle !== undefined);
  const [first] = exported;
  if (first === undefined) return [];
  const others = exported.length > 1 ? 'read the other bundles in the same way, and ' : '';
  return [
    seq('stream tail', { items: true, from: first.floor + 1, 'from-bundle': first.bundle }),
    advice(`${others}have the clients submit the abandoned items again, with their original keys`),
  ];
}

/** The operator has already declared a forgotten store lost, so no step names it. */
function startStopped({ awaitedStores, stoppedIds: ids }: LaneGap): NextStep[] {
  if (awaitedStores !== undefined) return awaitedStores.map(startStore);
  if (ids.length === 0) return [];
  return [manual({ type: 'start-sequencers', ids }, `start ${namesText(ids)} again, unless the store is lost`)];
}

/** A sequencer takes nothing from a backup that ends inside the gap, because no hash on the nodes proves it. */
function stepsFromBackup(gaps: readonly LaneGap[], abandon: GivenStep): NextStep[] {
  const targets = unreadBackups(gaps);
  if (targets.length === 0) return [];
  const store = blank('DIR');
  const lanes = gaps.length === 1 ? laneWord(gaps[0]!.lane) : undefined;
  return [
    ...targets.map((target) =>
      advice('if the backup ends inside the gap, restore it', seq('backup restore', target, { store, lanes })),
    ),
    advice('then give up only the blocks after the backup', asDryRun(withFlags(abandon, { store }))),
  ];
}
