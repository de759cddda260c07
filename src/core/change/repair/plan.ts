// Plans a repair: what to write on which node, who may write it, and what cannot be decided (docs/PROTOCOL.md section
// 9). Pure: evidence in, plan out. A proven block is never given up. Where an invariant is broken, only a person
// decides, block by block. A node that did not answer stays as it is. A block is written to a free node only when it is
// proven, or when the next term must adopt it.
import { advice, seq, type NextStep } from '../../errors/steps.js';
import type { ErrorCode } from '../../errors/error-codes.js';
import { createHash } from 'node:crypto';
import { quorumOf } from '../../timings/config.js';
import { incarnationNamed, newest } from '../../protocol/configuration.js';
import { MAX_EPOCH_LEAP, type Epoch, type Hash, type Height, type NodeView } from '../../protocol/types.js';
import type { ClusterView, Finding, LeaderRow } from '../../inspect/view/cluster-view.js';
import { noQuorumText } from '../../inspect/view/findings/quorum.js';
import { isHeld, saidByAll, standstill } from '../../inspect/view/standstill.js';
import { deleteEpoch } from '../../inspect/view/nodes/epochs.js';
import { chooseBlocks, resolveContests, type ChosenBlock, type RepairWish } from './contests.js';
import { mark, sequencerLeads, type EvidenceNode, type RepairEvidence } from './evidence.js';
import { streamFindings } from '../../inspect/stream/stream-findings.js';
import { formatCount, formatHeightRange } from '../../inspect/view/text/words.js';
import { findObstacles, type RepairObstacle } from './obstacles.js';
import { lostText, orderRebuilds, stepsToSupply } from './rebuild-order.js';
import type { Contest, Copy } from './scan.js';
import { admissionText } from '../../protocol/refusals.js';

type StepKind =
  /** Committed blocks that it lacks. */
  | 'backfill'
  /** The same, from a new floor: its blocks are below the retained range. */
  | 'rebase'
  /** An uncommitted head gives way; it is kept in the node's orphans. */
  | 'supersede'
  /** A pending head is proposed again in a new epoch. */
  | 'settle'
  /** Its stream is damaged: set aside, filled anew, admitted. */
  | 'replace'
  /** It lost its data: filled anew, admitted. */
  | 'readmit';

type StepClass = 'under-replicated' | 'pending' | 'orphaned' | 'missing' | 'divergent' | 'forgotten';

export interface RepairStep {
  node: string;
  kind: StepKind;
  class: StepClass;
  from: Height;
  to: Height;
  blocks: number;
  /** Sentences: what is written, what is removed and where it is kept, and why. */
  writes: string;
  removes: string;
  why: string;
  /** The incarnation that the step was planned for. Another one is not touched. */
  incarnation: string;
}

export interface Undecidable {
  node: string;
  height: Height | null;
  class: 'silent' | 'foreign' | 'by-hand' | 'conflict' | 'missing' | 'outnumbered';
  why: string;
  copies: Copy[];
  stores: { store: string; hash: Hash | null; why: string }[];
  next: readonly NextStep[];
}

export type Hand =
  | { by: 'leader'; leader: LeaderRow }
  /** A term of this command; `nodes` may be promoted. */
  | { by: 'own-term'; nodes: { id: string; epoch: Epoch }[] }
  | { by: 'nobody'; code: ErrorCode; why: string; next: readonly NextStep[]; retryable: boolean };

export interface RepairPlan {
  digest: string;
  cluster: string;
  hand: Hand;
  /** The head that every node will hold. With a leader it moves on. */
  goal: { height: Height; hash: Hash };
  /** Blocks that a person chose, by height. */
  chosen: ChosenBlock[];
  steps: RepairStep[];
  /** The nodes of the `replace` and `readmit` steps, in the order in which they are rebuilt, one at a time. */
  rebuilds: string[];
  undecidable: Undecidable[];
  /** The steps that the leader cannot carry out. */
  obstacles: RepairObstacle[];
  /** The plan only copies committed blocks to nodes that lack them. It removes nothing and decides nothing. */
  copiesOnly: boolean;
  /** What `seq status` reports about the streams. */
  findings: Finding[];
  /** Why nothing can be committed, whatever the streams hold. null when somebody leads, or may lead at any moment. */
  standstill: Finding | null;
  /** The heights at which a node holds a rival or a damaged block, conflicts first. The digest does not cover them. */
  disputedHeights?: Height[];
}

export type { RepairWish };

export function planRepair(evidence: RepairEvidence, wish: RepairWish): RepairPlan {
  const { view, nodes, floor } = evidence;
  const leads = sequencerLeads(view);
  const chosen = chooseBlocks(evidence, wish);
  const { goal, conflicts, isHeadUndecided, replaced, rivals } = resolveContests(evidence, chosen);
  const undecidable = conflicts.map((contest) => undecided(contest, evidence));
  const configuration = newest(...nodes.map((node) => (node.view?.admission === 'admitted' ? node.view.config : '')));
  const counts = ({ id, view: shown }: EvidenceNode): boolean =>
    shown?.admission === 'admitted' &&
    (configuration === null || incarnationNamed(configuration, id) === shown.incarnation);
  const steps: RepairStep[] = [];
  for (const node of nodes) {
    const open = openQuestion(node, view) ?? writtenByHand(node, view);
    if (open !== null) undecidable.push(open);
    else if (replaced.has(node.id) || !rivals.has(node.id)) {
      const step = stepFor(node, {
        quorum: view.quorum,
        isUncommitted: view.pending?.hash === goal.hash && !view.pending.mayBeCommitted,
        goal,
        floor,
        leads,
        replaced: replaced.get(node.id),
        contests: evidence.contests,
        counts: counts(node),
        named: (configuration && incarnationNamed(configuration, node.id)) ?? '',
      });
      if (step !== null) steps.push(step);
    }
  }
  // A leader has the head in its store, so a damaged copy of it costs no vote there.
  const isTrusted = ({ id, distrust }: EvidenceNode): boolean =>
    !replaced.has(id) && !rivals.has(id) && (distrust === null || (leads && distrust === 'head'));
  const voters = nodes.filter((node) => counts(node) && isTrusted(node));
  const possible = possibleSteps(steps, evidence, voters, undecidable);
  const needsRivals =
    rivals.size > 0 && nodes.filter((node) => counts(node) && !rivals.has(node.id)).length < view.quorum;
  if (!needsRivals) undecidable.push(...possible.withheld);
  else if (conflicts.length === 0) undecidable.push(outvoted(evidence, rivals, undecidable));
  const written = isHeadUndecided || needsRivals ? [] : possible.steps;
  const hand = handOf(evidence, voters, steps);
  const isConfirmed = ({ height }: { height: Height }): boolean =>
    evidence.contests.some((one) => one.kind === 'conflict' && one.height === height);
  const plan = {
    cluster: view.cluster,
    hand,
    goal,
    chosen,
    steps: written,
    rebuilds: written.length === 0 ? [] : possible.rebuilds,
    undecidable,
    obstacles: hand.by === 'leader' ? findObstacles(view, written) : [],
    copiesOnly: evidence.contests.length === 0 && written.every(isCopy),
    // `seq status` reads no payloads, so it takes a corrupt hash or parent for a conflict.
    findings: streamFindings(view).filter(({ code }) => code !== 'CONFLICT' || view.conflicts.every(isConfirmed)),
    standstill: saidByAll(view),
  };
  // Released digests cover the first height of a withheld rebuild, and not the height of the damage.
  const hashed = undecidable.map((one) => (one.class === 'outnumbered' ? { ...one, height: floor.height + 1 } : one));
  const digest = digestOf(evidence, { ...plan, undecidable: hashed });
  return { digest, ...plan, disputedHeights: findDisputedHeights(evidence) };
}

function findDisputedHeights({ contests, nodes }: RepairEvidence): Height[] {
  const rivalries = contests.filter(({ copies }) => copies.some(({ hash }) => hash !== copies[0]!.hash));
  const orphans = nodes.flatMap(({ orphan }) => orphan ?? []);
  const corrupt = nodes.flatMap(({ damage }) => damage.find(({ isHole }) => !isHole) ?? []);
  return [...new Set([...rivalries, ...orphans, ...corrupt].flatMap(({ height }) => height ?? []))];
}

/** Divides the steps into those that are safe now and those that are not. `open`: what is already undecidable. */
function possibleSteps(
  steps: readonly RepairStep[],
  evidence: RepairEvidence,
  voters: readonly EvidenceNode[],
  open: readonly Undecidable[],
): { steps: RepairStep[]; rebuilds: string[]; withheld: Undecidable[] } {
  const { view, lost } = evidence;
  const leads = sequencerLeads(view);
  // A stream with one of two conflicting blocks stays until the operator has chosen.
  const contested = new Set(open.flatMap(({ copies }) => copies.flatMap(({ nodes }) => nodes)));
  // A leader re-admits nodes without being asked. Without a leader or a quorum, the whole repair is refused.
  const readmitted = steps
    .filter(({ kind }) => kind === 'readmit' && (leads || voters.length < view.quorum))
    .map(({ node }) => node);
  const { order, blocked } = orderRebuilds({
    nodes: steps
      .filter((step) => isRebuild(step) && !contested.has(step.node) && !readmitted.includes(step.node))
      .map(({ node }) => node),
    voters: [...voters.map(({ id }) => id), ...(leads ? readmitted : [])],
    quorum: view.quorum,
    copies: evidence,
  });
  const none = { copies: [], stores: [] };
  const withheld = blocked.flatMap(({ node, cause, why }): Undecidable[] => {
    const step = steps.find((one) => one.node === node)!;
    // The lost block has an entry of its own.
    const damage = evidence.nodes.find(({ id }) => id === node)!.damage.find(({ height }) => height !== lost?.height);
    if (cause === 'lost-block' && damage === undefined) return [];
    const reason =
      cause === 'lost-block'
        ? `(height ${damage!.height}: ${damage!.why}), which is impossible without block ${lost!.height}`
        : `(${step.why}), but ${why}`;
    const blockedStep = { ...none, node, height: damage?.height ?? null, why: `${node} needs a rebuild ${reason}` };
    if (cause !== 'no-quorum')
      return [{ ...blockedStep, class: 'missing', next: stepsToSupply(lost ?? evidence.lastCopies.get(node)) }];
    return [{ ...blockedStep, class: 'outnumbered', next: stepsToQuorum(evidence, node, open) }];
  });
  if (lost !== null)
    withheld.unshift({
      ...none,
      node: '',
      height: lost.height,
      class: 'missing',
      why: lostText(lost),
      next: stepsToSupply(lost),
    });
  const rebuilds = [...readmitted, ...order];
  const isPossible = (step: RepairStep): boolean =>
    isRebuild(step) ? rebuilds.includes(step.node) : step.from > (lost?.height ?? 0);
  return { steps: steps.filter(isPossible), rebuilds, withheld };
}

/** What restores a quorum if nobody leads, and admitted nodes cannot vote. */
function stepsToLeader(evidence: RepairEvidence): readonly NextStep[] {
  const { view, nodes } = evidence;
  const first = standstill(view)?.next ?? [];
  if (!view.sequencers.some(({ alive }) => alive)) {
    const start =
      'start a sequencer (seq run), which can lead if its store has the newest block, and then repair again';
    return [...first, advice(start)];
  }
  const damaged = nodes.filter(({ view, distrust }) => view?.admission === 'admitted' && distrust !== null);
  if (damaged.length === 0 || nodes.some((node) => node.view === null)) return first;
  const ifStuck = 'if no sequencer becomes leader, take the vote from the damaged nodes, and recover the cluster';
  return [...first, advice(ifStuck), ...stepsToRecovery(evidence, damaged)];
}

/** A recovery needs no voters, but refuses to run while a quorum is admitted. Without its epoch key a node is not. */
function stepsToRecovery({ lane }: RepairEvidence, nodes: readonly EvidenceNode[]): NextStep[] {
  return [...nodes.map(({ url }) => deleteEpoch(url, lane)), seq('cluster recover')];
}

/** What gives a damaged node a quorum of other voters. Nodes that could not be used have their own steps. */
function stepsToQuorum(evidence: RepairEvidence, node: string, open: readonly Undecidable[]): readonly NextStep[] {
  const { view } = evidence;
  if (open.length > 0) return open.flatMap(({ next }) => next);
  if (view.configured <= view.quorum)
    return [advice('add nodes, so that the others form a quorum (seq cluster resize)')];
  if (sequencerLeads(view)) return [seq('node admit', { on: node, damaged: true })];
  return stepsToLeader(evidence);
}

/** Without the rivals no term has a quorum, so none can rebuild them. */
function outvoted(evidence: RepairEvidence, rivals: ReadonlySet<string>, open: readonly Undecidable[]): Undecidable {
  const nodes = evidence.nodes.filter(({ id }) => rivals.has(id));
  const names = [...rivals].join(', ');
  return {
    node: nodes[0]!.id,
    height: nodes[0]!.view!.head,
    class: 'outnumbered',
    why:
      `the block that was not chosen cannot be removed from ${names}, because the other nodes are no quorum; ` +
      'delete the epoch key there, which removes the vote, and then recover the cluster',
    copies: [],
    stores: [],
    next: open.length > 0 ? open.flatMap(({ next }) => next) : stepsToRecovery(evidence, nodes),
  };
}

function isRebuild({ kind }: RepairStep): boolean {
  return kind === 'replace' || kind === 'readmit';
}

function isCopy({ kind, removes }: RepairStep): boolean {
  return kind === 'backfill' || (kind === 'readmit' && removes === '');
}

function stepFor(
  node: EvidenceNode,
  plan: {
    goal: RepairPlan['goal'];
    floor: RepairEvidence['floor'];
    leads: boolean;
    replaced: { height: Height; why: string } | undefined;
    contests: readonly Contest[];
    quorum: number;
    /** No quorum can have accepted the goal. */
    isUncommitted: boolean;
    /** It is admitted, with the incarnation that the configuration names. */
    counts: boolean;
    /** The incarnation that the configuration names. */
    named: string;
  },
): RepairStep | null {
  const { goal, floor, leads } = plan;
  const view = node.view as NodeView;
  const blocksFrom = (from: Height): string =>
    leads
      ? `blocks from ${from} up to the leader's newest block`
      : formatHeightRange('block', from, Math.max(from, goal.height));
  const setAside = `its stream of ${formatCount(view.length, 'block')} is renamed and kept for a day`;
  const base = { node: node.id, incarnation: view.incarnation, to: goal.height };
  const anew = {
    from: floor.height + 1,
    blocks: Math.max(0, goal.height - floor.height),
    writes:
      goal.height > floor.height
        ? `${blocksFrom(floor.height + 1)}, then re-admission`
        : 're-admission only (no retained block is known to be committed)',
  };
  if (!plan.counts) {
    const state =
      view.admission === 'pristine'
        ? 'it is empty and has lost its data'
        : admissionText(view.admission, view.admissionWhy);
    return {
      ...base,
      ...anew,
      // A node that lost its record shows no incarnation, but a leader may still count on the named one.
      incarnation: view.admission === 'admitting' ? '' : view.incarnation || plan.named,
      kind: 'readmit',
      class: 'forgotten',
      removes: view.length > 0 ? setAside : '',
      why:
        view.admission === 'admitted'
          ? 'its data is outdated, because the other nodes have recorded a later admission of this node'
          : state,
    };
  }
  const [worst] = node.damage;
  if (worst !== undefined || plan.replaced !== undefined) {
    const why =
      plan.replaced?.why ??
      `height ${worst?.height}: ${worst?.why}${node.damaged > 1 ? ` (and ${node.damaged - 1} more)` : ''}`;
    const hole = plan.replaced === undefined && node.damage.every((one) => one.isHole);
    return {
      ...base,
      ...anew,
      kind: 'replace',
      class: hole ? 'missing' : 'divergent',
      removes: setAside,
      why,
    };
  }
  if (node.orphan !== null) {
    const { height, hash, epoch, owner } = node.orphan;
    return {
      ...base,
      kind: 'supersede',
      class: 'orphaned',
      from: height,
      blocks: Math.max(1, goal.height - height + 1),
      writes: blocksFrom(height),
      removes: orphanText({ height, hash, epoch, owner }),
      why: `a different block is committed at height ${height}`,
    };
  }
  const contest = leads ? undefined : plan.contests.find((one) => one.height === goal.height);
  const copy = contest?.copies.find((one) => one.nodes.includes(node.id));
  if (copy !== undefined && copy.hash !== goal.hash) {
    return {
      ...base,
      kind: 'supersede',
      class: contest?.kind === 'conflict' ? 'divergent' : 'orphaned',
      from: goal.height,
      blocks: 1,
      writes: `block ${goal.height} (hash ${goal.hash.slice(0, 8)}), to commit it`,
      removes: orphanText({ height: goal.height, ...copy }),
      why: `block ${goal.hash.slice(0, 8)} is the one to keep at that height`,
    };
  }
  if (copy !== undefined) {
    const state = plan.isUncommitted ? 'it is uncommitted' : 'it is unknown whether the block is committed';
    return {
      ...base,
      kind: 'settle',
      class: 'pending',
      from: goal.height,
      blocks: 1,
      writes: `block ${goal.height} (hash ${goal.hash.slice(0, 8)}) again, to commit it`,
      removes: '',
      why:
        copy.nodes.length < plan.quorum
          ? `${state} (on ${formatCount(copy.nodes.length, 'node')}, quorum is ${plan.quorum})`
          : `it was written in epoch ${copy.epoch}, before the last change of the cluster's configuration`,
    };
  }
  const lacks = goal.height - view.head;
  if (lacks <= 0 || node.lacks + (contest === undefined ? 0 : 1) === 0) return null;
  const rebased = view.head < floor.height;
  return {
    ...base,
    kind: rebased ? 'rebase' : 'backfill',
    class: 'under-replicated',
    from: (rebased ? floor.height : view.head) + 1,
    blocks: goal.height - (rebased ? floor.height : view.head),
    writes: blocksFrom((rebased ? floor.height : view.head) + 1),
    removes: rebased ? `${setAside}, because it ends below the oldest block that the other nodes retain` : '',
    why: `its stream ends at height ${view.head}`,
  };
}

function orphanText({ height, hash, epoch, owner }: Omit<Copy, 'nodes'> & { height: Height }): string {
  return `block ${height} ${hash.slice(0, 8)} (epoch ${epoch}, by ${owner}) is kept as an orphan block`;
}

/** A lock that was written by hand may never expire. */
function lastsText(pttlMs: number): string {
  return pttlMs < 0 ? 'never expires' : `${pttlMs} ms left`;
}

function openQuestion(node: EvidenceNode, view: ClusterView): Undecidable | null {
  const none = { node: node.id, height: null, copies: [], stores: [] };
  if (node.view === null)
    return {
      ...none,
      class: 'silent',
      why: `${node.id} could not be read (${node.why}), so it is left unchanged`,
      next: judgedNext(node, view) ?? [seq('doctor', { on: node.id })],
    };
  if (node.view.admission === 'foreign')
    return {
      ...none,
      class: 'foreign',
      why: `${node.id} is not this cluster's node (${node.view.admissionWhy || node.view.cluster})`,
      next: judgedNext(node, view) ?? [seq('node list')],
    };
  return null;
}

/** What `seq status` names for this node. A repair has just skipped the node, so another one would not help. */
function judgedNext({ id }: EvidenceNode, { findings }: ClusterView): readonly NextStep[] | undefined {
  return findings
    .filter(({ nodes }) => nodes.includes(id))
    .map(({ next }) => next.filter((step) => step.kind !== 'seq' || !step.command.startsWith('repair')))
    .find((next) => next.length > 0);
}

/** No leader can repair a node that holds what no term can have made. `seq status` says how to delete it. */
function writtenByHand(node: EvidenceNode, view: ClusterView): Undecidable | null {
  const row = view.nodes.find(({ id }) => id === node.id);
  const epoch = view.leader !== null && (row?.epoch ?? 0) > view.leader.epoch + MAX_EPOCH_LEAP;
  if (row === undefined || !(epoch || row.strayConfig)) return null;
  const none = { height: null, copies: [], stores: [] };
  return {
    ...none,
    node: node.id,
    class: 'by-hand',
    why: `${node.id}: ${row.note}`,
    next: judgedNext(node, view) ?? [],
  };
}

function undecided(contest: Contest, evidence: RepairEvidence): Undecidable {
  return {
    node: '',
    height: contest.height,
    class: 'conflict',
    why: `the nodes conflict at height ${contest.height}; ${contest.why}; you must choose which block to keep`,
    copies: contest.copies,
    stores: evidence.stores
      .filter((one) => one.height === contest.height)
      .map(({ store, hash, why }) => ({ store, hash, why })),
    next: [...new Set(contest.copies.map((copy) => copy.hash))].map((hash) =>
      seq('repair plan', { 'choose-block': hash.slice(0, 16) }),
    ),
  };
}

function handOf(evidence: RepairEvidence, trusted: readonly EvidenceNode[], steps: readonly RepairStep[]): Hand {
  const { view, nodes } = evidence;
  const status = [seq('status')];
  const admitted = nodes.filter((node) => node.view?.admission === 'admitted').length;
  const { leader } = view;
  // A repair's term has no presence record and answers no request. So this repair waits for its end, or, if it was
  // killed, for the end of its locks.
  if (leader !== null && !sequencerLeads(view)) {
    return {
      by: 'nobody',
      code: 'LOCKS_HELD',
      why: `another repair (${leader.id}) is running or was interrupted; its locks expire in ${leader.ttlMs} ms`,
      next: status,
      retryable: true,
    };
  }
  if (leader !== null) return { by: 'leader', leader };
  if (!view.leaderKnown)
    return {
      by: 'nobody',
      code: 'LEADER_UNKNOWN',
      why: view.reason,
      next: status,
      retryable: true,
    };
  if (admitted < quorumOf(view.configured)) {
    return {
      by: 'nobody',
      code: 'NO_QUORUM',
      why: noQuorumText(view),
      // A node that may come back comes back first: a recovery without it may lose what only it holds.
      next: standstill(view)?.next ?? status,
      retryable: false,
    };
  }
  const stands = standstill(view);
  if (stands?.code === 'NO_QUORUM')
    return { by: 'nobody', code: 'NO_QUORUM', why: stands.reason, next: stands.next, retryable: false };
  if (view.hold !== null || isHeld(view))
    return {
      by: 'nobody',
      code: 'HELD',
      why: view.hold
        ? `elections are paused (seq hold by ${view.hold.by}: ${view.hold.reason})`
        : `a failover pause (seq hold) is still set on ${view.heldOn.join(', ')}`,
      next: [seq('resume')],
      retryable: false,
    };
  // A repair was killed while it promoted. Its node would be left out here, and the plan would stay unfinished.
  const rest = trusted.filter((node) => (node.view as NodeView).lock?.owner.startsWith('repair.'));
  if (rest.length > 0) {
    const leftMs = Math.max(...rest.map((node) => (node.view as NodeView).lock?.pttlMs ?? 0));
    return {
      by: 'nobody',
      code: 'LOCKS_HELD',
      why:
        `another repair is running or was interrupted; its locks on ${rest.map((node) => node.id).join(', ')} ` +
        `expire in ${leftMs} ms`,
      next: status,
      retryable: true,
    };
  }
  if (trusted.length < view.quorum) {
    const causes = nodes
      .filter((node) => !trusted.includes(node))
      .map(({ id, why }) => `${id}: ${steps.find(({ node }) => node === id)?.why ?? (why || 'it cannot be used')}`);
    return {
      by: 'nobody',
      code: 'NO_QUORUM',
      why: `only ${trusted.length} of the ${view.quorum} nodes needed for a quorum can vote (${causes.join('; ')})`,
      next: stepsToLeader(evidence),
      retryable: false,
    };
  }
  const free = trusted.filter((node) => (node.view as NodeView).lock === null);
  if (free.length < view.quorum) {
    const held = trusted
      .flatMap(({ id, view: seen }) => (seen === null || seen.lock === null ? [] : [{ id, lock: seen.lock }]))
      .map(({ id, lock }) => `${id} (${lock.owner}, ${lastsText(lock.pttlMs)})`);
    return {
      by: 'nobody',
      code: 'LOCKS_HELD',
      why:
        `the lock is free on only ${formatCount(free.length, 'node')} (quorum is ${view.quorum})` +
        (held.length === 0 ? '' : `; it is held on ${held.join(', ')}`),
      next: status,
      retryable: true,
    };
  }
  return { by: 'own-term', nodes: free.map((node) => ({ id: node.id, epoch: (node.view as NodeView).epoch })) };
}

/**
 * With a leader, heights move on by themselves. Then the digest depends on who leads, on every node's incarnation and
 * on what is wrong with it. Without a leader it depends on everything that every node shows.
 */
export function digestOf(evidence: RepairEvidence, plan: Omit<RepairPlan, 'digest'>): string {
  const leads = plan.hand.by === 'leader';
  const nodes = evidence.nodes.map((node) => [
    node.id,
    node.why !== '',
    node.view === null ? '' : leads ? [node.view.admission, node.view.runId, node.view.incarnation] : mark(node.view),
    // The lowest damaged heights change with every trim.
    leads ? node.damaged > 0 : node.damage,
    node.orphan,
  ]);
  const steps = plan.steps.map((step) =>
    leads ? [step.node, step.kind] : [step.node, step.kind, step.from, step.to, step.removes],
  );
  return createHash('sha256')
    .update(
      JSON.stringify([
        plan.cluster,
        plan.hand.by,
        plan.hand.by === 'leader' ? [plan.hand.leader.owner, plan.hand.leader.epoch] : null,
        leads ? null : plan.goal,
        plan.chosen,
        nodes,
        steps,
        plan.undecidable.map((one) => [one.node, one.class, one.height, one.copies]),
      ]),
    )
    .digest('hex');
}
