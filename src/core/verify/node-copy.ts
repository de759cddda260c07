// Verifies a lane on the nodes, with the code of `seq stream verify`. Their committed block is the reference for all
// other copies.
import { seq } from '../errors/steps.js';
import { streamFindings } from '../inspect/stream/stream-findings.js';
import { verifyStreams, type Verified, type VerifyOptions } from '../inspect/stream/verify.js';
import type { ClusterView } from '../inspect/view/cluster-view.js';
import { formatCount } from '../inspect/view/text/words.js';
import { bounded, tellAll } from '../nodes/ask-all.js';
import type { Hash, Height } from '../protocol/types.js';
import { emptyCopy, type LaneCopy, type Location, type Problem } from './lane-copy.js';
import { conclude, type Outcome } from './outcome.js';
import { rememberNodes } from './remember.js';

export const NODES: Location = { kind: 'nodes', name: '' };

type Nodes = Pick<VerifyOptions, 'nodes' | 'limitMs' | 'clock'>;

export interface NodeCopy extends LaneCopy {
  /** True if a quorum shows, at the time of the call, that no block of this height is committed. */
  endsBelow(height: Height): Promise<boolean>;
}

/** Throws SeqError if no node responds. */
export async function verifyNodes(
  lane: string,
  options: VerifyOptions,
): Promise<{ copy: NodeCopy; view: ClusterView }> {
  const verified = await verifyStreams(options);
  await rememberNodes(options, verified);
  const { view, range } = verified;
  const copy = { ...emptyCopy(NODES, lane, ...problemsOf(verified)), ...laterReads(options, view.quorum) };
  if (view.committed?.hash) {
    const { height, hash } = view.committed;
    copy.ranges.push({ from: Math.min(range?.from ?? Infinity, height + 1), to: height });
    copy.hashes.set(height, hash);
  } else if (copy.problems.length === 0 && range !== null) {
    const why = 'the nodes do not show which block is committed';
    copy.problems.push({ result: 'unchecked', code: 'NOT_COMPARED', height: null, why, next: [seq('status')] });
  }
  return { copy, view };
}

/** For the commands that verify only the nodes. They report the same problems as `seq verify`. */
export function outcomeOfStreams(verified: Verified): Outcome {
  const { range } = verified;
  const coverage = { blocks: range ? Math.max(0, range.to - range.from + 1) : 0, isEmpty: range === null };
  const why = 'nothing was compared, because the nodes hold no block in the selected range';
  return conclude(problemsOf(verified), coverage, { why, next: [seq('stream verify'), seq('verify')] });
}

function problemsOf({ view, violations, total, nodes, untold, narrowed }: Verified): Problem[] {
  // Empty nodes cannot show whether the cluster is new or has lost its data, and no repair applies to them.
  if (view.reasonCode === 'NOT_INITIALISED')
    return [{ result: 'unchecked', code: view.reasonCode, height: null, why: view.reason, next: view.next }];
  const problems: Problem[] = [];
  const findings = streamFindings(view, narrowed ? nodes.map(({ id }) => id) : undefined);
  const [first] = violations;
  if (first !== undefined) {
    const more = total > 1 ? `; and ${formatCount(total - 1, 'more violation')}` : '';
    const why = `${first.node || 'between nodes'}: ${first.witness}${more}`;
    const next = [seq(violations.some(({ code }) => code === 'CONFLICT') ? 'repair plan' : 'repair')];
    problems.push({ result: 'damaged', code: first.code, height: first.height, why, next });
  }
  // A stream can be valid in itself and still hold another chain.
  for (const { code, reason, next } of findings)
    if (code === 'DIVERGED' || (code === 'CONFLICT' && first === undefined))
      problems.push({ result: 'damaged', code, height: null, why: reason, next });
  const unread = nodes.filter(({ verified }) => !verified).map(({ id }) => id);
  const doubts = [...(unread.length > 0 ? [`${unread.join(', ')} could not be read`] : []), ...untold];
  if (doubts.length === 0) return problems;
  const remedies = findings.filter((one) => one.nodes.some((id) => unread.includes(id))).flatMap(({ next }) => next);
  const next = [...remedies, seq('status')];
  return [...problems, { result: 'unchecked', code: 'NODE_DOWN', height: null, why: doubts.join('; '), next }];
}

/** A function of its own, so that the closures do not keep the view of every lane in memory. */
function laterReads({ nodes, limitMs, clock }: Nodes, quorum: number): Pick<NodeCopy, 'readHash' | 'endsBelow'> {
  return {
    async readHash(height): Promise<Hash | undefined> {
      const request = { from: height, to: height + 1, limit: 4, data: false };
      const replies = await tellAll(nodes, (node) => bounded(node.read(request, limitMs), limitMs, clock));
      const hashes = replies.flatMap((reply) => {
        const [entry] = reply.outcome === 'accepted' ? reply.value.entries : [];
        if (entry === undefined) return [];
        return entry.height === height ? entry.hash : entry.parent;
      });
      return hashes.find((hash) => hashes.filter((other) => other === hash).length >= quorum);
    },
    async endsBelow(height): Promise<boolean> {
      const replies = await tellAll(nodes, (node) =>
        bounded(node.call({ script: 'inspect', brief: true }, limitMs), limitMs, clock),
      );
      const shorter = replies.filter(
        (reply) => reply.outcome === 'accepted' && reply.value.admission === 'admitted' && reply.value.head < height,
      );
      return shorter.length >= quorum;
    },
  };
}
