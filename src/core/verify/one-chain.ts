// Checks that the copies of a lane are parts of one chain without a gap. The blocks of each copy are linked by their
// hashes, so one equal hash proves that two copies agree on every block up to that height.
import { gapsIn, union, type Range } from '../backup/ranges.js';
import { advice, blank, seq, type NextStep } from '../errors/steps.js';
import { formatHeightRange } from '../inspect/view/text/words.js';
import type { Hash, Height } from '../protocol/types.js';
import { describeLocation, isDamaged, isUnchecked, type LaneCopy, type Problem } from './lane-copy.js';
import type { NodeCopy } from './node-copy.js';

/** Linked blocks of one copy. */
interface Run extends Range {
  copy: LaneCopy;
}

const ADD_STORE = advice(
  'if a stopped sequencer has these blocks, add its store',
  seq('verify', { store: blank('DIR') }),
);

const FORK_CURES: Record<'store' | 'backup', NextStep[]> = {
  store: [
    advice(
      'keep the directory, because it may hold acknowledged items that the cluster has lost; then start its ' +
        'sequencer on an empty store',
    ),
  ],
  backup: [
    advice('keep this backup, because it may hold acknowledged items that the cluster has lost'),
    advice('start a new backup', seq('backup create', blank('TARGET'), { store: blank('DIR') })),
  ],
};

/** Adds what it finds to the problems of the copies. `nodes` is the reference, and is among `copies`. */
export async function checkOneChain(copies: readonly LaneCopy[], nodes: NodeCopy | undefined): Promise<void> {
  const runs = copies.flatMap((copy) => copy.ranges.map((range): Run => ({ ...range, copy })));
  const reference = runs.find(({ copy }) => copy === nodes);
  // Without a committed block, the problem of the nodes already keeps the verdict from being OK.
  if (nodes === undefined || reference === undefined) return;
  const others = runs.filter((run) => run !== reference).sort((a, b) => b.to - a.to);
  const unmatched = await matchRuns(reference, others);
  for (const { copy, to } of others)
    if (to > reference.to && !isDamaged(copy) && (await nodes.endsBelow(to)))
      copy.problems.push(mismatch(copy, to, 'the nodes have not committed this block, or have lost it'));
  const covered = union(runs);
  const gaps = gapsIn(covered, covered[0]?.from ?? Infinity, reference.to);
  for (const gap of gaps) {
    const { copy } = others.find(({ to }) => to === gap.from - 1)!;
    // A backup has already reported a hole between its own blocks.
    if (!copy.problems.some(({ code, height }) => code === 'CHAIN_GAP' && height === gap.from))
      copy.problems.push(gapAfter(copy, gap, copies.some(isUnchecked)));
  }
  for (const { copy, to } of unmatched) {
    if (copy.problems.length > 0 || gaps.some(({ from }) => from > to)) continue;
    const why = 'no other copy that was read has a block at a height that this one has';
    copy.problems.push({ result: 'unchecked', code: 'NOT_COMPARED', height: to, why, next: [seq('verify')] });
  }
}

/** Compares each run with the longest one that is known to agree with the nodes. Returns those that meet none. */
async function matchRuns(reference: Run, runs: readonly Run[]): Promise<Run[]> {
  const agreeing = [reference];
  let open = [...runs];
  for (let before = Infinity; open.length < before;) {
    before = open.length;
    const left: Run[] = [];
    for (const run of open) {
      const compared = await compare(run, agreeing);
      if (compared === undefined) left.push(run);
      else if (compared.isEqual) agreeing.push(run);
      else {
        const why = `the block differs from that of ${describeLocation(compared.other.copy.location)}`;
        run.copy.problems.push(mismatch(run.copy, compared.height, why));
      }
    }
    open = left;
  }
  return open;
}

async function compare(
  run: Run,
  agreeing: readonly Run[],
): Promise<{ other: Run; height: Height; isEqual: boolean } | undefined> {
  for (const other of agreeing.toSorted((a, b) => b.to - a.to)) {
    const height = Math.min(run.to, other.to);
    // The first block of a run names the hash of the block below it.
    if (height < Math.max(run.from, other.from) - 1) continue;
    const [own, theirs] = await Promise.all([hashAt(run.copy, height), hashAt(other.copy, height)]);
    if (own !== undefined && theirs !== undefined) return { other, height, isEqual: own === theirs };
  }
  return undefined;
}

async function hashAt({ hashes, readHash }: LaneCopy, height: Height): Promise<Hash | undefined> {
  return hashes.get(height) ?? readHash?.(height);
}

function mismatch({ location }: LaneCopy, height: Height, why: string): Problem {
  const next = FORK_CURES[location.kind === 'backup' ? 'backup' : 'store'];
  return { result: 'damaged', code: 'CHAIN_MISMATCH', height, why, next };
}

/** `mayBeHeld`: a location that could not be read may have the blocks. */
function gapAfter({ location }: LaneCopy, { from, to }: Range, mayBeHeld: boolean): Problem {
  const acceptLoss =
    location.kind === 'backup'
      ? advice(
          'if nothing has them, they are lost; the gap is reported until seq backup prune deletes the older blocks',
        )
      : advice('if a backup has them, add it', seq('verify', { backup: blank('TARGET') }));
  return {
    result: mayBeHeld ? 'unchecked' : 'damaged',
    code: 'CHAIN_GAP',
    height: from,
    why: `its blocks break off, and no location that was read has ${formatHeightRange('height', from, to)}`,
    next: [ADD_STORE, acceptLoss],
  };
}
