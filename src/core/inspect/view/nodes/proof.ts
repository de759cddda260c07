// Determines which block the nodes' heads prove to be committed (docs/PROTOCOL.md sections 7 and 9). Pure. There are
// exactly two proofs. Either q admitted nodes have the same (height, epoch, hash) as their head, or an entry stands on
// top of the block (I5). The holders say what q is (protocol/copies.ts). At the head, copies of different epochs are
// not added up. A node whose data is in doubt never has a vote, but its entries count for I5.
import { quorumOf } from '../../../timings/config.js';
import { enoughCopies, type Shown } from '../../../protocol/copies.js';
import type { Entry, Epoch, Hash, HeadFacts, Height } from '../../../protocol/types.js';

export interface ProofNode {
  id: string;
  admitted: boolean;
  facts: HeadFacts;
  /** The configuration that it showed together with its head. Null: it knows none. */
  shown: Shown | null;
  /** The entry at its head, when it was read. */
  headEntry: Entry | null;
  /** Of a node that is behind: the committed block at the height of its head, read from another node. */
  chainEntry?: Entry | undefined;
}

export interface Committed {
  height: Height;
  /** Null when the height is proven but its hash could not be read. */
  hash: Hash | null;
}

/** An entry above the committed head that is on fewer than q nodes. */
export interface Pending {
  height: Height;
  hash: Hash;
  epoch: Epoch;
  /** Ids of the admitted nodes that hold exactly this entry. */
  nodes: string[];
  /** Whether a quorum may have accepted it. A node that is unreachable or not admitted may have been one of them. */
  mayBeCommitted: boolean;
}

export interface Conflict {
  height: Height;
  why: string;
  nodes: string[];
}

/** The lowest height at which a node and a reference node were seen to hold different blocks (forks.ts). */
export interface Fork {
  node: string;
  reference: string;
  height: Height;
  hash: Hash;
  referenceHash: Hash;
  /** False: the parents differ too, but they are trimmed or could not be read. */
  isFirst: boolean;
  /** The number of heights at which the two nodes differ. */
  length: number;
}

export interface Proof {
  committed: Committed | null;
  pending: Pending | null;
  conflicts: Conflict[];
  /** True when a head entry that was not read would settle a hash, or prove another block at the committed height. */
  wantsHeadEntries: boolean;
}

export function proveCommitted(nodes: readonly ProofNode[], configured: number): Proof {
  const quorum = quorumOf(configured);
  const enough = enoughCopies(new Map(nodes.map(({ id, shown }) => [id, shown])), configured);
  const claims: { height: Height; hash: Hash | null; nodes: string[] }[] = [];
  const groups = groupHeads(nodes.filter((n) => n.admitted && n.facts.head > n.facts.floor));

  for (const node of nodes) {
    const { head, floor, floorHash } = node.facts;
    claims.push({ height: floor, hash: floorHash === '' ? null : floorHash, nodes: [node.id] });
    if (head > floor) {
      const parent = node.headEntry?.parent ?? (head - 1 === floor && floorHash !== '' ? floorHash : null);
      claims.push({ height: head - 1, hash: parent, nodes: [node.id] });
    }
  }
  for (const group of groups) {
    if (enough(group.nodes, group.epoch)) {
      claims.push({ height: group.height, hash: group.hash, nodes: group.nodes });
    }
  }

  const height = claims.length === 0 ? null : Math.max(...claims.map((c) => c.height));
  const hash = claims.find((c) => c.height === height && c.hash !== null)?.hash ?? null;
  const committed = height === null ? null : { height, hash };
  const above = groups
    .filter((g) => committed === null || g.height > committed.height)
    .sort((a, b) => b.height - a.height || b.epoch - a.epoch)[0];
  const pending =
    above === undefined
      ? null
      : {
          height: above.height,
          hash: above.hash,
          epoch: above.epoch,
          nodes: above.nodes,
          mayBeCommitted: configured - nodes.filter((node) => isKnownToLack(node, above)).length >= quorum,
        };
  return {
    committed,
    pending,
    conflicts: findConflicts([...claims, ...nodes.flatMap((node) => provenAhead(node, nodes))], groups),
    wantsHeadEntries:
      committed !== null &&
      (hash === null || nodes.some(({ facts, headEntry }) => facts.head > committed.height && headEntry === null)),
  };
}

/** Only an admitted node remembers all that it accepted. A copy from another epoch may have replaced an earlier one. */
function isKnownToLack({ admitted, facts }: ProofNode, block: HeadGroup): boolean {
  return admitted && facts.headHash !== block.hash;
}

/** What the longer chain proves at the head of a node that is behind, and just below it. */
function provenAhead({ chainEntry }: ProofNode, all: readonly ProofNode[]) {
  if (chainEntry === undefined) return [];
  const { height, hash, parent } = chainEntry;
  const nodes = all.filter(({ admitted, facts }) => admitted && facts.head > height).map(({ id }) => id);
  return [
    { height, hash, nodes },
    { height: height - 1, hash: parent, nodes },
  ];
}

interface HeadGroup {
  height: Height;
  epoch: Epoch;
  hash: Hash;
  nodes: string[];
}

function groupHeads(nodes: readonly ProofNode[]): HeadGroup[] {
  const groups = new Map<string, HeadGroup>();
  for (const { id, facts } of nodes) {
    const key = `${facts.head} ${facts.headEpoch} ${facts.headHash}`;
    const group = groups.get(key) ?? { height: facts.head, epoch: facts.headEpoch, hash: facts.headHash, nodes: [] };
    group.nodes.push(id);
    groups.set(key, group);
  }
  return [...groups.values()];
}

/** I2 is broken: two blocks under one epoch. I4 is broken: two proofs at one height name different blocks. */
function findConflicts(
  claims: { height: Height; hash: Hash | null; nodes: string[] }[],
  groups: HeadGroup[],
): Conflict[] {
  const conflicts: Conflict[] = [];
  for (const [i, a] of groups.entries()) {
    for (const b of groups.slice(i + 1)) {
      if (a.height === b.height && a.epoch === b.epoch && a.hash !== b.hash) {
        conflicts.push({
          height: a.height,
          nodes: [...a.nodes, ...b.nodes],
          why: `two blocks were written in epoch ${a.epoch} (${copyText(a)}; ${copyText(b)})`,
        });
      }
    }
  }
  const known = new Map<Height, { hash: Hash; nodes: string[] }>();
  for (const { height, hash, nodes } of claims) {
    if (hash === null) continue;
    const first = known.get(height);
    if (first === undefined) known.set(height, { hash, nodes });
    else if (first.hash !== hash)
      conflicts.push({ height, nodes: [...first.nodes, ...nodes], why: bothCommitted(first, { hash, nodes }) });
  }
  return conflicts;
}

/**
 * Adds the start of every fork that is longer than one block. On both sides a successor proves the first differing
 * block (I5), so neither is an orphan. The lowest height comes first.
 */
export function withForks(conflicts: Conflict[], forks: readonly Fork[]): Conflict[] {
  const starts = forks
    .filter(({ length, isFirst }) => length > 1 || !isFirst)
    .map(({ node, reference, height, hash, referenceHash, isFirst }) => ({
      height,
      nodes: [reference, node],
      why:
        bothCommitted({ hash: referenceHash, nodes: [reference] }, { hash, nodes: [node] }) +
        (isFirst ? '' : '; the fork starts lower, where the blocks could not be read'),
    }));
  const others = conflicts.filter(({ height }) => !starts.some((start) => start.height === height));
  return [...starts, ...others].sort((a, b) => a.height - b.height);
}

interface Copies {
  hash: Hash;
  nodes: readonly string[];
}

function bothCommitted(a: Copies, b: Copies): string {
  return `two different blocks count as committed (${copyText(a)}; ${copyText(b)})`;
}

function copyText({ hash, nodes }: Copies): string {
  return `${hash.slice(0, 12)} on ${nodes.join(', ')}`;
}
