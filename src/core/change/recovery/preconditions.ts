// The checks that end a recovery before it has a plan, because none is needed or none is possible (docs/PROTOCOL.md
// section 8). Each returns null if the recovery may continue. Pure.
import type { NextStep } from '../../errors/steps.js';
import { familyOf, generationOf, replaces } from '../../format/chain/generation.js';
import { displaced, memberOf, type Configuration } from '../../protocol/configuration.js';
import { isEarlier } from '../../protocol/provenance.js';
import type { Seat } from '../../protocol/roster.js';
import { MAX_EPOCH_LEAP, MAX_NUMBER, reached, recoveryExpectation, type Epoch } from '../../protocol/types.js';
import { isAbandoned, outdoing, type Candidate, type Chosen } from './choose-chain.js';
import { blockText, topOf, type AnsweringNode } from './evidence.js';
import { findGap, type Gap } from './gap.js';
import { lastSettings } from './next-generation.js';
import type { RecoveryContext } from './recovery-context.js';
import { whyStandIn } from './stand-ins.js';
import { votingQuorum } from './voting-quorum.js';

/** A quorum is admitted. The leader fills the nodes of an older generation. */
export interface NotNeeded {
  outcome: 'not-needed';
  cluster: string;
  admitted: string[];
  settings?: Configuration['settings'] | undefined;
  rejoin: { id: string; url: string; expect: string; epoch: Epoch }[];
  /** No sequencer can lead although a quorum votes. */
  gap?: Gap | undefined;
}

export interface Impossible {
  outcome: 'impossible';
  code: 'NO_QUORUM' | 'NOT_INITIALISED' | 'NODE_MOVED' | 'NOTHING_TO_RECOVER_FROM' | 'OLD_SERVER_SILENT' | 'STILL_LED';
  why: string;
  /** With OLD_SERVER_SILENT: the nodes that need the operator's confirmation. */
  nodes?: string[];
  /** The address of a node whose epoch key must be deleted first. */
  strayAt?: string;
  /** Running stores that hold more than any that can be read from here. */
  outdoneBy?: Seat[];
  /** The one step that helps, in place of the usual steps for the code. */
  remedy?: NextStep | undefined;
  /** With STILL_LED: the id of a leader that will stop by itself. */
  stoppingLeader?: string;
  /** Nodes that must first let go of a chain in whose place the lane was made anew. */
  replacedOn?: AnsweringNode[];
}

/** A store that runs can be had, so no confirmation goes on without its blocks. Other lanes are recovered meanwhile. */
export function outdoneByRunning(candidates: readonly Candidate[], best: Chosen | null): Impossible | null {
  const running = outdoing(candidates, best).filter(({ seat }) => seat?.isRunning !== false);
  if (running.length === 0) return null;
  const heads = running.map(({ id, chain }) => `the store of ${id} ends in ${blockText(topOf(chain!))}`);
  const [rival] = candidates
    .filter((one) => one.store && !one.store.isHeadOnly && isAbandoned(one, candidates))
    .filter((one) => running.every((store) => !isEarlier(one.provenance, store.provenance)));
  const why = rival
    ? `there may be two chains: ${heads.join(', ')}, ` +
      `and the store of ${rival.id} ends in ${blockText(topOf(rival.chain))}`
    : `${heads.join(', ')}, which is higher than any chain that this command can read`;
  return { ...impossible('NOTHING_TO_RECOVER_FROM', why), outdoneBy: running.flatMap(({ seat }) => seat ?? []) };
}

export function impossible(code: Impossible['code'], why: string): Impossible {
  return { outcome: 'impossible', code, why };
}

export function movedNode({ nodes, ours, oldGone, configuration }: RecoveryContext): Impossible | null {
  const [elsewhere] = displaced(
    nodes.map((node) => ({
      ...node,
      view: node.view && { config: ours.some(({ id }) => id === node.id) ? node.view.config : '' },
    })),
    configuration,
  ).filter(({ id }) => !oldGone.includes(id));
  if (elsewhere === undefined) return null;
  return impossible(
    'NODE_MOVED',
    `${elsewhere.id} was moved from ${elsewhere.url} to ${elsewhere.to}; use its new address`,
  );
}

/** The chain goes on, usually on other servers than these. No confirmation by an operator may start a second one. */
export function stillLed(scene: RecoveryContext): Impossible | null {
  const { cluster, stores, roster } = scene;
  const leader = stores.find(
    (store) => store.leads && (cluster === '' || familyOf(store.cluster) === familyOf(cluster)),
  );
  if (leader === undefined) return null;
  // A leader learns only with its store's next heartbeat that its generation was given up.
  if (generationOf(leader.cluster) <= (roster?.givenUp ?? -1) && votingQuorum(scene).length > 0) {
    const news = roster?.fork === undefined ? 'an automatic recovery has begun' : 'the lane has forked';
    const why = `${leader.id} (${leader.url}) is still the leader, because it has not yet seen that ${news}`;
    return { ...impossible('STILL_LED', why), stoppingLeader: leader.id };
  }
  return impossible(
    'STILL_LED',
    `${leader.id} (${leader.url}) is still the leader, with a quorum of nodes that this command cannot reach`,
  );
}

/** Dumps have brought back a chain that was given up. To recover it would drop all that its successor acknowledged. */
export function replacedChain({ cluster, seen, ours, stores }: RecoveryContext): Impossible | null {
  const holders = [...stores, ...seen.map(({ id, view }) => ({ id, cluster: view.cluster }))];
  const replacedOn = ours.filter(({ view }) => view.cluster !== '');
  const names = [cluster, ...holders.map((one) => one.cluster).filter((one) => familyOf(one) === familyOf(cluster))];
  const successor = holders.find((one) => names.every((name) => replaces(one.cluster, name)));
  if (successor === undefined || replacedOn.length === 0) return null;
  const why =
    `the chain on ${replacedOn.map(({ id }) => id).join(', ')} (${cluster}) is obsolete, ` +
    `because the lane was re-created as ${successor.cluster}, which ${successor.id} holds`;
  return { ...impossible('NOTHING_TO_RECOVER_FROM', why), replacedOn };
}

/** The next generation begins above every epoch, and could never come down from this one. */
export function strayEpoch({ ours }: RecoveryContext): Impossible | null {
  // A leap below the epochs that give no vote (`isNearEnd`): the first terms of the generation must not reach them.
  const most = MAX_NUMBER / 2 - MAX_EPOCH_LEAP;
  const stray = ours.find(({ view }) => reached(view.epoch) > Math.max(most, view.headEpoch + MAX_EPOCH_LEAP));
  if (stray === undefined) return null;
  const why =
    `${stray.id} has epoch ${stray.view.epoch}, which is higher than any leader's epoch; delete its ` +
    'epoch key first';
  return { ...impossible('NO_QUORUM', why), strayAt: stray.url };
}

/** The marks must reach a quorum of the servers that counted. */
export function tooManyStandIns(scene: RecoveryContext): Impossible | null {
  const { ours, quorum, oldGone, configuration, announcedOn = [], homeRunsOn = [] } = scene;
  // The default lane may run on other servers than this lane did, so the stores must name the same address.
  const hearsProcess = ({ id, url }: AnsweringNode): boolean =>
    announcedOn.includes(id) || (homeRunsOn.includes(id) && memberOf(lastSettings(scene), id)?.url === url);
  const unsure = ours
    .map((node) => ({
      id: node.id,
      why: whyStandIn({ ...node, hearsProcess: hearsProcess(node) }, configuration),
    }))
    .filter(({ id, why }) => why !== '' && !oldGone.includes(id));
  if (ours.length - unsure.length >= quorum) return null;
  const reasons = unsure.map((one) => one.why).join('; ');
  const why = `${reasons}; if the old servers still run, a recovery would fork the chain`;
  return { ...impossible('OLD_SERVER_SILENT', why), nodes: unsure.map(({ id }) => id) };
}

/** A quorum of the newest generation is admitted: the cluster goes on by itself. */
export function notNeeded(scene: RecoveryContext): NotNeeded | null {
  const { cluster, newest, ours, roster, configuration } = scene;
  if (newest <= (roster?.givenUp ?? -1)) return null;
  const current = `${familyOf(cluster)}.${newest}`;
  const admitted = votingQuorum(scene);
  if (admitted.length === 0) return null;
  const behind = ours.filter((node) => node.view.cluster !== '' && node.view.cluster !== current);
  return {
    outcome: 'not-needed',
    cluster: current,
    admitted: admitted.map((node) => node.id),
    settings: configuration?.settings,
    rejoin: behind.map(({ id, url, view }) => ({ id, url, expect: recoveryExpectation(view), epoch: view.epoch })),
    gap: findGap(scene),
  };
}

/** Too few nodes answered, or there is no cluster yet. */
export function nothingToDecide(scene: RecoveryContext): Impossible | null {
  const { cluster, nodes, seen, ours, stores, quorum, emptyChain } = scene;
  const silent = nodes.flatMap(({ id, view, why }) => (view === null ? [`; ${id}: ${why}`] : [])).join('');
  if (ours.length < quorum)
    return impossible(
      'NO_QUORUM',
      `a recovery needs ${quorum} nodes of this cluster, and only ${ours.length} of ${nodes.length} responded${silent}`,
    );
  const empty =
    ours.length === seen.length &&
    seen.every((node) => node.view.admission === 'pristine') &&
    stores.every((store) => store.chain === null);
  if (emptyChain !== undefined || (cluster !== '' && !empty)) return null;
  // A sequencer that runs with blocks, or cannot be asked, may hold the chain.
  if (seen.some(({ view }) => view.sequencers.some(({ height }) => height > 0))) return null;
  const unread = stores.flatMap(({ id, chain, why }) => (chain === null ? [`; ${id}: ${why}`] : [])).join('');
  return impossible(
    'NOT_INITIALISED',
    `every node that responded is empty, and no store that was read holds a chain${unread}`,
  );
}
