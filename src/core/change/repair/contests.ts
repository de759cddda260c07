// Decides which block stays at each contested height of a repair (docs/PROTOCOL.md section 9). A pending block follows
// the rule of the next term. Only an operator decides a conflict, and never against a store. Pure.
import { SeqError } from '../../errors/errors.js';
import { seq } from '../../errors/steps.js';
import type { Hash, Height } from '../../protocol/types.js';
import { sequencerLeads, type RepairEvidence } from './evidence.js';
import type { Contest, Copy } from './scan.js';
import { refuseSilentStores, type SilentStores } from './store-copies.js';

export interface RepairWish extends SilentStores {
  /** Hashes, or their first digits. */
  choose: readonly string[];
}

export interface ChosenBlock {
  height: Height;
  hash: Hash;
  holders: string[];
}

interface Resolution {
  /** The head that every node will hold. */
  goal: { height: Height; hash: Hash };
  /** The conflicts for which the operator has not chosen a block. */
  conflicts: Contest[];
  /** One of those is at the head, so a term of the repair would have to decide it. */
  isHeadUndecided: boolean;
  /** The nodes whose stream is set aside, because it has a block that does not stay. */
  replaced: Map<string, { height: Height; why: string }>;
  /** The nodes whose newest block conflicts with the chain. A term quarantines them, so they have no vote. */
  rivals: Set<string>;
}

export function resolveContests(evidence: RepairEvidence, chosen: readonly ChosenBlock[]): Resolution {
  const { nodes, top, chain } = evidence;
  const leads = sequencerLeads(evidence.view);
  const resolution: Resolution = {
    goal: top,
    conflicts: [],
    isHeadUndecided: false,
    replaced: new Map(),
    rivals: new Set(),
  };
  for (const contest of evidence.contests) {
    const { height, kind, copies } = contest;
    const choice = chosen.find((one) => one.height === height);
    const isOpen = kind === 'conflict' && choice === undefined;
    const atHead = nodes.every(({ view }) => view === null || view.admission !== 'admitted' || view.head <= height);
    const hash = choice?.hash ?? (atHead && !isOpen ? undefined : chain.get(height)) ?? winner(contest).hash;
    if (isOpen) resolution.conflicts.push(contest);
    if (atHead && !leads) {
      if (isOpen) resolution.isHeadUndecided = true;
      else resolution.goal = { height, hash };
      continue;
    }
    for (const copy of copies.filter((one) => one.hash !== hash)) {
      const why =
        `it holds block ${copy.hash.slice(0, 8)} at height ${height}, ` + `but block ${hash.slice(0, 8)} was chosen`;
      for (const { id, view } of nodes.filter((node) => copy.nodes.includes(node.id))) {
        if (!isOpen) resolution.replaced.set(id, { height, why });
        if (kind === 'conflict' && view?.head === height) resolution.rivals.add(id);
      }
    }
  }
  return resolution;
}

/** A claimant adopts the copy of the highest epoch. With one epoch only, the block with most copies counts. */
function winner(contest: Contest): Copy {
  return [...contest.copies].sort((a, b) => b.epoch - a.epoch || b.nodes.length - a.nodes.length)[0] as Copy;
}

export function chooseBlocks(evidence: RepairEvidence, wish: RepairWish): ChosenBlock[] {
  return wish.choose.map((prefix) => {
    const found = evidence.contests.flatMap((contest) =>
      contest.copies.filter((copy) => copy.hash.startsWith(prefix.toLowerCase())).map((copy) => ({ contest, copy })),
    );
    const next = [seq('repair plan')];
    if (new Set(found.map(({ copy }) => copy.hash)).size !== 1) {
      throw new SeqError({
        code: 'CHOICE_NOT_FOUND',
        message:
          `--choose-block ${prefix}: ` +
          (found.length === 0
            ? 'no conflicting block has that hash'
            : 'more than one conflicting block starts with those digits'),
        why: 'only a block that conflicts with another block at the same height can be chosen',
        changed: 'nothing',
        next,
      });
    }
    const { contest, copy } = found[0] as { contest: Contest; copy: Copy };
    const against = evidence.stores.find(
      (one) => one.height === contest.height && one.hash !== null && one.hash !== copy.hash,
    );
    if (against !== undefined) {
      throw new SeqError({
        code: 'CHOICE_REFUSED',
        message:
          `${copy.hash.slice(0, 8)} cannot be chosen for height ${contest.height}: ${against.store} holds ` +
          `${against.hash?.slice(0, 8)} as committed`,
        why: 'a block in a store was acknowledged to clients, so choosing another one would fork the chain',
        changed: 'nothing',
        next: [seq('repair plan', { 'choose-block': against.hash?.slice(0, 16) })],
      });
    }
    const stores = evidence.stores.filter((one) => one.height === contest.height);
    // A store that holds the block proves that it was acknowledged. The stores of stopped sequencers add nothing then.
    const isAcknowledged = stores.some(({ hash }) => hash === copy.hash);
    refuseSilentStores(
      stores.filter(({ isAbsent }) => !(isAbsent && isAcknowledged)),
      `${copy.hash.slice(0, 8)} cannot be chosen for height ${contest.height} yet`,
      wish,
    );
    const holders = found.filter((one) => one.copy.hash === copy.hash).flatMap((one) => one.copy.nodes);
    return { height: contest.height, hash: copy.hash, holders };
  });
}
