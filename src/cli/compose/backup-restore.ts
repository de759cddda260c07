// Joins the plan of a restore, the readers of a backup, and the new store.
import { eachAhead } from '../../core/backup/ahead.js';
import { readCatalog, requireCatalog, type Catalog } from '../../core/backup/catalog/catalog.js';
import { floorOf } from '../../core/backup/layout/chain-state.js';
import { backupNotFound, laneName, snapshotNotRestored, type Damage } from '../../core/backup/errors.js';
import { ListedLanes } from '../../core/backup/catalog/listed-lanes.js';
import { withFoundNotes } from '../../core/backup/catalog/lost-notes.js';
import { asDamage, manifestIn } from '../../core/backup/verify/prove-snapshots.js';
import { readHistory } from '../../core/backup/read/read-history.js';
import { headersAt, readChains } from '../../core/backup/read/read.js';
import {
  lacksKeys,
  planRestore,
  registryAt,
  tombstonesAt,
  type PlannedLane,
} from '../../core/backup/restore/restore-plan.js';
import { keysRefused, restoreRefused, type AskedRestore } from '../../core/backup/restore/restore-refusal.js';
import { hashIn } from '../../core/backup/layout/segments.js';
import { BackedSnapshots, snapshotsAtOnce } from '../../core/backup/layout/snapshots.js';
import type { BackupTarget, Watcher } from '../../core/backup/target.js';
import { snapshotFolder } from '../../adapters/snapshot/folder.js';
import type { Restoring } from '../../adapters/store/restore.js';
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../../core/text/default-lane.js';
import { SeqError } from '../../core/errors/errors.js';
import { selectionPattern } from '../../core/fleet/run-pattern.js';
import type { Hash } from '../../core/protocol/types.js';
import { usageError } from '../support/terminal/failure.js';

/** A prune may give up the oldest blocks before they are read. The restore then goes on with a new plan. */
const MOST_PLANS = 5;

export interface Restore extends Watcher, AskedRestore {
  target: BackupTarget;
  warn?(text: string): void;
  /** May throw to refuse a plan. */
  beforeWriting?(lanes: readonly PlannedLane[]): Promise<void>;
}

class PlanAgain extends Error {
  /** `spoilt`: the snapshots that the next plan passes over. */
  constructor(readonly spoilt: Damage[] = []) {
    super();
  }
}

const DEFAULT_LANE_WORDS = [DEFAULT_LANE_NAME, 'default'];

/**
 * The pattern of other commands, and `!PATTERN` for lanes to leave out. The default lane holds what all lanes of a
 * fleet share, so it comes along unless `!default` leaves it out.
 */
function wantedBy(pattern: string): (lane: string) => boolean {
  const parts = pattern.split(',').map((part) => part.trim());
  const named = parts.filter((part) => !part.startsWith('!'));
  const leftOut = parts.filter((part) => part.startsWith('!')).map((part) => part.slice(1));
  const isNamed = selectionPattern(named.length === 0 ? '*' : named.join());
  const isLeftOut = leftOut.length === 0 ? () => false : selectionPattern(leftOut.join());
  return (lane) =>
    lane === DEFAULT_LANE
      ? !leftOut.some((part) => DEFAULT_LANE_WORDS.includes(part))
      : isNamed(lane) && !isLeftOut(lane);
}

/** The first part of a pattern that fits no lane. A slip in one name must not pass for a whole restore. */
function partWithoutLane(pattern: string, names: readonly string[]): string | undefined {
  const parts = pattern.split(',').map((part) => part.trim());
  const fitsNone = (part: string): boolean =>
    !names.some((name) =>
      name === DEFAULT_LANE ? ['*', ...DEFAULT_LANE_WORDS].includes(part) : selectionPattern(part)(name),
    );
  return parts.find((part) => !part.startsWith('!') && fitsNone(part));
}

/** Progress is counted in blocks. Resolves with the range of each restored lane. */
export async function restoreBackup(request: Restore): Promise<PlannedLane[]> {
  const { target, lane, lanes: pattern, toHeight } = request;
  const fits = wantedBy(pattern ?? '*');
  const spoilt: Damage[] = [];
  for (let plans = 1; ; plans++) {
    const listed = new ListedLanes(target);
    const catalog = await withFoundNotes(await requireCatalog(listed.surveyed(), { lane }));
    const lost = catalog.damages.filter(({ of }) => of === 'lane');
    const names = new Set([...catalog.chains, ...lost].map((one) => one.lane));
    const chosen = [...names].filter(fits);
    const unmet = pattern && (chosen.length === 0 ? pattern : partWithoutLane(pattern, [...names]));
    if (unmet !== undefined) throw backupNotFound(target.name, `a lane that matches ${unmet}`);
    if (toHeight !== undefined && chosen.length > 1)
      throw usageError(
        `--to-height needs --lane, because the backup has ${names.size} lanes, each with its own heights`,
        [],
      );
    const isWanted = (name: string): boolean => (lane === undefined ? fits(name) : name === catalog.lane);
    const { lanes, damages, warnings } = await planRestore(catalog, { ...request, isWanted }, spoilt);
    if (damages.length > 0) throw restoreRefused(catalog, request, { planned: lanes, damages });
    if (lanes.some(lacksKeys) && request.acceptsMissingKeys !== true) throw await keysRefused(catalog, request, lanes);
    await request.beforeWriting?.(lanes);
    const { restoreStore } = await import('../../adapters/store/restore.js');
    const mayPlanAgain = plans < MOST_PLANS + spoilt.length;
    try {
      await restoreStore(
        request.dir,
        restoringOf({ ...catalog, target: listed.reading(catalog.chains) }, lanes, { ...request, mayPlanAgain }),
      );
    } catch (error) {
      if (!(error instanceof PlanAgain)) throw error;
      spoilt.push(...error.spoilt);
      continue;
    }
    for (const text of warnings) request.warn?.(text);
    return lanes;
  }
}

function restoringOf(catalog: Catalog, lanes: PlannedLane[], request: Restore & { mayPlanAgain: boolean }): Restoring {
  const { target, signal } = request;
  /** By lane: the hash of its snapshot's block. */
  const hashes = new Map<string, Hash | undefined>();
  const refuse = async (damages: Damage[]): Promise<void> => {
    if (damages.length === 0) return;
    const { chains, tombstones } = await readCatalog(target, { lane: catalog.lane, cache: catalog.cache });
    const floors = new Map(chains.map((chain) => [chain.folder, chain.floor]));
    const isOvertaken = ({ chain }: PlannedLane): boolean =>
      damages.some(({ lane }) => lane === chain.lane) &&
      (tombstones.isPurged(chain.folder) ||
        floorOf({ floor: floors.get(chain.folder) }) > floorOf(chain) ||
        floors.get(chain.folder)?.snapshot !== chain.floor?.snapshot);
    if (request.mayPlanAgain && lanes.some(isOvertaken)) throw new PlanAgain();
    if (request.acceptsMissingSnapshots === true && damages.every(({ snapshot }) => snapshot !== undefined))
      throw new PlanAgain(damages);
    throw restoreRefused(catalog, request, { planned: lanes, damages });
  };
  return {
    key: JSON.stringify([target.name, request.toHeight, request.toTimeMs, String(request.fromHeight)]),
    chains: lanes.map(({ chain, first, height, keysWholeAt }) => ({
      ...chain.note,
      first,
      height,
      // Nobody knows when lost keys leave the window. A recovery from this store warns of them.
      keysWholeAt: Number.isFinite(keysWholeAt) ? keysWholeAt : height + 1,
      revision: chain.history.revision,
    })),
    registry: registryAt(catalog.registry, request.toTimeMs),
    tombstones: tombstonesAt(catalog, request.toTimeMs),
    async *blocks(heads) {
      const wants = lanes.map(({ chain, first, height: to, snapshot }) => {
        const { height, hash } = heads.get(chain.lane)!;
        const parent = height + 1 >= first ? hash : undefined;
        return { chain, from: Math.max(first, height + 1), to, parent, snapshot };
      });
      const total = lanes.reduce((sum, { first, height }) => sum + height - first + 1, 0);
      let done = wants.reduce((sum, { from, to }) => sum - (to - from + 1), total);
      const damages: Damage[] = [];
      for await (const piece of readChains(catalog, wants)) {
        signal.throwIfAborted();
        if ('damage' in piece) damages.push(piece.damage);
        else {
          const { chain, snapshot } = piece.want;
          const hash = snapshot && hashIn(piece.blocks, snapshot.height);
          if (hash !== undefined) hashes.set(chain.lane, hash);
          yield { lane: chain.lane, blocks: piece.blocks };
          request.progress((done += piece.blocks.length), total);
        }
      }
      await refuse(damages);
    },
    async *history() {
      const wants = lanes.map(({ chain, first, height }) => ({ chain, from: first, to: height }));
      for await (const piece of readHistory(catalog, wants)) {
        signal.throwIfAborted();
        const { lane } = piece.want.chain;
        if ('entries' in piece) yield { lane, entries: piece.entries };
        else
          request.warn?.(
            `part of the recorded application state history of ${laneName(lane)} was not restored, because ` +
              `${piece.damaged} is damaged`,
          );
      }
    },
    async snapshots(store) {
      const chosen = lanes.flatMap(({ chain, snapshot }) => (snapshot ? [{ chain, ...snapshot }] : []));
      // A lane may begin right above its snapshot.
      const unread = lanes.flatMap(({ chain, first, snapshot }) =>
        snapshot && !hashes.has(chain.lane) ? [{ chain, snapshot, height: Math.max(first, snapshot.height) }] : [],
      );
      for (const [at, header] of (await headersAt(catalog, unread)).entries()) {
        const { chain, snapshot, height } = unread[at]!;
        hashes.set(chain.lane, height > snapshot.height ? header?.parent : header?.hash);
      }
      const damages: Damage[] = [];
      await eachAhead(chosen, snapshotsAtOnce(target, chosen), async ({ chain, id }) => {
        signal.throwIfAborted();
        const backed = new BackedSnapshots(catalog.target, chain.folder);
        try {
          await manifestIn(backed, id, hashes.get(chain.lane));
          await snapshotFolder(store, { cluster: chain.note.cluster, lane: chain.lane }).install(backed, id);
        } catch (error) {
          signal.throwIfAborted();
          // The backup fails only with a SeqError, so any other is of the new store's disk.
          if (!(error instanceof SeqError)) throw snapshotNotRestored(request.dir, chain.lane, error as Error);
          damages.push(asDamage(error, backed, { lane: chain.lane, id }));
        }
      });
      await refuse(damages);
    },
  };
}
