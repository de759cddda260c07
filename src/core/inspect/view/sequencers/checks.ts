// The checks of a lane's copies: the damage that is remembered and not cured yet, and when each copy was last found
// intact. Pure.
import { checksIn, type CopyCheck, type FoundDamage } from '../../../format/node-records/copy-check.js';
import type { NodeView } from '../../../protocol/types.js';
import { duration } from '../../../text/duration.js';
import { isRunning, type AbsentSequencer, type SequencerRow } from './presence.js';

/** Its `damage` is absent if the lane shows that it was cured. */
export interface ReportedCheck extends CopyCheck {
  ageMs: number;
}

/** How long ago each copy was last found intact. Null: it has not been verified yet. */
export interface VerifiedAges {
  nodesMs: number | null;
  stores: { id: string; ageMs: number | null }[];
  /** Absent if no sequencer writes a backup, and none was verified. */
  backupMs?: number | null | undefined;
}

interface Lane {
  sequencers: readonly SequencerRow[];
  absent: readonly AbsentSequencer[];
  checks?: readonly ReportedCheck[] | undefined;
}

type Members = ReadonlyMap<string, NodeView | undefined>;

/** `members` has every member of the lane, with its view if it has responded. */
export function reportChecks(members: Members, lane: Lane): ReportedCheck[] | undefined {
  const views = [...members.values()].filter((view) => view !== undefined);
  if (views.every(({ checks }) => checks === undefined)) return undefined;
  const nowMs = Math.max(...views.map(({ timeMs }) => timeMs));
  return checksIn(views).map((check) => {
    const { kind, name, atMs, damage } = check;
    const ageMs = Math.max(0, nowMs - atMs);
    if (damage && kind === 'node') return { ...check, ageMs, damage: remainingOnNodes(damage, members) };
    return { ...check, ageMs, damage: kind === 'store' && !isStoreInDoubt(name, ageMs, lane) ? undefined : damage };
  });
}

/** Damage leaves a node when the node is rebuilt, replaced or removed, or trims the blocks. */
function remainingOnNodes(damage: FoundDamage, members: Members): FoundDamage | undefined {
  const { heights, incarnations = {} } = damage;
  const nodes = Object.keys(incarnations);
  const isGone = (id: string): boolean =>
    !members.has(id) || (members.get(id)?.incarnation ?? incarnations[id]) !== incarnations[id];
  if (heights === undefined || nodes.length === 0 || nodes.some(isGone)) return undefined;
  const floors = nodes.flatMap((id) => members.get(id)?.floor ?? []);
  const from = Math.max(heights.from, floors.length === 0 ? 0 : Math.min(...floors) + 1);
  return from > heights.to ? undefined : { ...damage, heights: { from, to: heights.to } };
}

/** The store's sequencer is still expected, and has not found it intact since the check. */
function isStoreInDoubt(id: string, ageMs: number, { sequencers, absent }: Lane): boolean {
  const row = sequencers.find((one) => one.id === id);
  return row ? (row.storeVerifiedAgeMs ?? Infinity) > ageMs : absent.some((one) => one.id === id);
}

export function verifiedAges({ sequencers, checks }: Lane): VerifiedAges {
  const ofNodes = sequencers.flatMap(({ nodesVerifiedAgeMs }) => nodesVerifiedAgeMs ?? []);
  const backupMs = checks?.find(({ kind }) => kind === 'backup-read')?.ageMs;
  return {
    nodesMs: ofNodes.length === 0 ? null : Math.min(...ofNodes),
    stores: sequencers
      .filter(isRunning)
      .map(({ id, storeVerifiedAgeMs = null }) => ({ id, ageMs: storeVerifiedAgeMs })),
    backupMs: backupMs ?? (sequencers.some(({ backup }) => backup) ? null : undefined),
  };
}

/**
 * For several lanes, it gives the oldest check of each kind of copy. The times of the nodes and the stores are those of
 * the scrub, and only a command reads a backup. Empty until some copy has been verified.
 */
export function verifiedText(lanes: readonly VerifiedAges[]): string {
  const stores = lanes.flatMap((lane) => lane.stores);
  const ofStores =
    lanes.length === 1
      ? stores.map(({ id, ageMs }) => ({ name: id, ages: [ageMs] }))
      : [{ name: 'stores', ages: stores.map(({ ageMs }) => ageMs) }];
  const copies = [{ name: 'nodes', ages: lanes.map(({ nodesMs }) => nodesMs) }, ...ofStores].filter(
    ({ ages }) => ages.length > 0,
  );
  const ofBackups = lanes.map(({ backupMs }) => backupMs).filter((ageMs) => ageMs !== undefined);
  if ([...copies.flatMap(({ ages }) => ages), ...ofBackups].every((ageMs) => ageMs === null)) return '';
  const scrubbed = `scrubbed: ${copies.map(({ name, ages }) => `${name} ${oldestText(ages, 'not yet')}`).join(', ')}`;
  if (ofBackups.length === 0) return scrubbed;
  return `${scrubbed}; backup verified: ${oldestText(ofBackups, 'never (run seq verify)')}`;
}

function oldestText(ages: readonly (number | null)[], ifNone: string): string {
  const known = ages.filter((ageMs) => ageMs !== null);
  if (known.length === 0) return ifNone;
  if (known.length < ages.length) return 'partly';
  return `${duration(known.reduce((a, b) => Math.max(a, b)))} ago`;
}
