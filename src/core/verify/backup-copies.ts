// Verifies a backup with the code of `seq backup verify`, and notes the hashes at which other copies end. A file may
// hold blocks of many lanes, so the backup is read once for all of them.
import { requireCatalog, type Catalog } from '../backup/catalog/catalog.js';
import { describeHole, heldOf, headOf, holesOf, missingOf, type BackedChain } from '../backup/catalog/holdings.js';
import { backupCure, backupForeign, describeDamage, holeCure, type Damage } from '../backup/errors.js';
import { hashIn } from '../backup/layout/segments.js';
import { union } from '../backup/ranges.js';
import type { BackupTarget, Watcher } from '../backup/target.js';
import { verifyBackup } from '../backup/verify/verify.js';
import { advice, blank, seq, type NextStep } from '../errors/steps.js';
import { clusterIdOf, familyOf } from '../format/chain/generation.js';
import type { Height } from '../protocol/types.js';
import type { ExpectedReach } from './backup-writers.js';
import { emptyCopy, type LaneCopy, type Location, type Problem } from './lane-copy.js';

/** What the cluster has shown of a lane before the backup is listed. */
export interface ExpectedLane extends ExpectedReach {
  lane: string;
  /** Empty if no node says it. */
  cluster: string;
  /** The heights whose hashes are compared with other copies. */
  heights: readonly Height[];
  /** 0 if the nodes do not show it. */
  committed: Height;
}

interface BackupRequest {
  lanes: readonly ExpectedLane[];
  /** Also report the damage of other lanes, such as removed ones. */
  coversAll: boolean;
  watcher: Watcher;
}

/** Throws SeqError if the backup is absent, unreachable or of another cluster. */
export async function verifyBackupCopies(target: BackupTarget, request: BackupRequest): Promise<LaneCopy[]> {
  const { lanes, coversAll, watcher } = request;
  const location: Location = { kind: 'backup', name: target.name };
  const catalog = await requireCatalog(target, { readsAllNotes: true });
  requireSameCluster(target, catalog.clusters, lanes);
  const chainsOf = Map.groupBy(catalog.chains, ({ lane }) => lane);
  const copies = new Map<string | null, LaneCopy>();
  const byFolder = new Map<string, { copy: LaneCopy; heights: Height[] }>();
  for (const expected of lanes) {
    const chain = chainsOf.get(expected.lane)?.findLast((one) => isChainOf(one, expected));
    const head = chain ? headOf(chain) : 0;
    const copy = emptyCopy(location, expected.lane);
    if (head < expected.savedTo) copy.problems.push(endsEarly(target.name, head, expected.savedTo));
    else if (head < expected.committed && expected.silentWriters.length > 0)
      copy.problems.push(mayEndEarly(target.name, head, expected));
    if (chain || copy.problems.length > 0) copies.set(expected.lane, copy);
    if (chain === undefined) continue;
    copy.problems.push(...problemsOfHoles(target.name, chain));
    // Missing files are reported as damage, so they are no gap as well.
    copy.ranges = union(heldOf(chain), missingOf(chain));
    const ends = copy.ranges.flatMap(({ from, to }) => [from - 1, to]);
    byFolder.set(chain.folder, { copy, heights: [...ends, ...expected.heights] });
  }
  const damages = await verifyBackup(catalog, watcher, ({ folder }, blocks) => {
    const { copy, heights = [] } = byFolder.get(folder) ?? {};
    for (const height of heights) {
      const hash = hashIn(blocks, height);
      if (hash !== undefined) copy?.hashes.set(height, hash);
    }
  });
  const covered = new Set(lanes.map(({ lane }) => lane));
  // One cure serves all lanes, because a damaged file that they share must be moved before any of them is saved again.
  const cure = [
    advice('list the damaged files', seq('backup verify', target.name, { output: 'wide' })),
    ...backupCure(target.name, damages),
  ];
  for (const [lane, own] of damagesByLane(damages)) {
    if (lane !== null && !coversAll && !covered.has(lane)) continue;
    copies.getOrInsertComputed(lane, () => emptyCopy(location, lane)).problems.unshift(problemOfDamages(own, cure));
  }
  if (coversAll)
    for (const chain of catalog.chains.filter(({ folder }) => !byFolder.has(folder)))
      for (const hole of problemsOfHoles(target.name, chain))
        copies.getOrInsertComputed(chain.lane, () => emptyCopy(location, chain.lane)).problems.push(hole);
  const found = [...copies.values()];
  const holdsNothing = found.every(({ ranges, problems }) => ranges.length + problems.length === 0);
  if (holdsNothing && lanes.some(({ committed }) => committed > 0))
    return [emptyCopy(location, null, holdsNone(target.name))];
  return found.length > 0 ? found : [emptyCopy(location, null)];
}

/** What `seq backup verify` has found, by lane. It has compared the backup with no other copy. */
export function copiesOfBackup({ target, chains }: Catalog, damages: readonly Damage[]): LaneCopy[] {
  const location: Location = { kind: 'backup', name: target.name };
  const copies = chains.map((chain) => ({
    ...emptyCopy(location, chain.lane, ...problemsOfHoles(target.name, chain)),
    ranges: heldOf(chain),
  }));
  const damaged = [...damagesByLane(damages)].map(([lane, own]) =>
    emptyCopy(location, lane, problemOfDamages(own, [])),
  );
  return [...damaged, ...copies];
}

/** A round belongs to all lanes, for which the key is null. */
function damagesByLane(damages: readonly Damage[]): Map<string | null, Damage[]> {
  return Map.groupBy(damages, (damage) => (damage.of === 'round' ? null : damage.lane));
}

/** The backup is incomplete even while a store has those blocks. */
export function problemsOfHoles(target: string, chain: BackedChain): Problem[] {
  return holesOf(chain).map((hole) => {
    const why = describeHole(chain.lane, hole);
    const backup = { files: [], minHeight: 0 };
    return { result: 'damaged', code: 'CHAIN_GAP', height: hole.from, why, next: holeCure(target), backup };
  });
}

function holdsNone(target: string): Problem {
  const next = [seq('backup create', target, { store: blank('DIR') })];
  return { result: 'unchecked', code: 'NOT_COMPARED', height: null, why: 'it has no block of these lanes', next };
}

/** A lane that was made anew has left its earlier chain in the backup. */
function isChainOf({ note }: BackedChain, { cluster }: ExpectedLane): boolean {
  return note === undefined || cluster === '' || note.cluster === familyOf(cluster);
}

function requireSameCluster(
  target: BackupTarget,
  held: readonly { id: string }[],
  lanes: readonly ExpectedLane[],
): void {
  const ids = new Set(lanes.flatMap(({ cluster }) => (cluster === '' ? [] : clusterIdOf(cluster))));
  if (held.length === 0 || ids.size === 0 || held.some(({ id }) => ids.has(id))) return;
  throw backupForeign(target.name, `it holds cluster ${held[0]!.id}, and the nodes hold ${[...ids][0]!}`);
}

function problemOfDamages(damages: readonly Damage[], next: readonly NextStep[]): Problem {
  const first = damages[0]!;
  const why = `${describeDamage(first)}${damages.length > 1 ? `; and ${damages.length - 1} more` : ''}`;
  const backup = { files: damages.flatMap(({ file }) => file ?? []), minHeight: 0 };
  return { result: 'damaged', code: 'BACKUP_DAMAGED', height: first.range?.from ?? null, why, next, backup };
}

function mayEndEarly(target: string, head: Height, { committed, silentWriters: [id] }: ExpectedLane): Problem {
  return {
    result: 'unchecked',
    code: 'NOT_CHECKED',
    height: head + 1,
    why:
      `its files end at height ${head} and the chain at ${committed}; its writer ${id} is not running, so it is ` +
      'unknown whether newer files were lost',
    next: [
      advice(
        `start ${id}, which completes the backup; or add its store, which records how far it has saved`,
        seq('verify', { backup: target, store: blank('DIR') }),
      ),
    ],
  };
}

function endsEarly(target: string, head: Height, savedTo: Height): Problem {
  return {
    result: 'damaged',
    code: 'BACKUP_DAMAGED',
    height: head + 1,
    why: `the sequencers have saved blocks up to height ${savedTo}, but the files end at height ${head}`,
    next: [advice('back up the missing blocks again', seq('backup create', target, { store: blank('DIR') }))],
    backup: { files: [], minHeight: savedTo },
  };
}
