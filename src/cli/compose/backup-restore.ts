// Joins the plan of a restore, the readers of a backup, and the new store.
import { eachAhead, fewAtOnce } from '../../core/adapters/backup/ahead.js';
import { readCatalog, requireCatalog, type Catalog } from '../../core/adapters/backup/catalog.js';
import { floorOf } from '../../core/adapters/backup/chain-state.js';
import {
  backupDamaged,
  backupNotFound,
  keysMissing,
  laneName,
  type Damage,
} from '../../core/adapters/backup/errors.js';
import { headOf } from '../../core/adapters/backup/holdings.js';
import { asDamage, manifestIn } from '../../core/adapters/backup/prove-snapshots.js';
import { readHistory } from '../../core/adapters/backup/read-history.js';
import { headersAt, readChains } from '../../core/adapters/backup/read.js';
import { planRestore, type PlannedLane, type RestoreWish } from '../../core/adapters/backup/restore-plan.js';
import { BackedSnapshots } from '../../core/adapters/backup/snapshots.js';
import type { BackupTarget, Watcher } from '../../core/adapters/backup/target.js';
import { snapshotFolder } from '../../core/adapters/snapshot/folder.js';
import type { Restoring } from '../../core/adapters/store/restore.js';
import type { SeqError } from '../../core/base/errors.js';
import { seq, type NextStep } from '../../core/base/steps.js';
import { lanePattern } from '../../core/fleet/pattern.js';
import { usageError } from '../support/failure.js';

/** A prune may give up the oldest blocks before they are read. The restore then goes on with a new plan. */
const MOST_PLANS = 5;
/** More damaged lanes than these are not left out by a printed command. */
const MOST_LEFT_OUT = 50;

export interface Restore extends Watcher, Omit<RestoreWish, 'isWanted'> {
  target: BackupTarget;
  dir: string;
  /** Every lane without these two. */
  lane?: string | undefined;
  lanes?: string | undefined;
  acceptsMissingKeys?: boolean;
  warn?(text: string): void;
}

class Overtaken extends Error {}

/**
 * The pattern of other commands, and `!PATTERN` for lanes to leave out. The default lane holds what all lanes of a
 * fleet share, so it comes along unless `!default` leaves it out.
 */
function wantedBy(pattern: string): (lane: string) => boolean {
  const parts = pattern.split(',').map((part) => part.trim());
  const named = parts.filter((part) => !part.startsWith('!'));
  const leftOut = parts.filter((part) => part.startsWith('!')).map((part) => part.slice(1));
  const isNamed = lanePattern(named.length === 0 ? '*' : named.join());
  const isLeftOut = leftOut.length === 0 ? () => false : lanePattern(leftOut.join());
  return (lane) => (lane === '' ? !leftOut.includes('default') : isNamed(lane) && !isLeftOut(lane));
}

/** Progress is counted in blocks. Resolves with the range of each restored lane. */
export async function restoreBackup(request: Restore): Promise<PlannedLane[]> {
  const { target, lane, lanes: pattern, toHeight } = request;
  const fits = wantedBy(pattern ?? '*');
  for (let plans = 1; ; plans++) {
    const catalog = await requireCatalog(target, { lane });
    const names = new Set([...catalog.chains.map((chain) => chain.lane), ...catalog.savedLanes]);
    const chosen = [...names].filter(fits);
    const isOnlyDefault =
      chosen.every((name) => name === '') && !pattern?.split(',').some((part) => /^(\*|default|!.*)$/.test(part));
    if (pattern !== undefined && (chosen.length === 0 || isOnlyDefault))
      throw backupNotFound(target.name, `a lane that fits ${pattern}`);
    if (toHeight !== undefined && chosen.length > 1)
      throw usageError(`--to-height needs --lane: the backup has ${names.size} lanes, each with its own heights`, []);
    const isWanted = (name: string): boolean => (lane === undefined ? fits(name) : name === catalog.lane);
    const { lanes, damages, warnings } = await planRestore(catalog, { ...request, isWanted });
    if (damages.length > 0) throw refusal(request, lanes, damages);
    const short = lanes.find(({ height, keysWholeAt }) => height < keysWholeAt);
    if (short && request.acceptsMissingKeys !== true)
      throw keysMissing(target.name, request.dir, { ...short, lane: short.chain.lane }, headOf(short.chain));
    const { restoreStore } = await import('../../core/adapters/store/restore.js');
    try {
      await restoreStore(request.dir, restoringOf(catalog, lanes, { ...request, mayPlanAgain: plans < MOST_PLANS }));
    } catch (error) {
      if (error instanceof Overtaken) continue;
      throw error;
    }
    for (const text of warnings) request.warn?.(text);
    return lanes;
  }
}

/** It offers the sound lanes, because no store is made without a lane unless the operator has asked for that. */
function refusal(request: Restore, planned: readonly PlannedLane[], damages: Damage[]): SeqError {
  const { target, dir, lanes = '*', fromHeight, toTimeMs } = request;
  const damaged = new Set(damages.map(({ lane }) => lane));
  const hasSound = planned.some(({ chain }) => !damaged.has(chain.lane)) && damages.every(({ of }) => of !== 'round');
  const others: NextStep = seq('backup restore', target.name, {
    store: dir,
    lanes: [lanes, ...[...damaged].map((lane) => `!${lane || 'default'}`)].join(),
    'from-height': fromHeight === Infinity ? 'head' : fromHeight,
    'to-time': toTimeMs === undefined ? undefined : new Date(toTimeMs).toISOString(),
    'accept-missing-keys': request.acceptsMissingKeys,
  });
  return backupDamaged(target.name, damages, hasSound && damaged.size <= MOST_LEFT_OUT ? [others] : []);
}

function restoringOf(catalog: Catalog, lanes: PlannedLane[], request: Restore & { mayPlanAgain: boolean }): Restoring {
  const { target, signal } = request;
  const refuse = async (damages: Damage[]): Promise<void> => {
    if (damages.length === 0) return;
    const { chains } = await readCatalog(target, { lane: catalog.lane, cache: catalog.cache });
    const floors = new Map(chains.map((chain) => [chain.folder, chain.floor]));
    const isOvertaken = ({ chain }: PlannedLane): boolean =>
      damages.some(({ lane }) => lane === chain.lane) &&
      (floorOf({ floor: floors.get(chain.folder) }) > floorOf(chain) ||
        floors.get(chain.folder)?.snapshot !== chain.floor?.snapshot);
    throw request.mayPlanAgain && lanes.some(isOvertaken) ? new Overtaken() : refusal(request, lanes, damages);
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
    registry: catalog.registry,
    async *blocks(heads) {
      const wants = lanes.map(({ chain, first, height: to }) => {
        const { height, hash } = heads.get(chain.lane)!;
        return height + 1 >= first ? { chain, from: height + 1, to, parent: hash } : { chain, from: first, to };
      });
      const total = lanes.reduce((sum, { first, height }) => sum + height - first + 1, 0);
      let done = wants.reduce((sum, { from, to }) => sum - (to - from + 1), total);
      const damages: Damage[] = [];
      for await (const piece of readChains(catalog, wants)) {
        signal.throwIfAborted();
        if ('damage' in piece) damages.push(piece.damage);
        else {
          yield { lane: piece.want.chain.lane, blocks: piece.blocks };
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
        else request.warn?.(`a part of the history of ${laneName(lane)} is left out: ${piece.damaged} is damaged`);
      }
    },
    async snapshots(store) {
      const chosen = lanes.flatMap(({ chain, snapshot }) => (snapshot ? [{ chain, ...snapshot }] : []));
      const headers = await headersAt(catalog, chosen);
      const damages: Damage[] = [];
      await eachAhead(chosen.entries(), Math.min(4, fewAtOnce(target)), async ([at, { chain, id }]) => {
        signal.throwIfAborted();
        const backed = new BackedSnapshots(target, chain.folder);
        try {
          await backed.list();
          await manifestIn(backed, id, headers[at]?.hash);
          await snapshotFolder(store, { cluster: chain.note.cluster, lane: chain.lane }).install(backed, id);
        } catch (error) {
          damages.push(asDamage(error, backed, { lane: chain.lane, id }));
        }
      });
      await refuse(damages);
    },
  };
}
