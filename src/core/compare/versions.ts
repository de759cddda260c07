// Groups the copies of one height into versions, and compares each version with the committed one.
import { asBuffer, itemCountOf } from '../format/chain/items.js';
import { likeliestWriter } from '../inspect/stream/matrix.js';
import type { Clock } from '../ports/ports.js';
import { diffHeaders, diffPayloads, listPayload } from './block-diff.js';
import { firstEpochOf } from './holders.js';
import type { Payload } from './payload.js';
import type { BlockVersion, Holder, VersionHeader } from './types.js';

export interface FoundCopy extends VersionHeader {
  holder: Holder;
  data: Uint8Array | undefined;
  /** Its hash matches its content. */
  isIntact: boolean;
  /** Its letter in the table of heights. */
  letter?: string | undefined;
}

export interface DecodedVersion {
  version: BlockVersion;
  payload: Payload | undefined;
}

export interface VersionOptions {
  /** Null if no block is known to be committed. */
  committedHash: string | null;
  decode(bytes: Uint8Array): Payload;
  withData: boolean;
  clock: Clock;
}

/** For the search of the shortest differences in all versions. Everything else takes linear time. */
const DIFF_TIMEOUT_MS = 1000;

export function compareVersions(copies: readonly FoundCopy[], options: VersionOptions): DecodedVersion[] {
  const { clock, withData } = options;
  const all = nameGroups(groupCopies(copies), options.committedHash).map(([name, group]) =>
    toVersion(name, group, options),
  );
  const intact = all.filter(({ version }) => version.state !== 'damaged');
  const reference = all.find(({ version }) => version.state === 'committed') ?? intact[0] ?? all[0];
  let deadline: number | undefined;
  const remainingMs = (): number => (deadline ??= clock.now() + DIFF_TIMEOUT_MS) - clock.now();
  for (const { version, payload } of all) {
    const original = version.state === 'damaged' ? intact.find((one) => isCopyOf(version, one.version)) : undefined;
    const base = original ?? reference!;
    version.copyOf = original?.version.name;
    if (base.version !== version)
      version.difference = {
        base: base.version.name,
        header: diffHeaders(base.version, version, original !== undefined),
        payload: base.payload && payload ? diffPayloads(base.payload, payload, { withData, remainingMs }) : null,
      };
    else if (all.length === 1 && withData && payload) version.content = listPayload(payload);
  }
  return all;
}

function groupCopies(copies: readonly FoundCopy[]): FoundCopy[][] {
  const groups: FoundCopy[][] = [];
  for (const copy of copies) {
    const group = groups.find(([first]) => isSameVersion(first!, copy));
    if (group) group.push(copy);
    else groups.push([copy]);
  }
  return groups;
}

function isSameVersion(one: FoundCopy, other: FoundCopy): boolean {
  if (one.hash !== other.hash || one.isIntact !== other.isIntact) return false;
  return one.isIntact || (diffHeaders(one, other, false).length === 0 && hasSameData(one, other));
}

/** Either the hash has survived the damage, or everything else has. */
function isCopyOf(damaged: BlockVersion, intact: BlockVersion): boolean {
  return damaged.hash === intact.hash || (damaged.timestamp === intact.timestamp && hasSameData(damaged, intact));
}

function hasSameData(one: Pick<FoundCopy, 'data'>, other: Pick<FoundCopy, 'data'>): boolean {
  return one.data !== undefined && other.data !== undefined && asBuffer(one.data).equals(other.data);
}

/** Sorted by name. A is reserved for the committed block, even if no copy of it was found. */
function nameGroups(groups: FoundCopy[][], committedHash: string | null): [string, FoundCopy[]][] {
  const named = new Map<string, FoundCopy[]>();
  const isCommitted = ([first]: FoundCopy[]): boolean => first!.isIntact && first!.hash === committedHash;
  const unnamed = groups.filter((group) => {
    const letter = group.find((copy) => copy.letter !== undefined)?.letter;
    return letter === undefined || named.getOrInsert(letter, group) !== group;
  });
  for (const group of unnamed.sort((a, b) => Number(isCommitted(b)) - Number(isCommitted(a)))) {
    let position = committedHash === null || isCommitted(group) ? 0 : 1;
    while (named.has(nameAt(position))) position += 1;
    named.set(nameAt(position), group);
  }
  return [...named].sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }));
}

function nameAt(position: number): string {
  return position < 26 ? String.fromCharCode(65 + position) : `Z${position - 25}`;
}

/** A repair makes no blocks, so it is never the answer. */
function findWriter(group: readonly FoundCopy[]): string {
  const epoch = firstEpochOf(group.map(({ holder }) => holder));
  return likeliestWriter(group.filter(({ holder }) => holder.epoch === epoch).map(({ writer }) => writer)) ?? '';
}

function toVersion(name: string, group: FoundCopy[], options: VersionOptions): DecodedVersion {
  const { committedHash } = options;
  const { height, hash, parent, timestamp, size, isIntact } = group[0]!;
  const data = group.find((copy) => copy.data !== undefined)?.data;
  const payload = data && options.decode(data);
  const intactState = committedHash === null ? 'undecided' : hash === committedHash ? 'committed' : 'uncommitted';
  return {
    payload,
    version: {
      name,
      state: isIntact ? intactState : 'damaged',
      height,
      hash,
      parent,
      timestamp,
      writer: findWriter(group),
      size,
      holders: group.map(({ holder }) => holder),
      data,
      itemCount: payload?.items?.length ?? ((data && itemCountOf(data)) || null),
    },
  };
}
