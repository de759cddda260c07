// Leaves the result of a check on the nodes, so that `seq status` shows damage until it is cured, whoever has found it.
// A node that refuses the record, as it does for a user with read-only rights, does not affect the check.
import { isDeepStrictEqual } from 'node:util';
import { mapConcurrently } from '../base/concurrency.js';
import {
  checkField,
  checksIn,
  checkText,
  type CopyCheck,
  type FoundDamage,
} from '../format/node-records/copy-check.js';
import type { Verified } from '../inspect/stream/verify.js';
import { askAll } from '../nodes/ask-all.js';
import { clusterIn, readViews, type LaneNodes } from '../nodes/discovery/mistaken-init.js';
import type { NodePort } from '../ports/ports.js';
import type { Height } from '../protocol/types.js';
import { isUnchecked, type LaneCopy } from './lane-copy.js';

const LANES_AT_ONCE = 8;

type Nodes = Pick<LaneNodes, 'nodes' | 'limitMs' | 'clock'>;
type Result = Omit<CopyCheck, 'atMs'>;
type Heights = { from: Height; to: Height };

export interface CopiesContext extends Omit<Nodes, 'nodes'> {
  /** Ports that accept any generation of the lane, and need no closing. */
  openLane(lane: string): NodePort[];
  /** The spelling of a backup's target that is the same in every working directory. */
  absoluteTarget(target: string): string;
  isStoreOf(dir: string, id: string): boolean;
}

/**
 * Records the damaged blocks of a lane's nodes, and withdraws earlier damage in the heights that were read. It writes
 * nothing unless that changes a record. A node that is not admitted is left out, because it shows its own state.
 */
export async function rememberNodes(at: Nodes, verified: Verified): Promise<void> {
  const { view, range, nodes, narrowed } = verified;
  const { checks = [], incarnations = {} } = view;
  if (range === null || range.from > range.to) return;
  const read = nodes.filter(({ id, verified: isRead }) => isRead && id in incarnations).map(({ id }) => id);
  const results = [...nodes.map(({ id }) => id).filter((id) => id in incarnations), ''].flatMap((name): Result[] => {
    const earlier = checks.find((one) => one.kind === 'node' && one.name === name)?.damage;
    const isRead = name === '' ? !narrowed && read.length === view.configured : read.includes(name);
    const found = damageOn(name, verified, name === '' ? incarnations : { [name]: incarnations[name]! });
    const damage = joinDamage(isRead && earlier ? outside(earlier, range) : earlier, found);
    return isDeepStrictEqual(damage?.heights, earlier?.heights) ? [] : [{ kind: 'node', name, damage }];
  });
  await writeResults({ ...at, cluster: view.cluster }, results, checks);
}

function damageOn(node: string, verified: Verified, incarnations: Record<string, string>): FoundDamage | undefined {
  const { violations, total, range } = verified;
  const own = violations.filter((one) => one.node === node && one.height !== null);
  const [first] = own;
  if (first === undefined) return undefined;
  const to = total > violations.length ? range!.to : own.at(-1)!.height!;
  return { code: first.code, why: first.witness, heights: { from: first.height!, to }, incarnations };
}

/** A record has one range of heights, so a check can only shorten it at either end. */
function outside(damage: FoundDamage, read: Heights): FoundDamage | undefined {
  let { from, to } = damage.heights!;
  if (read.from <= from) from = Math.max(from, read.to + 1);
  if (read.to >= to) to = Math.min(to, read.from - 1);
  return from > to ? undefined : { ...damage, heights: { from, to } };
}

function joinDamage(earlier: FoundDamage | undefined, found: FoundDamage | undefined): FoundDamage | undefined {
  if (earlier === undefined || found === undefined) return earlier ?? found;
  const lower = earlier.heights!.from < found.heights!.from ? earlier : found;
  return { ...lower, heights: { from: lower.heights!.from, to: Math.max(earlier.heights!.to, found.heights!.to) } };
}

/**
 * Records what a command has found in backups and in store directories. A running sequencer reports its own store.
 * `isCompared` is false if a backup was checked alone, which cannot withdraw what only a comparison shows.
 */
export async function rememberCopies(
  copies: readonly LaneCopy[],
  context: CopiesContext,
  { isCompared = true } = {},
): Promise<void> {
  const byLane = Map.groupBy(copies, ({ lane }) => lane);
  const backups = copies.filter(({ location }) => location.kind === 'backup');
  const targets = new Set(backups.map(({ location }) => location.name));
  const read = new Set(backups.filter(({ ranges }) => ranges.length > 0).map(({ location }) => location.name));
  const lanes = [...byLane.keys()].filter((lane) => lane !== null);
  await mapConcurrently(lanes, LANES_AT_ONCE, async (lane) => {
    const at = { ...context, nodes: context.openLane(lane) };
    const views = (await readViews(at)).filter(({ admission }) => admission === 'admitted');
    // A backup may hold lanes that the nodes no longer have.
    if (views.length === 0) return;
    const own = [...byLane.get(lane)!, ...(byLane.get(null) ?? [])];
    const earlier = checksIn(views);
    const ofBackups = [...targets].flatMap((target) => {
      const held = own.filter(({ location }) => location.kind === 'backup' && location.name === target);
      const name = context.absoluteTarget(target);
      const results = backupResults(name, held, read.has(target));
      return isCompared ? results : keepUncured(results, backupDamageIn(earlier, name), held);
    });
    const ids = new Set(views.flatMap(({ sequencers, absent = [] }) => [...sequencers, ...absent].map(({ id }) => id)));
    const ofStores = [...ids].flatMap((id) => {
      const held = own.filter(({ location }) => location.kind === 'store' && context.isStoreOf(location.name, id));
      return storeResults(id, held);
    });
    const results = [...ofBackups, ...ofStores].filter((result) => isNews(result, earlier));
    await writeResults({ ...at, cluster: clusterIn(views) }, results, earlier);
  });
}

/** Limits the results of a backup that was checked alone to what such a check can know. */
function keepUncured(results: Result[], earlier: FoundDamage | undefined, copies: readonly LaneCopy[]): Result[] {
  if (earlier === undefined) return results;
  if (earlier.backup === undefined) return [];
  const { minHeight } = earlier.backup;
  if (copies.some(({ ranges }) => (ranges.at(-1)?.to ?? 0) >= minHeight)) return results;
  return results.flatMap(({ damage, ...result }) =>
    damage?.backup ? { ...result, damage: { ...damage, backup: { ...damage.backup, minHeight } } } : [],
  );
}

function backupDamageIn(checks: readonly CopyCheck[], name: string): FoundDamage | undefined {
  return checks.find((one) => one.kind === 'backup' && one.name === name)?.damage;
}

/** The damage that the nodes remember of a backup, in any of these lanes. */
export async function recallBackupDamage(
  target: string,
  lanes: readonly string[],
  context: CopiesContext,
): Promise<FoundDamage[]> {
  const found = await mapConcurrently(lanes, LANES_AT_ONCE, async (lane) => {
    const views = await readViews({ ...context, nodes: context.openLane(lane) });
    return backupDamageIn(checksIn(views), context.absoluteTarget(target));
  });
  return found.filter((damage) => damage !== undefined);
}

/** A copy that has never been damaged gets no record, so that the records do not grow with every target. */
function isNews(result: Result, earlier: readonly CopyCheck[]): boolean {
  if (result.kind === 'backup-read' || result.damage !== undefined) return true;
  return earlier.some((one) => one.damage !== undefined && checkField(one) === checkField(result));
}

function backupResults(name: string, copies: readonly LaneCopy[], wasRead: boolean): Result[] {
  const damage = damageIn(copies);
  const isGone = copies.some(({ problems }) => problems.some(({ code }) => code === 'BACKUP_NOT_FOUND'));
  if (damage || isGone) return [{ kind: 'backup', name, damage }];
  if (!wasRead || copies.some((copy) => copy.ranges.length === 0 && isUnchecked(copy))) return [];
  const intact: Result = { kind: 'backup', name };
  return copies.some(isUnchecked) ? [intact] : [intact, { kind: 'backup-read', name }];
}

function storeResults(id: string, copies: readonly LaneCopy[]): Result[] {
  const damage = damageIn(copies);
  return damage || (copies.length > 0 && !copies.some(isUnchecked)) ? [{ kind: 'store', name: id, damage }] : [];
}

function damageIn(copies: readonly LaneCopy[]): FoundDamage | undefined {
  const damaged = copies.flatMap(({ problems }) => problems).filter(({ result }) => result === 'damaged');
  const problem = damaged.find(({ backup }) => backup === undefined) ?? damaged[0];
  if (problem === undefined) return undefined;
  const faults = damaged.flatMap(({ backup }) => backup ?? []);
  const backup = problem.backup && {
    files: [...new Set(faults.flatMap(({ files }) => files))],
    minHeight: faults.reduce((max, { minHeight }) => Math.max(max, minHeight), 0),
  };
  return { code: problem.code, why: problem.why, backup };
}

async function writeResults(
  at: Nodes & { cluster: string },
  results: readonly Result[],
  earlier: readonly CopyCheck[],
): Promise<void> {
  for (const result of results) {
    const id = checkField(result);
    // The clock of the earlier writer may be ahead of this one.
    const minVersion = (earlier.find((one) => checkField(one) === id)?.atMs ?? 0) + 1;
    const mark = checkText({ ...result, atMs: Math.max(minVersion, Math.floor(at.clock.wall())) });
    await askAll(
      at.nodes,
      (node) => node.call({ script: 'note_cordon', checksOf: at.cluster, id, mark }, at.limitMs),
      at,
    );
  }
}
