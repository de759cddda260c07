// Decides in which order nodes are rebuilt, for `seq repair` and `seq node admit --damaged` (docs/PROTOCOL.md section
// 8). A rebuild sets a stream aside, so it needs a quorum of other voters and another copy of every block. Pure.
import { advice, blank, seq, type NextStep } from '../../errors/steps.js';
import { formatCount } from '../../inspect/view/text/words.js';
import type { IntactCopies, UnconfirmedBlock } from './intact-copies.js';

interface RebuildRequest {
  nodes: readonly string[];
  /** The nodes whose votes count now. It may include nodes that are to be rebuilt. */
  voters: readonly string[];
  quorum: number;
  copies: Pick<IntactCopies, 'lost' | 'lastCopies' | 'soleHolders'>;
}

interface BlockedRebuild {
  node: string;
  cause: 'no-quorum' | 'last-copy' | 'lost-block';
  why: string;
}

/** The steps that bring a block from outside the nodes. */
export function stepsToSupply(block: UnconfirmedBlock | undefined): NextStep[] {
  const start = advice('start a sequencer whose store has the block (seq run), and repair again when it is running');
  if (block?.isOutOfReach)
    return [start, advice('or stop every sequencer and run this command again, so that it fills the nodes itself')];
  return [start, seq('repair', { store: blank('DIR') }), seq('repair', { backup: blank('TARGET') })];
}

/** A rebuilt node votes and holds every block, so a rebuild never blocks another, and any possible one may be next. */
export function orderRebuilds(request: RebuildRequest): { order: string[]; blocked: BlockedRebuild[] } {
  const { quorum, copies } = request;
  const voters = new Set(request.voters);
  const order: string[] = [];
  const blockerOf = (node: string): BlockedRebuild | undefined => {
    const others = voters.size - Number(voters.has(node));
    const lastCopy = order.length === 0 ? copies.lastCopies.get(node) : undefined;
    if (copies.lost !== null) return { node, cause: 'lost-block', why: lostText(copies.lost) };
    if (others < quorum) {
      const why = `a rebuild of ${node} needs ${formatCount(quorum, 'other node')} that can vote, and it has ${others}`;
      return { node, cause: 'no-quorum', why };
    }
    if (lastCopy === undefined) return undefined;
    const why = `a rebuild of ${node} would set aside the last known intact copy of block ${lastCopy.height}`;
    return { node, cause: 'last-copy', why: `${why} (${sourcesText(lastCopy)})` };
  };
  // Nodes without a vote come first, because their rebuild costs no fault tolerance.
  const rank = (node: string): number => (copies.soleHolders.has(node) ? 2 : Number(voters.has(node)));
  const waiting = request.nodes.toSorted((a, b) => rank(a) - rank(b));
  for (;;) {
    const at = waiting.findIndex((node) => blockerOf(node) === undefined);
    if (at < 0) return { order, blocked: waiting.flatMap((node) => blockerOf(node) ?? []) };
    voters.add(waiting[at]!);
    order.push(...waiting.splice(at, 1));
  }
}

export function lostText(block: UnconfirmedBlock): string {
  const text = `block ${block.height} is committed, but no node that could be read has an intact copy`;
  const outlook = block.isOutOfReach ? '' : '; it is lost unless another store or a backup has it';
  return `${text} (${sourcesText(block)})${outlook}`;
}

function sourcesText({ why }: UnconfirmedBlock): string {
  return why === '' ? 'no store or backup was available' : why;
}
