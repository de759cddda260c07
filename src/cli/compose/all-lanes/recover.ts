// `cluster recover --lanes`, and a kept lab with lanes: the recovery of one lane (../recovery.ts) in each lane that
// needs it. When every lane has a quorum again, the nodes are given the list of lanes back.
import { setMaxListeners } from 'node:events';
import { EXIT, SeqError } from '../../../core/errors.js';
import { namesText } from '../../../core/fleet/add-lanes.js';
import { relistLanes } from '../../../core/fleet/members/relist-lanes.js';
import {
  changeEveryLane,
  laneNamesText,
  type EveryLaneDone,
  type LaneChange,
  type LaneOutcome,
  type LanePlan,
} from '../../../core/fleet/members/every-lane.js';
import { findLane, openFound, type FoundLane, type LaneAccess } from '../../../core/fleet/members/find-lane.js';
import { isRemoved, lanesHeld } from '../../../core/fleet/members/lanes-held.js';
import { systemRandom } from '../../../core/nodes/system-clock.js';
import type { Operator } from '../../../core/nodes/audit-record.js';
import { everyLaneLines } from '../../present/cluster/every-lane.js';
import { confirmChange, unconfirmed } from '../../support/confirm.js';
import { laneAccess } from '../lanes.js';
import type { Cluster } from '../open-cluster.js';
import {
  openStores,
  probeLane,
  recoverConfirmed,
  rejoin,
  type Confirming,
  type OpenStore,
  type RecoveryProbe,
  type RecoveryRequest,
} from '../recovery.js';
import { targetFlags } from '../target.js';
import { digestOf, wantedAmong } from './plan.js';

export interface LanesRecovery extends RecoveryRequest {
  found: Cluster;
  pattern: string;
  dryRun: boolean;
  /** The default lane and the list come back although other lanes do not. */
  leavesLanes?: boolean;
}

/** `confirming.yes` confirms only a plan without doubts. Throws as `changeEveryLane` does. */
export async function recoverLanes(
  request: LanesRecovery,
  confirming: Confirming,
): Promise<EveryLaneDone & { digest: string }> {
  const { found: cluster, pattern, leavesLanes = false } = request;
  // Each question to a sequencer listens to it, in many lanes at once.
  setMaxListeners(0, request.signal);
  const target = targetFlags(cluster.settings, cluster.nodes);
  const access = await laneAccess(cluster);
  // Lanes are sought where the operator lists a node whose agreed server is gone.
  const moved = cluster.readdressed.filter(({ id }) => request.oldGone.includes(id));
  const nodes = await Promise.all(
    cluster.nodes.map(({ id, url }) =>
      access.openLaneNode(cluster.identity, { id, url: moved.find((one) => one.id === id)?.from ?? url }),
    ),
  );
  const at = { ...access, nodes };
  const stores = await openStores(request);
  const stored = stores.flatMap(({ folder }) => folder.lanes);
  const names = await lanesHeld(at, target, stored);
  const cautions = stored.length === 0 ? [] : mayBeRemoved(names, new Set(await lanesHeld(at, target)));
  const done = await changeEveryLane({
    ...{ ...request, access: at, names, leavesLanes, again: `${unconfirmed(request.command)} --dry-run` },
    wanted: wantedAmong(names, pattern, target),
    change: recoverInLanes(at, request, stores, confirming),
    confirm: (plan) => confirmAll(plan, cautions, confirming),
    finish: () => relist(at, names, confirming.operator),
  });
  return { ...done, warnings: [...cautions, ...done.warnings], digest: digestOfAll(done.lanes) };
}

/** A store keeps the chain of a removed lane. Only the nodes knew that it was removed. */
function mayBeRemoved(names: readonly string[], onNodes: ReadonlySet<string>): string[] {
  const unlisted = names.filter((name) => !onNodes.has(name));
  if (unlisted.length === 0) return [];
  return [
    `only stores know ${namesText(unlisted)}: a lane that was removed comes back open, and pins are lost; ` +
      'repeat seq lane rm before the sequencers start',
  ];
}

async function relist(access: LaneAccess, names: readonly string[], { by }: Operator): Promise<void> {
  const home = await findLane(access, '');
  const nodes = await openFound(access, home);
  await relistLanes({ ...access, nodes }, { names, cluster: home.cluster, by, writer: systemRandom.hex(8) });
}

function digestOfAll(plan: readonly LaneOutcome[]): string {
  return digestOf(
    plan.flatMap(({ lane, digest, state }) => (state === 'planned' || state === 'changed' ? [[lane, digest]] : [])),
  );
}

async function confirmAll(
  plan: readonly LaneOutcome[],
  cautions: readonly string[],
  confirming: Confirming,
): Promise<void> {
  const planned = plan.filter(({ state }) => state === 'planned');
  const doubted = planned.filter(({ doubts }) => doubts?.length);
  if (confirming.confirm === undefined) for (const line of [...everyLaneLines(plan), ...cautions]) confirming.say(line);
  if (confirming.yes && doubted.length === 0) return;
  const rule = `an acknowledged block may be lost in ${laneNamesText(doubted)}`;
  await confirmChange(
    {
      ...{ level: 'decides-data', what: `recover ${planned.length} lanes`, effect: [], digest: digestOfAll(plan) },
      ...(doubted.length === 0
        ? {}
        : { against: { rule, flag: 'accept-possible-loss', given: confirming.acceptLoss } }),
    },
    confirming,
  );
}

/** The evidence of a thousand lanes does not fit into memory. It is gathered again, and must give the same plan. */
function recoverInLanes(
  access: LaneAccess,
  request: RecoveryRequest,
  stores: readonly OpenStore[],
  confirming: Confirming,
): LaneChange {
  const probed = async <T>(lane: FoundLane, use: (probe: RecoveryProbe) => T | Promise<T>): Promise<T> => {
    const closers: (() => Promise<void>)[] = [];
    const found = {
      identity: { cluster: lane.cluster, lane: lane.lane },
      nodeTimeoutMs: access.limitMs,
      reopen: (cluster: string) => openFound(access, lane, cluster),
      readdressed: access.nodes
        .filter(({ id, url }) => lane.members.some((one) => one.id === id && one.url !== url))
        .map(({ id, url }) => ({ id, from: url })),
    };
    try {
      const own = { found, step: () => undefined, onClose: (close: () => Promise<void>) => closers.push(close) };
      return await use(await probeLane({ ...request, ...own }, stores));
    } finally {
      for (const close of closers) await close();
    }
  };
  return {
    plan: async (lane) => (isRemoved(lane) ? null : probed(lane, planOf)),
    make: (lane, confirmed) =>
      probed(lane, async (probe) => {
        if (planOf(probe)?.digest !== confirmed.digest) throw planStale(request.command);
        confirming.changing();
        if (probe.decision.outcome !== 'plan') return rejoin(probe).then(() => []);
        return [await recoverConfirmed(probe.decision.plan, probe, confirming)].filter((text) => text !== '');
      }),
  };
}

function planOf({ decision }: RecoveryProbe): LanePlan | null {
  if (decision.outcome === 'plan') {
    const { cluster, nodes, digest, doubts } = decision.plan;
    const text = `as ${cluster}: ${nodes.map(({ id, action }) => `${id} ${action}`).join(', ')}`;
    return { text, doubts, digest: digestOf(digest, doubts.length > 0) };
  }
  const behind = decision.rejoin.map(({ id }) => id).join(', ');
  return behind === '' ? null : { text: `the leader is to take back ${behind}`, digest: behind };
}

function planStale(command: string): SeqError {
  return new SeqError({
    code: 'PLAN_STALE',
    exit: EXIT.precondition,
    message: 'its nodes or stores moved since the plan was made',
    why: 'a plan is carried out only on what it was made from',
    changed: 'nothing',
    next: [`${unconfirmed(command)} --dry-run`],
    retryable: true,
  });
}
