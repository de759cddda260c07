// May a bootstrap touch these nodes? Only if they are empty or bear the marks of one unfinished bootstrap, and nothing
// shows that they have had a chain (docs/PROTOCOL.md section 8). Reads only.
import { closingAll } from '../../base/disposable.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { advice, blank, seq, type NextStep } from '../../errors/steps.js';
import { LIST_WAS_LOST, PROCESS_LANE } from '../../format/heartbeat/process-lane.js';
import type { ErrorCode } from '../../errors/error-codes.js';
import { forgetRecord } from '../../inspect/view/nodes/epochs.js';
import { amended, EXIT, SeqError } from '../../errors/errors.js';
import { familyOf } from '../../format/chain/generation.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import type { NodeView } from '../../protocol/types.js';
import { runningStores } from '../roster/edit-roster.js';
import { askAll } from '../../nodes/ask-all.js';
import { refuseUnfit } from '../membership/unfit-nodes.js';
import {
  mayHoldChain,
  reportName,
  reportsIn,
  type StartReport,
  type StoreOrigin,
} from '../../format/node-records/start-report.js';
import { readViews } from '../../nodes/discovery/mistaken-init.js';
import { describeStores, giveUpChainStep, recoverySteps } from '../../nodes/records/start-reports.js';

/** The chain that a bootstrap is to begin. */
export interface NewChain {
  /**
   * All N configured nodes, opened under the identity that the cluster will have (or has, when a bootstrap is being
   * finished).
   */
  nodes: readonly NodePort[];
  cluster: string;
  /** The lane that an operator initialises. Signs that it existed before stop the bootstrap. */
  lane?: string;
  /** A context gave the name. It was not drawn for this bootstrap, so a chain of that name may exist. */
  isNamed?: boolean;
  /** Only `seq cluster init` has it. A sequencer starts unattended, so it never overrides a report. */
  isStoreDeleted?: (origin: StoreOrigin) => boolean;
  limitMs: number;
  clock: Clock;
}

export interface Seen {
  port: NodePort;
  view: NodeView;
}

/** The nonce to go on with, or null for a fresh start. Throws when this set of nodes must not be touched. */
export async function nonceToFinish(seen: readonly Seen[], options: NewChain, quorum: number): Promise<string | null> {
  refuseUnfit(seen);
  const found = findNonce(seen, quorum);
  if (found === null && options.isNamed && !(await isLaneOfLivingCluster(options))) throw nameIsUsed(options.cluster);
  if (found === null && options.lane === DEFAULT_LANE) await refuseFleet(options);
  if (found === null && options.lane) await refuseFormerLane(options.lane, options);
  return found;
}

/** A name that looks like a flag is a slip, and no command line could name that lane. Throws BAD_LANE. */
export function requireNewName(lane: string): void {
  if (!lane.startsWith('-')) return;
  throw new SeqError({
    code: 'BAD_LANE',
    message: `'${lane}' is not a valid name for a new lane, because it looks like a flag`,
    why: 'a new lane name must begin with a letter or a digit',
    changed: 'nothing',
    next: [advice('choose another name, or remove the flag from the list of names')],
  });
}

function findNonce(seen: readonly Seen[], quorum: number): string | null {
  const refuse = (code: ErrorCode, message: string, why: string, next: readonly NextStep[]): SeqError =>
    new SeqError({ code, exit: EXIT.precondition, message, why, changed: 'nothing', next });
  const of = (state: string): Seen[] => seen.filter(({ view }) => view.admission === state);
  const names = (some: readonly Seen[]): string => some.map(({ port }) => port.id).join(', ');

  const foreign = of('foreign');
  if (foreign.length > 0) {
    throw refuse(
      'WRONG_CLUSTER',
      `${names(foreign)} already ${foreign.length === 1 ? 'belongs' : 'belong'} to another cluster or node id ` +
        `(${foreign.map(({ port, view }) => `${port.id}: ${view.admissionWhy || view.cluster}`).join('; ')})`,
      'seq never overwrites a server that belongs to another cluster or has another node id',
      [
        advice('leave that node out, or use its original node id'),
        seq('status', { node: foreign.map(({ port }) => port.url) }),
      ],
    );
  }
  const admitted = of('admitted');
  if (admitted.length === seen.length && admitted.length > 0) {
    throw refuse(
      'ALREADY_INITIALISED',
      `${seen.length === 1 ? `${names(seen)} is` : `all ${seen.length} nodes are`} already admitted to cluster ` +
        `${admitted[0]?.view.cluster}`,
      'there is nothing left to initialise',
      [seq('status')],
    );
  }
  const other = seen.filter(
    ({ view }) =>
      !['admitted', 'pristine', 'bootstrap'].includes(view.admission) &&
      !(view.admission === 'admitting' && admitted.length >= quorum),
  );
  if (other.length > 0) {
    throw refuse(
      'NOT_PRISTINE',
      `${names(other)} ${other.length === 1 ? 'is' : 'are'} not empty: ` +
        other
          .map(({ port, view: { admission, admissionWhy: why } }) => `${port.id} is ${admission}${why && ` (${why})`}`)
          .join('; '),
      'a node that has held data may have voted for blocks, so only a leader or a recovery can safely admit it',
      [seq('status'), seq('cluster recover', { 'dry-run': true })],
    );
  }
  const begun = of('bootstrap');
  const used = admitted.filter(({ view }) => view.epoch > 0 || view.head > 0);
  if (admitted.length > 0 && (used.length > 0 || begun.length + admitted.length < seen.length)) {
    const few = admitted.length < quorum;
    throw refuse(
      'ALREADY_INITIALISED',
      `cluster ${admitted[0]?.view.cluster} already exists (${names(admitted)} ` +
        `${admitted.length === 1 ? 'is' : 'are'} admitted; not admitted: ` +
        `${names(seen.filter((s) => !admitted.includes(s)))})`,
      few
        ? `the quorum is ${quorum} and the number of admitted nodes is ${admitted.length}, so no leader can be ` +
            'elected to admit the others; a recovery checks whether they have lost data'
        : begun.length > 0
          ? `the cluster is already in use, so ${names(begun)} can no longer be initialised; the leader admits ` +
            'empty nodes automatically'
          : 'a node that lost its data must be re-admitted by the leader, not initialised again',
      few ? [seq('cluster recover', { 'dry-run': true }), seq('status')] : [seq('status')],
    );
  }
  if (admitted.length === 0) refuseLiving(seen);
  const nonces = new Set([...begun, ...admitted].map(({ view }) => nonceOf(markOf(view))));
  if (nonces.size > 1) {
    throw refuse(
      'BOOTSTRAP_MIXED',
      'two runs of seq cluster init conflicted: ' +
        [...nonces]
          .map(
            (nonce) =>
              `the marker of the run with id ${nonce} is on ` +
              `${names(seen.filter(({ view }) => nonceOf(markOf(view)) === nonce))}`,
          )
          .join('; '),
      "neither run admitted every node, and neither can finish while the other run's keys remain on " + 'the nodes',
      begun
        .filter(({ view }) => nonceOf(markOf(view)) !== [...nonces][0])
        .map(({ port }) => forgetRecord(port.url, port.lane ?? DEFAULT_LANE)),
    );
  }
  return [...nonces][0] ?? null;
}

/**
 * Sequencers announce themselves on empty nodes, too. One that has blocks has them from these nodes: they lost their
 * data, and a new cluster on them would be another chain beside the old one.
 */
function refuseLiving(seen: readonly Seen[]): void {
  const blocks = new Map<string, { height: number; url: string }>();
  for (const { view } of seen)
    for (const { id, height, url } of view.sequencers)
      if (height > (blocks.get(id)?.height ?? 0)) blocks.set(id, { height, url });
  if (blocks.size === 0) return;
  const who = [...blocks].map(
    ([id, { height, url }]) => `sequencer ${id}${url && ` (${url})`} is running with ${height} blocks`,
  );
  throw chainExists([...blocks.keys()], who.join(', '));
}

/**
 * Throws CHAIN_EXISTS if a reported store may still hold a chain, and returns the reports of deleted stores. Once a
 * node is admitted, the cluster exists, and the reports hold back its first term instead. Keeps I18.
 */
export async function checkStartReports(seen: readonly Seen[], options: NewChain): Promise<StartReport[]> {
  const views = seen.map(({ view }) => view);
  const { lane, isStoreDeleted } = options;
  if (lane === undefined || views.some(({ admission }) => admission === 'admitted')) return [];
  // A fleet reports only in the default lane, and its store may hold a lane of this name.
  const defaultViews = lane === DEFAULT_LANE ? [] : await readViews(options, DEFAULT_LANE);
  const fleetViews = defaultViews.every(({ cluster }) => cluster === '') ? defaultViews : [];
  // The nodes may have different reports under one name, and each of them needs its own proof.
  const versions = [
    ...views.flatMap((view) => reportsIn([view])),
    ...fleetViews.flatMap((view) => reportsIn([view])).filter(({ pattern }) => pattern !== ''),
  ].filter(mayHoldChain);
  const unproven = versions.filter(({ origin }) => origin === undefined || !isStoreDeleted?.(origin));
  if (unproven.length === 0) return versions;
  const newestLast = unproven.sort((a, b) => b.ageMs - a.ageMs);
  const byName = new Map(newestLast.map((report) => [reportName(report), report]));
  const reports = [...byName.keys()].sort().map((name) => byName.get(name)!);
  throw amended(chainExists([], describeStores(reports)), {
    next: [...recoverySteps(reports), giveUpChainStep(reports)],
  });
}

function chainExists(ids: readonly string[], who: string): SeqError {
  return new SeqError({
    code: 'CHAIN_EXISTS',
    message: `the nodes are empty, but ${who}`,
    why: 'the nodes have lost their data, and initialising them would start a second chain beside the existing one',
    changed: 'nothing',
    next: [
      seq('cluster recover', { 'dry-run': true }),
      advice(
        `or, if you no longer want the existing chain, stop ${ids.join(', ')}, delete the seq:* keys on the nodes ` +
          'and try again',
      ),
    ],
  });
}

/** A process of many lanes starts only in a cluster, whether or not it has a block of the default lane. */
async function refuseFleet({ nodes, limitMs, clock }: NewChain): Promise<void> {
  await using ports = closingAll(nodes.flatMap((node) => node.inLane?.(PROCESS_LANE) ?? []));
  const replies = await askAll(ports, (port) => port.call({ script: 'inspect', brief: true }, limitMs), {
    limitMs,
    clock,
  });
  const records = replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value.sequencers : []));
  // The id of an operator's order begins with `!`.
  const ids = [...new Set(records.flatMap(({ id, role }) => (role === 'stopping' || id.startsWith('!') ? [] : id)))];
  if (ids.length > 0) throw chainExists(ids, `sequencer ${ids.join(', ')} is running lanes on these nodes`);
  // A lane that was given up for a recovery does not announce itself, but its store still posts.
  const waiting = (await runningStores({ nodes, limitMs, clock })).map(({ name }) => name);
  if (waiting.length > 0)
    throw chainExists(waiting, `sequencer ${waiting.join(', ')} is waiting for these nodes to be recovered`);
}

/** A further lane may take the name of a cluster whose default lane stands on these nodes. */
async function isLaneOfLivingCluster({ nodes, lane, cluster, limitMs, clock }: NewChain): Promise<boolean> {
  await using ports = closingAll(lane ? nodes.flatMap((node) => node.inLane?.(DEFAULT_LANE) ?? []) : []);
  const replies = await askAll(ports, (port) => port.call({ script: 'inspect', brief: true }, limitMs), {
    limitMs,
    clock,
  });
  return replies.some((reply) => reply.outcome === 'accepted' && reply.value.cluster === cluster);
}

/** A listed lane has a chain somewhere. After a lost list, any name may have one under the id of the default lane. */
async function refuseFormerLane(lane: string, { nodes, cluster, limitMs }: NewChain): Promise<void> {
  for (const node of nodes) {
    const scanned = await node.scanLanes?.(limitMs);
    const listed = scanned?.outcome === 'accepted' ? scanned.value.listed.map(({ name }) => name) : [];
    if (listed.includes(lane)) throw laneLost(lane);
    const home = listed.includes(LIST_WAS_LOST) ? node.inLane?.(DEFAULT_LANE) : undefined;
    const reply = await home?.call({ script: 'inspect', brief: true }, limitMs);
    await home?.close();
    if (reply?.outcome === 'accepted' && familyOf(reply.value.cluster) === familyOf(cluster)) throw laneLost(lane);
  }
}

export function laneLost(name: string, flags: { 'list-was-lost'?: boolean } = {}): SeqError {
  return new SeqError({
    code: 'LANE_LOST',
    message: `lane ${name} exists or may have existed, but no node has any of its data`,
    why:
      "the lane's chain is in its sequencers' stores, and an empty lane with the same name would " +
      'sequence the same idempotency keys again',
    changed: 'nothing',
    next: [
      seq('cluster recover', { store: blank('DIR'), 'dry-run': true }),
      advice(
        "only if no store or backup has the lane's chain, start a new chain",
        seq('lane add', name, { anew: true, ...flags }),
      ),
    ],
  });
}

/** `<nonce>.<call>` as the node shows it: the mark that it waits with, or the one that it was admitted by. */
export function markOf({ pending, incarnation }: NodeView): string {
  return pending.replace(/^bootstrap:/, '') || incarnation;
}

export function nonceOf(mark: string): string {
  return mark.replace(/\..*$/, '');
}

/** A new cluster always draws its id. Under a known one it would be a second chain that passes for the first. */
function nameIsUsed(cluster: string): SeqError {
  return new SeqError({
    code: 'ALREADY_INITIALISED',
    message: `the nodes are empty, but the context or SEQ_CLUSTER_ID refers to the existing cluster ${cluster}`,
    why:
      "that cluster's chain may still be in its sequencers' stores, and a new cluster with the same id " +
      'would be mistaken for the old cluster',
    changed: 'nothing',
    next: [
      seq('cluster recover', { store: blank('DIR'), 'dry-run': true }),
      advice(
        "to create a new cluster, first remove the cluster id from the context: seq context set NAME --cluster ''" +
          ', or unset SEQ_CLUSTER_ID',
      ),
    ],
  });
}
