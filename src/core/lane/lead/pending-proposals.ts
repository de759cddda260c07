// The items of the inbox that are in proposed blocks. They get their outcome when the height of their block is decided,
// or `unknown` when their term has ended and that takes too long.
import type { CommittedBlock, Item, SubmitOutcome } from '../../ports/ports.js';
import type { Epoch, Hash, Height } from '../../protocol/types.js';
import { producerRefusal, notLeaderRefusal, type InboxEntry } from './inbox-entry.js';
import type { ReceiptOptions, Receipts } from './receipts.js';
import { RefusalCache } from './refusal-cache.js';

interface Proposal {
  height: Height;
  hash: Hash;
  /** The epoch of the term that made the block. */
  epoch: Epoch;
  entries: InboxEntry[];
  /** Items that the producer has left out of the block. Its reasons hold only if the block is committed. */
  refused: { entry: InboxEntry; why: string }[];
  cancelTimer: () => void;
}

export class PendingProposals {
  private proposals: Proposal[] = [];
  /** Made at the first refusal: most lanes never have one. */
  private refusals: RefusalCache | undefined;

  constructor(
    private readonly options: ReceiptOptions,
    private readonly receipts: Receipts,
    private readonly finish: (entry: InboxEntry, outcome: SubmitOutcome) => void,
  ) {}

  /** When the oldest item without an answer arrived, or Infinity. */
  get oldestAt(): number {
    return Math.min(
      ...this.proposals.map(({ entries }) => entries.find((one) => !one.answered)?.arrivedAt ?? Infinity),
    );
  }

  /** The producer's reason, if it has recently left this item out of a committed block. */
  findRefusal(item: Item): string | undefined {
    return this.refusals?.reasonFor(item);
  }

  add(
    block: { height: Height; hash: Hash },
    epoch: Epoch,
    entries: InboxEntry[],
    refused?: ReadonlyMap<number, string>,
  ): void {
    this.proposals.push({
      height: block.height,
      hash: block.hash,
      epoch,
      entries: refused ? entries.filter((_, at) => !refused.has(at)) : entries,
      refused: Array.from(refused ?? [], ([at, why]) => ({ entry: entries[at]!, why })),
      cancelTimer: () => {},
    });
  }

  settle(block: CommittedBlock, leadingEpoch: Epoch): void {
    const decided = this.proposals.filter((proposal) => proposal.height <= block.height);
    const isOwn = decided.some(({ hash, epoch }) => hash === block.hash && epoch === leadingEpoch);
    this.receipts.advance(block.height, isOwn);
    if (decided.length > 0) this.proposals = this.proposals.filter((proposal) => proposal.height > block.height);
    for (const proposal of decided) {
      proposal.cancelTimer();
      const there = proposal.height === block.height ? block : this.options.store.header(proposal.height);
      const fate = (entry: InboxEntry, index: number): SubmitOutcome => {
        if (there === undefined)
          return { outcome: 'unknown', why: `the store has no block at height ${proposal.height}` };
        if (there.hash === proposal.hash)
          return this.receipts.issue(entry, {
            height: there.height,
            index,
            epoch: Math.max(there.epoch, proposal.epoch),
          });
        return (
          this.receipts.findFirst(entry) ?? notLeaderRefusal(`another block was committed at height ${proposal.height}`)
        );
      };
      proposal.entries.forEach((entry, index) => this.finish(entry, fate(entry, index)));
      for (const { entry, why } of proposal.refused) {
        const holds = there?.hash === proposal.hash;
        if (holds) (this.refusals ??= new RefusalCache(this.options.clock)).keep(entry.item, why);
        const outcome = holds
          ? producerRefusal(why)
          : notLeaderRefusal(`another block was committed at height ${proposal.height}`);
        this.finish(entry, this.receipts.findFirst(entry) ?? outcome);
      }
    }
    this.refusals?.trim();
  }

  /** Answers `unknown` for the items that the next leader can recognise by their keys. */
  abandonKeyed(why: string): void {
    for (const proposal of this.proposals) {
      const keyed = waitingFor(proposal).filter(({ item }) => item.key !== undefined);
      for (const entry of keyed)
        this.finish(entry, {
          outcome: 'unknown',
          why: `the item was proposed at height ${proposal.height}, and ${why}`,
        });
    }
  }

  /** The term has ended. */
  startTimeouts(): void {
    for (const proposal of this.proposals) {
      proposal.cancelTimer();
      proposal.cancelTimer = this.options.clock.after(this.options.unknownAfterMs, () => this.giveUp(proposal));
    }
  }

  private giveUp(proposal: Proposal): void {
    this.proposals = this.proposals.filter((one) => one !== proposal);
    const why =
      `the item was proposed at height ${proposal.height}, and the term ended before it was known ` +
      'whether that block was committed';
    for (const entry of waitingFor(proposal)) this.finish(entry, { outcome: 'unknown', why });
  }
}

function waitingFor({ entries, refused }: Proposal): InboxEntry[] {
  return [...entries, ...refused.map(({ entry }) => entry)];
}
