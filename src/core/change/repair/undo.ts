// Takes back the decision of a repair, as far as possible (docs/PROTOCOL.md sections 3, 5). Committed blocks that were
// filled in are never removed again. A repair may have settled a head against another block, which the nodes keep in
// their orphans. That other block can replace the head only while nothing depends on it: nobody leads, every node
// answers and ends with one of the two blocks, and no sequencer's store holds the head. A store that does not answer
// stops it, until the operator names that store. This is an explicit exception to I4.
import { createHash } from 'node:crypto';
import { seq } from '../../errors/steps.js';
import { SeqError } from '../../errors/errors.js';
import { quorumOf } from '../../protocol/quorum.js';
import type { Block, NodeReply, NodeView } from '../../protocol/types.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { bounded } from '../../nodes/ask-all.js';
import { gatherEvidence, mark, type RepairEvidence } from './evidence.js';
import { planRepair, type RepairPlan, type RepairStep } from './plan.js';
import { askStores, refuseSilentStores } from './store-copies.js';
import { repairByTerm } from './by-own-term.js';
import { saidByAll } from '../../inspect/view/standstill.js';
import { nobodyMay, plannedRepair, type RepairOptions } from './repair.js';
import { readRepairedHead, repairedHeadText } from '../../format/node-records/repair-record.js';

interface LastRepair {
  by: string;
  at: string;
  digest: string;
  before: string;
  outcome: string;
  height: number;
  hash: string;
}

export interface Undone {
  last: LastRepair;
  /** Null when nothing of this repair can be taken back, or need be. `why` says so. */
  plan: RepairPlan | null;
  why: string;
  done: { by: string; epoch: number } | null;
  warnings: string[];
}

const AUDIT_READ = 1000;
const ORPHANS_READ = 100;

export async function undoRepair(options: RepairOptions): Promise<Undone> {
  const { step } = options;
  step('reading the blocks of every node, and the record of the last repair');
  const last = await lastRepair(options);
  const evidence = await gatherEvidence(options);
  const none = { last, plan: null, done: null, warnings: [] };
  const { found, silent } = await supersededBy(last, options);
  if (found === null && silent.length > 0)
    throw refused(`${silent.join(', ')} could not be read, and may hold the block that the repair replaced`);
  if (found === null)
    return {
      ...none,
      why:
        'the repair replaced no block that the nodes still keep; committed blocks that the repair copied ' +
        'are never removed',
    };
  refuseBuiltUpon(last, found.block, evidence);
  if (
    evidence.nodes.every((node) => node.view?.admission !== 'admitted' || node.view.headHash === found.block.hash) &&
    evidence.contests.length === 0
  )
    return {
      ...none,
      why:
        `the repair is already undone; height ${found.block.height} is ` +
        `${found.block.hash.slice(0, 8)} on every node`,
    };
  const warnings = await refuseInStore(last, evidence, options);
  const plan = planUndo(evidence, found);
  if (options.dryRun) return { ...none, plan, why: '', warnings };
  await options.confirm(plan, evidence);
  const result = await repairByTerm(plan, evidence, { ...options, block: found.block });
  options.changing(
    'some',
    result.nodes.filter((node) => node.done).map((node) => node.node),
  );
  step('reading every node again');
  const after = (await plannedRepair({ ...options, choose: [] })).plan;
  const bad = result.nodes.filter((node) => !node.done);
  const outcome =
    bad.length === 0
      ? `height ${found.block.height} is ${found.block.hash} again`
      : `not finished: ${bad.map((node) => `${node.node}: ${node.why}`).join('; ')}`;
  const unrecorded = await auditChange(options, {
    what: 'repair undo',
    plan: plan.digest,
    outcome,
    epoch: String(result.epoch),
    before: `height ${last.height} ${last.hash}`,
    after: repairedHeadText(result),
  });
  if (bad.length > 0 || after.steps.length > 0) {
    throw new SeqError({
      code: 'REPAIR_UNFINISHED',
      message: `the repair was not undone everywhere: ${outcome}`,
      why: 'the undo stopped early; every block that it wrote is complete',
      changed: 'some',
      changedNodes: result.nodes.filter((node) => node.done).map((node) => node.node),
      next: [seq('repair plan')],
      retryable: true,
    });
  }
  return {
    last,
    plan,
    why: '',
    done: { by: result.owner, epoch: result.epoch },
    warnings: [...warnings, ...unrecorded],
  };
}

async function lastRepair({ nodes, limitMs, clock }: RepairOptions): Promise<LastRepair> {
  const reads = await Promise.all(
    nodes.map(async (node) =>
      node.readAudit === undefined ? null : bounded(node.readAudit(AUDIT_READ, limitMs), limitMs, clock),
    ),
  );
  const records = reads.flatMap((read) =>
    read?.outcome === 'accepted' ? read.value.filter((one) => one['what'] === 'repair') : [],
  );
  const answered = reads.filter((read) => read?.outcome === 'accepted').length;
  if (nodes.length - answered >= quorumOf(nodes.length)) {
    throw new SeqError({
      code: 'NO_QUORUM',
      message:
        `${answered} of ${nodes.length} nodes returned their audit log; the last repair may be ` +
        'recorded on the others',
      why: 'an audit record is only guaranteed to be on a quorum of nodes',
      changed: 'nothing',
      next: [seq('status')],
      retryable: true,
    });
  }
  const newest = records.sort((a, b) => Number(b['at']) - Number(a['at']))[0];
  const after = readRepairedHead(newest?.['after'] ?? '');
  if (newest === undefined || after === undefined) {
    throw new SeqError({
      code: 'NOTHING_TO_UNDO',
      message: 'no repair is recorded on the reachable nodes',
      why: 'the audit log keeps the newest 10000 changes',
      changed: 'nothing',
      next: [seq('history')],
    });
  }
  const of = (name: string): string => newest[name] ?? '';
  return {
    by: of('by'),
    at: new Date(Number(of('at'))).toISOString(),
    digest: of('plan'),
    before: of('before'),
    outcome: of('outcome'),
    height: after.height,
    hash: after.hash,
  };
}

interface Superseded {
  block: Block;
  holders: string[];
}

/**
 * The block that gave way to the repair's head, from any node's orphans. Also the nodes that did not show their
 * orphans.
 */
async function supersededBy(
  last: LastRepair,
  { nodes, limitMs, clock }: RepairOptions,
): Promise<{ found: Superseded | null; silent: string[] }> {
  let found: Superseded | null = null;
  const silent: string[] = [];
  for (const node of nodes) {
    if (node.readOrphans === undefined || node.readOrphan === undefined) continue;
    const read = await bounded(node.readOrphans(ORPHANS_READ, limitMs), limitMs + 1000, clock);
    if (read.outcome !== 'accepted') {
      silent.push(node.id);
      continue;
    }
    const orphan = read.value.superseded.find(
      (one) => one.height === last.height && one.supersededBy === last.hash && one.damage === '',
    );
    if (orphan === undefined || (found !== null && found.block.hash !== orphan.hash)) continue;
    const block: NodeReply<Block> | null =
      found === null ? await bounded(node.readOrphan(orphan.id, limitMs), limitMs + 1000, clock) : null;
    if (block?.outcome === 'accepted' && block.value.hash === orphan.hash)
      found = { block: block.value, holders: [node.id] };
    else if (found !== null) found.holders.push(node.id);
    else silent.push(node.id);
  }
  return { found, silent };
}

/** Nodes that end with the other block come from an undo that was interrupted. This run continues it. */
function refuseBuiltUpon(last: LastRepair, other: Block, evidence: RepairEvidence): void {
  const { view, nodes, top } = evidence;
  const { hand } = planRepair({ ...evidence, contests: [] }, { choose: [] });
  if (hand.by === 'nobody' && hand.code === 'LOCKS_HELD') throw nobodyMay(hand);
  const silent = nodes.filter((node) => node.view === null).map((node) => node.id);
  const elsewhere = nodes
    .filter(
      ({ view: of }) =>
        of?.admission === 'admitted' &&
        !(of.head === last.height && (of.headHash === last.hash || of.headHash === other.hash)),
    )
    .map((node) => node.id);
  const why =
    view.leader !== null
      ? `${view.leader.id} is the leader now, and is building on the repaired block`
      : silent.length > 0
        ? `${silent.join(', ')} could not be read, and may hold blocks above the repaired one`
        : elsewhere.length > 0
          ? `${elsewhere.join(', ')} moved on from block ${last.height} (${last.hash.slice(0, 8)}); the ` +
            `newest block is now ${top.height} (${top.hash.slice(0, 8)})`
          : undefined;
  if (why !== undefined) throw refused(why);
}

/**
 * A store that holds the head has acknowledged it. A store whose chain ends below it is no objection. Returns a
 * sentence for each store that did not answer, and for which the operator answers.
 */
async function refuseInStore(last: LastRepair, evidence: RepairEvidence, options: RepairOptions): Promise<string[]> {
  const archives = (await options.archives?.(evidence.view)) ?? [];
  const copies = await askStores(archives, evidence.view, [last.height], options.signal);
  const holder = copies.find(({ hash }) => hash === last.hash);
  if (holder !== undefined)
    throw refused(`${holder.store} holds ${last.hash.slice(0, 8)} at height ${last.height} as committed`);
  return refuseSilentStores(copies, `the repair of height ${last.height} cannot be undone yet`, options);
}

function refused(why: string): SeqError {
  return new SeqError({
    code: 'UNDO_REFUSED',
    message: `the repair cannot be undone; ${why}`,
    why: 'a block that clients may rely on is never removed',
    changed: 'nothing',
    next: [seq('stream orphans'), seq('status')],
  });
}

function planUndo(evidence: RepairEvidence, { block, holders }: { block: Block; holders: string[] }): RepairPlan {
  const { hand, undecidable, cluster } = planRepair({ ...evidence, contests: [] }, { choose: [] });
  if (hand.by === 'nobody') throw nobodyMay(hand);
  if (hand.by === 'leader') throw refused('there is a leader');
  const { top } = evidence;
  const steps = evidence.nodes
    .filter((node) => node.view?.admission === 'admitted')
    .map((node): RepairStep => {
      const { incarnation, headHash } = node.view as NodeView;
      const there = headHash === block.hash;
      return {
        node: node.id,
        kind: there ? 'settle' : 'supersede',
        class: there ? 'pending' : 'orphaned',
        from: block.height,
        to: block.height,
        blocks: 1,
        incarnation,
        writes: `block ${block.height} (hash ${block.hash.slice(0, 8)}), to commit it`,
        removes: there ? '' : `block ${block.height} ${headHash.slice(0, 8)} is kept as an orphan block`,
        why: there ? 'an earlier seq repair undo was interrupted' : 'the repair is undone',
      };
    });
  const digest = createHash('sha256')
    .update(
      JSON.stringify([
        'undo',
        cluster,
        top,
        block.hash,
        evidence.nodes.map((node) => [node.id, node.view === null ? '' : mark(node.view)]),
      ]),
    )
    .digest('hex');
  return {
    digest,
    cluster,
    hand,
    goal: { height: block.height, hash: block.hash },
    chosen: [{ height: block.height, hash: block.hash, holders }],
    steps,
    rebuilds: [],
    undecidable,
    obstacles: [],
    copiesOnly: false,
    findings: [],
    standstill: saidByAll(evidence.view),
  };
}
