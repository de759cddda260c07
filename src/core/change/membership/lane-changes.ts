// `node replace`, `cluster resize` and `cluster set` as changes of a set of lanes (every-lane.ts): whether a lane still
// needs the change, and the use case for one lane on that lane's own members.
import { closingAll } from '../../base/disposable.js';
import { quorumOf } from '../../timings/config.js';
import { showsIncarnation } from '../../nodes/discovery/node-address.js';
import { changeMembers, type ChangeDone, type ChangeMembersOptions } from './change-members.js';
import { requireLeaderReaches } from './new-server.js';
import { refused } from '../operator-change.js';
import { replaceNode, type ReplaceDone } from './replace-node.js';
import type { NodePort } from '../../ports/ports.js';
import { memberOf, parseConfiguration, type Configuration, type SettingsChange } from '../../protocol/configuration.js';
import { isDone as isNoted } from '../../protocol/reconfigure.js';
import type { LaneChange, LaneOutcome } from '../every-lane.js';
import {
  findLane,
  memberViews,
  openFound,
  type FoundLane,
  type LaneAccess,
  type NodeAt,
} from '../../nodes/discovery/find-lane.js';
import { hasNoMembers, hasOtherIds } from '../../fleet/lanes-held.js';

/** What all lanes share. `nodes`, `expectedCluster` and `expect` are those of the home lane. */
export type SharedOptions = Omit<ChangeMembersOptions, 'wanted' | 'confirm'> & LaneAccess;

/** A change of one lane. It plans only, if `dryRun` is set. */
export interface LaneUseCase<Done> {
  isDone(found: FoundLane): boolean;
  /** `open`: a server that is no member yet. It is closed with the others. `planned`: what the dry run said. */
  run(options: SharedOptions, open: (node: NodeAt) => Promise<NodePort>, planned?: Done): Promise<Done>;
  /** What happens to the lane, in words that lanes in the same state share. */
  text(done: Done): string;
  /** A check that only a lane's leader can make. `run` makes it too, but other lanes may be changed by then. */
  leaderCheck?: {
    /** Undefined if the lane needs no check. */
    leaderOf(planned: Done): string | undefined;
    run(options: SharedOptions, open: (node: NodeAt) => Promise<NodePort>): Promise<unknown>;
  };
}

export interface ChangeInEachLane<Done> extends LaneChange<Done> {
  /** Asks each leader once, and throws the first refusal. It changes no lane. */
  checkLeaders(plan: readonly LaneOutcome<Done>[]): Promise<void>;
}

export interface HomeLane {
  lane: string;
  /** The use case is run although the lane needs nothing: it finishes what follows a change, and has an answer. */
  isAlwaysRun: boolean;
  /** The plan of this lane alone was confirmed. */
  isAlone: boolean;
  open(node: NodeAt): Promise<NodePort>;
}

export function inEachLane<Done extends { warnings: string[] }>(
  useCase: LaneUseCase<Done>,
  shared: SharedOptions,
  home: HomeLane,
): ChangeInEachLane<Done> {
  const inLane = async <T>(
    found: FoundLane,
    use: (options: SharedOptions, open: (node: NodeAt) => Promise<NodePort>) => Promise<T>,
  ): Promise<T> => {
    const { lane, cluster } = found;
    const isHome = lane === home.lane;
    await using opened = closingAll(isHome ? [] : await openFound(shared, found));
    const own = { nodes: [...opened], expectedCluster: cluster, expect: {}, step: () => undefined };
    const open = async (node: NodeAt): Promise<NodePort> => {
      opened.push(await (isHome ? home.open(node) : shared.openLaneNode({ cluster, lane }, node)));
      return opened.at(-1)!;
    };
    return await use({ ...shared, ...(!isHome && own) }, open);
  };
  const run = (found: FoundLane, dryRun: boolean, planned?: Done): Promise<Done> =>
    inLane(found, (options, open) => useCase.run({ ...options, dryRun }, open, home.isAlone ? planned : undefined));
  return {
    checkLeaders: async (plan) => {
      const { leaderCheck } = useCase;
      if (leaderCheck === undefined) return;
      const lanes = new Map<string, string>();
      for (const { lane, state, result } of plan) {
        const leader = state === 'planned' ? leaderCheck.leaderOf(result!) : undefined;
        if (leader !== undefined) lanes.set(leader, lane);
      }
      // A single leader refuses in every lane alike.
      if (lanes.size < 2) return;
      for (const lane of lanes.values()) await inLane(await findLane(shared, lane), leaderCheck.run);
    },
    plan: async (found) => {
      const needsNothing = hasNoMembers(found) || hasOtherIds(found, shared.nodes) || useCase.isDone(found);
      if (needsNothing && !(found.lane === home.lane && home.isAlwaysRun)) return null;
      const result = await run(found, true);
      return { text: useCase.text(result), result };
    },
    make: async (found, planned) => {
      const result = await run(found, false, planned.result);
      return { warnings: result.warnings, result };
    },
  };
}

export function replacing(to: NodeAt, oldIsGone: boolean): LaneUseCase<ReplaceDone> {
  /** A process reaches the server in all its lanes or in none, so one check for each leader is enough. */
  const reachingLeaders = new Set<string>();
  const checkReach = async (leader: string, successor: NodePort, options: SharedOptions): Promise<string[]> => {
    if (reachingLeaders.has(leader)) return [];
    const warnings = await requireLeaderReaches(successor, options);
    if (warnings.length === 0) reachingLeaders.add(leader);
    return warnings;
  };
  return {
    isDone: ({ configuration, members, cluster }) => {
      const member = memberOf(configuration, to.id);
      const found = members.find(({ id }) => id === to.id);
      if (member === undefined || found === undefined) return configuration !== null;
      return [found.url, member.url].includes(to.url) && showsIncarnation(found.reply, member, cluster);
    },
    run: async (options, open, planned) => {
      const successor = await open(to);
      const warnings: string[] = [];
      const confirm = async (plan: ReplaceDone['plan']): Promise<void> => {
        if (planned !== undefined && plan.digest !== planned.plan.digest)
          throw refused('PLAN_STALE', 'the old or the new server changed since the plan was made', STALE);
        if (needsReachCheck(plan)) warnings.push(...(await checkReach(plan.leader, successor, options)));
      };
      const done = await replaceNode({ ...options, id: to.id, successor, oldIsGone, confirm });
      return { ...done, warnings: [...warnings, ...done.warnings] };
    },
    leaderCheck: {
      leaderOf: ({ plan }) => (needsReachCheck(plan) ? plan.leader : undefined),
      run: async (options, open) => requireLeaderReaches(await open(to), options),
    },
    text: ({ plan }) => {
      const old =
        plan.old === 'done'
          ? 'the old server is already retired'
          : `${plan.from} is ${plan.old === 'gone' ? 'gone' : 'retired'}`;
      return `${old}; node failures tolerated: ${plan.margin} now, ${plan.marginMeanwhile} during the replacement`;
    },
  };
}

/** Once the address is agreed, the old server is out, and there is nothing left to spare. */
function needsReachCheck({ from, to, successor }: ReplaceDone['plan']): boolean {
  return from !== to && successor === 'empty';
}

const STALE = 'a plan is applied only if the cluster has not changed since the plan was made';

/** `url`: of the server that is added; null: the node is removed. `former`: its server, if it is no member any more. */
export function resizing(id: string, url: string | null, former: NodePort | null): LaneUseCase<ChangeDone> {
  return {
    isDone: (found) => isAgreed(found, (known) => (memberOf(known, id)?.url ?? null) === url),
    run: async (options, open) =>
      changeMembers({
        ...options,
        confirm: async () => undefined,
        wanted:
          url === null
            ? { kind: 'remove', id, server: options.nodes.find((node) => node.id === id) ?? former }
            : { kind: 'add', server: await open({ id, url }) },
      }),
    text: ({ plan }) => {
      const [before, after] = [plan.before, plan.after].map(({ quorum, members }) => `${quorum} of ${members.length}`);
      return `quorum ${before} → ${after}; node failures tolerated ${plan.before.margin} → ${plan.after.margin}`;
    },
  };
}

export function changingSettings(settings: SettingsChange): LaneUseCase<ChangeDone> {
  const wanted = { kind: 'set', settings } as const;
  return {
    isDone: (found) => isAgreed(found, (known) => isNoted(known, wanted)),
    run: (options) => changeMembers({ ...options, wanted, confirm: async () => undefined }),
    text: () => "the lane's leader will write the new settings to the nodes",
  };
}

/** One node may know a change that was given up, so a quorum must show it. */
export function isAgreed(found: FoundLane, shows: (configuration: Configuration) => boolean): boolean {
  const showing = memberViews(found).filter(({ config, admission }) => {
    const known = admission === 'admitted' ? parseConfiguration(config) : null;
    return known !== null && shows(known);
  });
  return showing.length >= quorumOf(found.members.length);
}
