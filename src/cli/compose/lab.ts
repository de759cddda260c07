// What the lab needs from the rest of the program: bootstrap, a context of its own, and who leads. The lab itself
// imports no Redis client. Its nodes are named by hand here, so that no context, lane or secret of the user's own
// configuration can reach them.
import { join } from 'node:path';
import { closing } from '../../core/base/disposable.js';
import { mayExist } from '../../core/base/missing-file.js';
import { addLanes } from '../../core/change/lanes/add-lanes.js';
import { FORMAT_LEVEL } from '../../core/format/versions/level.js';
import { DEFAULT_AUTO_RECOVER } from '../../core/timings/config.js';
import { DEFAULT_AGREED } from '../../core/protocol/configuration.js';
import { bootstrap } from '../../core/change/init/bootstrap.js';
import { inspectCluster } from '../../core/inspect/view/inspect.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { systemClock, systemRandom } from '../../core/base/system-clock.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { unconfirmed } from '../../core/errors/given-step.js';
import { leaderOf } from '../../lab/act.js';
import { plainEnvironment } from '../../lab/environment.js';
import { urlOf } from '../../lab/plan.js';
import type { RunningLab } from '../../lab/scenario/running-lab.js';
import { openState, type LabState } from '../../lab/state.js';
import type { LabOutside, Recovered } from '../../lab/up.js';
import { LAB_CONTEXT, writeLabContext } from '../config/lab-context.js';
import type { Asking } from '../support/terminal/confirm.js';
import { seq } from '../../core/errors/steps.js';
import { applyRecovery, planRecovery, type RecoveryRequest } from '../../core/change/recovery/recovery.js';
import { fleetOf } from '../../core/fleet/lane-access.js';
import { openCluster, openNode, type Cluster, type OpenOptions } from './open-cluster.js';
import { confirmRecovery, recoveryOf } from './recovery.js';
import { surroundings } from '../cluster/settings.js';

/**
 * The servers started a moment ago and the machine may be busy. No leader waits for them yet, so a long limit does no
 * harm.
 */
const BEGIN_LIMIT_MS = 2000;

const LAB_AGREED = { ...DEFAULT_AGREED, level: FORMAT_LEVEL, autoRecover: DEFAULT_AUTO_RECOVER };

/** How the recovery of a kept lab is confirmed. */
export type LabConfirming = Omit<Asking, 'signal'> &
  Pick<RecoveryRequest, 'operator' | 'reason' | 'step' | 'changing'> & { acceptLoss: boolean };

export function labOutside(directory: string, confirming: LabConfirming): LabOutside {
  return {
    recover: (nodes, stores, signal = new AbortController().signal) =>
      recoverLab(directory, nodes, stores, { ...confirming, signal }),
    bootstrap: async (nodes, signal) => {
      const node = nodes.map(({ id, url }) => `${id}=${url}`);
      const found = await openCluster(await surroundings({ node }, plainEnvironment(directory)), {
        members: 'as-listed',
        signal,
      });
      const cluster = found.identity.cluster || `${systemRandom.hex(8)}.1`;
      const opened = await Promise.all(
        found.addresses.map((address) => openNode(found.machine, address, { ...found.identity, cluster })),
      );
      try {
        // The earlier run was interrupted after the last node's admission and before the lab recorded it: nothing is
        // left to do.
        if ((await inspectLab({ ...found, nodes: opened })).nodes.every((row) => row.admitted)) return;
        await bootstrap({
          nodes: opened,
          cluster,
          limitMs: Math.max(BEGIN_LIMIT_MS, found.nodeTimeoutMs),
          clock: systemClock,
          random: systemRandom,
          dryRun: false,
          lane: DEFAULT_LANE,
          settings: LAB_AGREED,
        });
      } finally {
        await Promise.all([found.close(), ...opened.map((each) => each.close())]);
      }
    },
    addLanes: (state, names) => withLab(directory, state, (cluster) => addLabLanes(cluster, names, confirming)),
    isLed: (state) => withLab(directory, state, async (cluster) => (await inspectLab(cluster)).leader !== null),
    writeContext: writeLabContext,
  };
}

async function withLab<T>(
  directory: string,
  state: LabState,
  work: (cluster: Cluster) => Promise<T>,
  options?: OpenOptions,
): Promise<T> {
  const flags = { node: nodeFlags(state), 'node-timeout': BEGIN_LIMIT_MS };
  const cluster = await openCluster(await surroundings(flags, plainEnvironment(directory)), options);
  return work(cluster).finally(() => cluster.close());
}

/** Opens only the addresses in the lab's state file, even if the cluster's configuration names other members. */
export function connectToLab(directory: string, state: LabState): RunningLab['withNodes'] {
  return (work) =>
    withLab(directory, state, (cluster) => work({ nodes: cluster.nodes, inspect: () => inspectLab(cluster) }), {
      members: 'as-listed',
    });
}

async function addLabLanes(cluster: Cluster, names: string[], by: LabConfirming): Promise<number> {
  const { operator, reason, command, step, changing } = by;
  const { lanes } = await addLanes({
    ...(await fleetOf(cluster)),
    names,
    operator,
    reason,
    command,
    step,
    changing,
    settings: LAB_AGREED,
    random: systemRandom,
    dryRun: false,
    listWasLost: false,
  });
  return lanes.filter(({ how }) => how !== 'listed').length;
}

function nodeFlags({ processes }: LabState): string[] {
  return processes.filter(({ kind }) => kind === 'redis').map((record) => `${record.name}=${urlOf(record)}`);
}

async function recoverLab(
  directory: string,
  nodes: { id: string; url: string }[],
  stores: { id: string; dir: string }[],
  confirming: LabConfirming & { signal: AbortSignal },
): Promise<Recovered> {
  const { signal } = confirming;
  await using closers = new AsyncDisposableStack();
  const flags = { node: nodes.map(({ id, url }) => `${id}=${url}`), 'node-timeout': BEGIN_LIMIT_MS };
  const found = await openCluster(await surroundings(flags, plainEnvironment(directory)), { signal });
  closers.defer(() => found.close());
  // A sequencer that never wrote a store of its own has no evidence to give.
  const written = stores.filter(({ dir }) => mayExist(join(dir, 'chain.mdb')) || mayExist(join(dir, 'lanes.mdb')));
  const request: RecoveryRequest = {
    ...(await privateRecoveryRequest(found, written, confirming, closers)),
    insteadOf: () => [seq('status', { c: LAB_CONTEXT }), seq('lab down')],
  };
  const plan = await planRecovery(request);
  await confirmRecovery(plan, confirming);
  const { warnings } = await applyRecovery(plan, request);
  const { cluster, nodes: rows } = await withLab(directory, openState(directory), inspectLab);
  return { cluster, head: Math.max(0, ...rows.map(({ head }) => head ?? 0)), warnings };
}

export type PrivateRecovery = Pick<LabConfirming, 'operator' | 'reason' | 'step' | 'changing' | 'command' | 'say'> & {
  signal: AbortSignal;
};

/** The recovery of every lane on servers that this program has started, so that it knows all of them. */
export async function privateRecoveryRequest(
  cluster: Cluster,
  stores: readonly { id: string; dir: string }[],
  { operator, reason, step, changing, command, say, signal }: PrivateRecovery,
  closers: AsyncDisposableStack,
): Promise<RecoveryRequest> {
  const onClose = (close: () => Promise<void>): void => closers.defer(close);
  return {
    ...(await recoveryOf(cluster, stores, { host: operator.host, warn: say, onClose })),
    operator,
    reason,
    step,
    changing,
    signal,
    wanted: () => true,
    leavesLanes: false,
    peers: [],
    http: {},
    command: unconfirmed(command),
    oldGone: cluster.nodes.map(({ id }) => id),
    insteadOf: () => [],
  };
}

/** The lab's nodes, open; the caller closes them. */
export async function openLabCluster(
  directory: string,
  state: LabState,
  signal?: AbortSignal,
  lane?: string,
): Promise<Cluster> {
  const node = nodeFlags(state);
  return openCluster(
    await surroundings({ node, lane }, plainEnvironment(directory)),
    signal === undefined ? {} : { signal },
  );
}

export async function inspectLab(cluster: Pick<Cluster, 'nodes' | 'nodeTimeoutMs'>): Promise<ClusterView> {
  return inspectCluster({
    nodes: cluster.nodes,
    limitMs: cluster.nodeTimeoutMs,
    clock: systemClock,
  });
}

/**
 * `leader` → the sequencer that leads the lane now according to the nodes. Any other name is returned unchanged. Throws
 * what `leaderOf` throws.
 */
export async function resolveName(
  directory: string,
  name: string,
  signal?: AbortSignal,
  lane?: string,
): Promise<string> {
  if (name !== 'leader') return name;
  const state = openState(directory);
  await using cluster = closing(await openLabCluster(directory, state, signal, lane));
  return leaderOf(state, await inspectLab(cluster));
}
