// The recovery that `seq cluster recover` and `seq lab up` make: gather, decide, confirm, carry out, record
// (docs/PROTOCOL.md section 8). Invariant: nothing is written before the plan, with all its evidence and doubts, was
// confirmed. Doubts need a flag of their own.
import { genesisHash } from '../../core/chain/block.js';
import { recordChange, type Operator } from '../../core/nodes/audit-record.js';
import { commonCluster } from '../../core/view/cluster-name.js';
import { carryOut, handToLeader, type RecoverOptions } from '../../core/recovery/recover.js';
import { gather, type Gathered, type StoreAtHand } from '../../core/recovery/gather.js';
import { familyOf } from '../../core/generation.js';
import { decideRecovery, type RecoveryDecision, type RecoveryPlan } from '../../core/recovery/plan.js';
import { systemClock, systemRandom } from '../../core/nodes/system-clock.js';
import type { StoreFolder } from '../../core/store/lmdb-reader.js';
import { EXIT, SeqError } from '../../core/errors.js';
import { confirmChange, unconfirmed, type Asking } from '../support/confirm.js';
import type { Cluster } from './open-cluster.js';
import { planLines } from '../present/cluster/recover.js';
import { reachCommand } from '../../core/view/reach-command.js';
import { tellAll } from '../../core/nodes/ask-all.js';
import { deleteEpoch } from '../../core/view/epochs.js';

export interface RecoveryRequest {
  found: Pick<Cluster, 'identity' | 'nodeTimeoutMs' | 'reopen'> & {
    readdressed: readonly { id: string; from: string }[];
  };
  /** Nodes of which the operator says that no other server runs for them than the listed one. */
  oldGone: readonly string[];
  /** Sequencers to ask, besides those in presence records. */
  peers: readonly string[];
  /** Directories of stores. */
  stores: readonly { id: string; dir: string }[];
  /** The command line to repeat it. */
  command: string;
  /** What to do instead when no recovery is possible. */
  insteadOf(why: Extract<RecoveryDecision, { outcome: 'impossible' }>['code']): string[];
  signal: AbortSignal;
  onClose(close: () => Promise<void>): void;
  step(doing: string): void;
  changed(nodes: string[]): void;
}

export interface RecoveryProbe {
  /** The generation that the nodes are in; '' when no node shows it. */
  now: string;
  decision: Exclude<RecoveryDecision, { outcome: 'impossible' }>;
  evidence: Gathered;
  options: RecoverOptions;
  lane: string;
}

/** Reads only. Throws SeqError when there is nothing to base a recovery on. */
export async function probeForRecovery(request: RecoveryRequest): Promise<RecoveryProbe> {
  const stores = await openStores(request);
  const { lane } = request.found.identity;
  const other = stores.find(({ folder }) => !folder.lanes.includes(lane));
  if (other === undefined) return probeLane(request, stores);
  const { foreign } = await import('../../core/store/store-errors.js');
  throw foreign(other.dir, 'lane', other.folder.lanes[0] ?? '', lane);
}

/** The same with stores that are open. One that lacks the lane is no witness. */
export async function probeLane(request: RecoveryRequest, stores: readonly OpenStore[]): Promise<RecoveryProbe> {
  const { found, command, oldGone } = request;
  const { lane } = found.identity;
  const limitMs = Math.max(found.nodeTimeoutMs, 500);
  const listed = await listedInstead(request, limitMs);
  const open = async (cluster: string) => {
    const nodes = await found.reopen(cluster);
    for (const node of nodes) if (listed.has(node.id)) node.moveTo?.(listed.get(node.id)!);
    request.onClose(async () => {
      await Promise.all(nodes.map((node) => node.close()));
    });
    return nodes;
  };
  const readers = await open('');
  request.step('gathering what every node and store holds');
  // The generation that the nodes are in, even when the context names another.
  const shown = commonCluster(await tellAll(readers, (node) => node.call({ script: 'inspect' }, limitMs)));
  const now =
    found.identity.cluster === '' || familyOf(shown) === familyOf(found.identity.cluster)
      ? shown
      : found.identity.cluster;
  const evidence = await gather({
    nodes: await open(now),
    readers,
    limitMs,
    clock: systemClock,
    peers: request.peers,
    lane,
    stores: stores.flatMap((store) => atHand(store, lane)),
    signal: request.signal,
  });
  const decision = decideRecovery({ ...evidence, oldGone }, now);
  if (decision.outcome === 'impossible') throw impossible(decision, request, evidence);
  const cluster = decision.outcome === 'plan' ? decision.plan.cluster : decision.cluster;
  return {
    now,
    decision,
    evidence,
    lane,
    options: {
      nodes: await open(cluster),
      readers,
      limitMs,
      clock: systemClock,
      random: systemRandom,
      command,
      step: request.step,
      changed: request.changed,
    },
  };
}

/** The listed address of each node that is said to be gone and is silent at its agreed address, by id. */
async function listedInstead({ found, oldGone }: RecoveryRequest, limitMs: number): Promise<Map<string, string>> {
  const listed = new Map(found.readdressed.filter(({ id }) => oldGone.includes(id)).map(({ id, from }) => [id, from]));
  for (const node of listed.size === 0 ? [] : await found.reopen('')) {
    const differs = listed.has(node.id) && listed.get(node.id) !== node.url;
    if (!differs || (await node.call({ script: 'inspect' }, limitMs)).outcome !== 'unknown') listed.delete(node.id);
    await node.close();
  }
  return listed;
}

function impossible(
  { code, why, nodes = [], strayAt }: Extract<RecoveryDecision, { outcome: 'impossible' }>,
  { command, insteadOf, found, oldGone }: RecoveryRequest,
  evidence: Gathered,
): SeqError {
  const { lane } = found.identity;
  const forks = code === 'OLD_SERVER_SILENT' || code === 'STILL_LED';
  const sought = code === 'NO_QUORUM' ? found.readdressed.map(({ id }) => id) : nodes;
  const unsure = sought.filter((id) => !oldGone.includes(id));
  const word = [
    // A silent node that comes back may make the operator's word needless.
    ...evidence.nodes.flatMap((node) =>
      node.view === null && !sought.includes(node.id) ? [reachCommand(node.url, node.why)] : [],
    ),
    `bring back the old servers of ${unsure.join(', ')}, or stop them for good`,
    `${unconfirmed(command)} --old-server-is-gone ${unsure.join(',')} --dry-run`,
  ];
  const usual = unsure.length > 0 ? word : code === 'STILL_LED' ? ['seq explain STILL_LED'] : insteadOf(code);
  return new SeqError({
    code,
    exit: code === 'NO_QUORUM' ? EXIT.noQuorum : forks ? EXIT.safety : EXIT.precondition,
    message: why,
    why: 'a recovery rests on what a quorum of nodes shows, and on the stores that can be read',
    changed: 'nothing',
    next:
      strayAt === undefined
        ? usual
        : [deleteEpoch(strayAt, lane && ` --lane ${lane}`), `${unconfirmed(command)} --dry-run`],
    retryable: code === 'NO_QUORUM' && strayAt === undefined,
  });
}

/** Asks the leader to admit nodes that an earlier recovery left behind. Returns their ids. */
export function rejoin(probed: RecoveryProbe): Promise<string[]> {
  const { decision, options, lane } = probed;
  return decision.outcome === 'not-needed'
    ? handToLeader(decision, genesisHash(familyOf(decision.cluster), lane), options)
    : Promise.resolve([]);
}

export interface Confirming extends Omit<Asking, 'command'> {
  /** The command without the flags of a confirmation. */
  command: string;
  acceptLoss: boolean;
  reason: string;
  operator: Operator;
  /** Called right before the first write. */
  changing(): void;
}

/**
 * Shows the plan, waits for its confirmation and carries it out. Returns a warning, or ''. `yes` confirms only a plan
 * without doubts.
 */
export async function recoverAsPlanned(
  plan: RecoveryPlan,
  probed: RecoveryProbe,
  confirming: Confirming,
): Promise<string> {
  const sure = confirming.yes && plan.doubts.length === 0;
  if (confirming.confirm === undefined) for (const line of planLines(plan)) confirming.say(line);
  if (!sure) {
    await confirmChange(
      {
        level: 'decides-data',
        what: `recover the cluster as ${plan.cluster}`,
        effect: [],
        digest: plan.digest,
        ...(plan.doubts.length === 0
          ? {}
          : {
              against: {
                rule: `an acknowledged block may be lost: ${plan.doubts.join('; ')}`,
                flag: `accept-possible-loss`,
                given: confirming.acceptLoss,
              },
            }),
      },
      confirming,
    );
  }
  confirming.changing();
  return recoverConfirmed(plan, probed, confirming);
}

/** Carries out a plan that was confirmed, and records it. Returns a warning, or ''. */
export async function recoverConfirmed(
  plan: RecoveryPlan,
  { now, evidence, options }: RecoveryProbe,
  confirming: Pick<Confirming, 'reason' | 'operator'>,
): Promise<string> {
  await carryOut(plan, evidence, options);
  return recordChange(
    options.nodes,
    {
      what: 'cluster recover',
      reason: confirming.reason,
      before: `${now}: ${plan.nodes.map((node) => `${node.id} ${node.finding}`).join('; ')}`.slice(0, 2000),
      after: `${plan.cluster}, head ${plan.top.height} ${plan.top.hash}`,
      outcome: 'recovered',
      plan: plan.digest,
    },
    confirming.operator,
    systemClock,
    options.limitMs,
  );
}

export interface OpenStore {
  id: string;
  dir: string;
  folder: StoreFolder;
}

export async function openStores({ stores, onClose }: RecoveryRequest): Promise<OpenStore[]> {
  if (stores.length === 0) return [];
  const { openStoreFolder } = await import('../../core/store/lmdb-reader.js');
  return stores.map(({ id, dir }) => {
    const folder = openStoreFolder(dir);
    onClose(() => folder.close());
    return { id, dir, folder };
  });
}

function atHand({ id, dir, folder }: OpenStore, lane: string): StoreAtHand[] {
  const chain = folder.chainOf(lane);
  return chain === undefined ? [] : [{ ...chain, id, url: dir, cluster: `${chain.cluster}.${chain.generation}` }];
}
