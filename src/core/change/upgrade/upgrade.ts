// Migrates every lane of a cluster to the current format level (`seq cluster upgrade`, docs/PROTOCOL.md section 2). In
// each lane the records of the nodes are raised first, which locks older releases out. Then the level is recorded in
// the configuration, by the leader or, without one, by this command. No progress is stored: a second run finds on the
// nodes what is done.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { advice, seq, type NextStep } from '../../errors/steps.js';
import { SeqError } from '../../errors/errors.js';
import {
  planLanes,
  changeEveryLane,
  type EveryLaneDone,
  type EveryLaneOptions,
  type LaneOutcome,
  type LanePlan,
} from '../every-lane.js';
import { findLane, memberViews, openFound, type FoundLane } from '../../nodes/discovery/find-lane.js';
import type { SharedOptions } from '../membership/lane-changes.js';
import { hasNoMembers } from '../../fleet/lanes-held.js';
import { agreedLevelOf, FORMAT_LEVEL } from '../../format/versions/level.js';
import { refuseNewerNodes } from '../../format/versions/newer.js';
import { releasesOf, releasesText, type SequencerRelease } from '../../format/versions/skew.js';
import { askAll } from '../../nodes/ask-all.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { LeaderAsker } from '../ask-leader.js';
import { poll } from '../../base/pause.js';
import { leaderOf } from '../../nodes/probe.js';
import type { ChosenSettings } from '../../protocol/open-settings.js';
import { adoptedConfiguration } from './adoption.js';
import { recordLevel, type LaneMembers } from './record-level.js';
import { requireNoAdmission } from '../membership/new-server.js';
import type { NodePort } from '../../ports/ports.js';
import { PROCESS_LANE } from '../../format/heartbeat/process-lane.js';
import { incarnationNamed } from '../../protocol/configuration.js';
import { quorumOf } from '../../protocol/quorum.js';
import type { NodeView } from '../../protocol/types.js';
import { absentSequencers } from '../../inspect/view/sequencers/presence.js';

const POLL_MS = 50;
/** A leader may refuse while another change is under way, or may lose its lease. */
const ASK_AGAIN_MS = 1000;

export interface UpgradeOptions extends SharedOptions {
  /** The lane whose nodes the command was given. */
  home: string;
  /** `--adopt-nodes`: the listed nodes are all nodes of `home`, and these are its settings. */
  adoption?: ChosenSettings | undefined;
  /** The other lanes. It is asked again at the end, because a lane may be added meanwhile. */
  otherLanes(): Promise<string[]>;
  /** The command that goes on after a break. */
  again: NextStep;
  /** Throws when the operator does not agree. */
  confirm(plan: UpgradePlan): Promise<void>;
}

export interface UpgradePlan extends EveryLaneDone {
  level: number;
  sequencers: SequencerRelease[];
}

/** Plans, asks, applies, and reads every lane again. Throws OLDER_SEQUENCER before anything is written. */
export async function upgradeCluster(options: UpgradeOptions): Promise<UpgradePlan> {
  const every = lanesOptions(options, await options.otherLanes());
  const views: Pick<NodeView, 'sequencers'>[] = [];
  let absent: string[] = [];
  const plan = (found: FoundLane): Promise<LanePlan | null> => {
    views.push(...memberViews(found).map(({ sequencers }) => ({ sequencers })));
    if (found.lane === options.home) absent = absentSequencers(memberViews(found)).map(({ id }) => id);
    return every.change.plan(found, []);
  };
  const releases = { level: FORMAT_LEVEL, sequencers: [] as SequencerRelease[], warnings: [] as string[] };
  const review = async (lanes: LaneOutcome[]): Promise<string[]> => {
    // A process of many lanes may run none of them at this moment.
    if (options.home === DEFAULT_LANE) views.push(...memberViews(await findLane(options, PROCESS_LANE)));
    releases.sequencers = releasesOf(views);
    if (!lanes.some(({ state }) => state === 'planned')) return [];
    refuseOlder(releases.sequencers);
    const gone = absent.filter((id) => !releases.sequencers.some((one) => one.id === id));
    if (gone.length > 0)
      releases.warnings.push(
        `sequencers that are not running now: ${gone.join(', ')}; after the upgrade they cannot be ` +
          'started with an older release',
      );
    if (lanes.some(({ lane, state }) => lane === DEFAULT_LANE && state === 'planned'))
      releases.warnings.push(...(await heldLocks(options)));
    return releases.warnings;
  };
  const done = await changeEveryLane({
    ...every,
    change: { ...every.change, plan },
    dryRun: options.dryRun,
    review,
    confirm: (lanes) => options.confirm({ ...releases, lanes: [...lanes] }),
  });
  if (done.lanes.some(({ state }) => state === 'changed')) {
    options.step('reading every lane again');
    const after = await planLanes(lanesOptions(options, await options.otherLanes()));
    const left = after.filter(({ state }) => state !== 'not-needed');
    if (left.length > 0) throw unfinished(left, options.again);
  }
  return { ...releases, ...done };
}

/** A lease does not say which release holds it, so the warning names every lock that is held. */
async function heldLocks(options: UpgradeOptions): Promise<string[]> {
  await using nodes = await openFound(options, await findLane(options, DEFAULT_LANE));
  const replies = await askAll(
    nodes,
    (node) => node.call({ script: 'read_locks', name: '' }, options.limitMs),
    options,
  );
  const leases = replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value.leases : []));
  const held = [...new Set(leases.map(({ name, owner }) => `${name} (${owner.split('/')[0]})`))].sort();
  if (held.length === 0) return [];
  return [
    `these locks are held: ${held.join(', ')}; if the job that holds one was started by seq lock of ` +
      'an older release, the upgrade terminates that job',
  ];
}

function lanesOptions(options: UpgradeOptions, names: readonly string[]): EveryLaneOptions {
  const { home, again, signal, step } = options;
  return {
    home,
    names,
    again,
    signal,
    step,
    access: options,
    wanted: () => true,
    // A lane that cannot be raised must not keep older processes in the whole cluster.
    leavesLanes: true,
    change: {
      acceptsLowerLevel: true,
      plan: async (found) => planLane(found, options),
      make: (found) => raiseLane(found, options),
    },
  };
}

/** Null: the lane needs nothing. */
function planLane(found: FoundLane, options: UpgradeOptions): LanePlan | null {
  if (hasNoMembers(found)) return null;
  const counting = countingViews(found);
  const text = `format level ${levelBefore(counting)} → ${FORMAT_LEVEL}`;
  if (found.configuration === null) {
    const { members } = targetOf(found, options).configuration;
    return { text: `${text}, with the members ${members.map(({ id }) => id).join(', ')}` };
  }
  return isRecorded(found) && counting.every(({ level }) => level === FORMAT_LEVEL) ? null : { text };
}

/** Each lane has its own members and settings, so an adoption covers only the lane that the command was given. */
function targetOf(found: FoundLane, { home, adoption }: UpgradeOptions): Omit<LaneMembers, 'nodes'> {
  if (found.configuration !== null) return { configuration: found.configuration, isAdoption: false };
  return { configuration: adoptedConfiguration(found, found.lane === home ? adoption : undefined), isAdoption: true };
}

/** Whether the newest configuration has the level, and a quorum of the members has recorded the level. */
function isRecorded(found: FoundLane): boolean {
  const recorded = votingViews(found).filter(({ config }) => agreedLevelOf([{ config }]) === FORMAT_LEVEL);
  return found.configuration?.settings.level === FORMAT_LEVEL && recorded.length >= quorumOf(found.members.length);
}

/** An interrupted upgrade has raised some records already, and the configuration comes last. */
function levelBefore(views: readonly NodeView[]): number {
  return Math.min(...views.map((view) => Math.min(view.level ?? 1, agreedLevelOf([view]))));
}

function votingViews(found: FoundLane): NodeView[] {
  const { configuration } = found;
  return memberViews(found).filter(
    ({ admission, node, incarnation }) =>
      admission === 'admitted' && (configuration === null || incarnationNamed(configuration, node) === incarnation),
  );
}

/** The members that count. Throws unless they are a quorum. */
function countingViews(found: FoundLane): NodeView[] {
  const { members } = found;
  refuseNewerNodes(memberViews(found), members.length);
  const counting = votingViews(found);
  const quorum = quorumOf(members.length);
  if (counting.length >= quorum) return counting;
  throw new SeqError({
    code: 'NO_QUORUM',
    message: `only ${counting.length} of ${members.length} nodes are reachable and admitted, but ${quorum} are needed`,
    why: 'older releases are locked out only when a quorum of the nodes has the new format level',
    changed: 'nothing',
    next: [seq('status')],
    retryable: true,
  });
}

function leaderIn({ members }: FoundLane): { id: string; epoch: number } | null {
  return leaderOf({ replies: members.map(({ reply }) => reply) }, quorumOf(members.length));
}

async function raiseLane(found: FoundLane, options: UpgradeOptions): Promise<{ warnings: string[] }> {
  // The operator took time to confirm, and an older sequencer may have been started since.
  refuseOlder(releasesOf(memberViews(found)));
  // The leader records nothing during an admission, and raised records cannot be taken back.
  if (leaderIn(found) !== null && found.configuration?.settings.level !== FORMAT_LEVEL)
    requireNoAdmission(memberViews(found).map(({ node, admission }) => ({ id: node, admission })));
  const before = `format level ${levelBefore(countingViews(found))}`;
  // An adoption that has become impossible is refused before any record is raised.
  targetOf(found, options);
  await using nodes = await openFound(options, found);
  const warnings = await raiseRecords(nodes, options);
  const change = { what: 'cluster upgrade', before, after: `format level ${FORMAT_LEVEL}` };
  const unrecorded = await auditChange({ ...options, nodes }, { ...change, outcome: 'raised' });
  await awaitRecorded(found.lane, nodes, options);
  return { warnings: warnings.length > 0 ? warnings : unrecorded };
}

/** Returns a warning for each node that was not raised. Throws unless a quorum was. */
async function raiseRecords(nodes: NodePort[], { limitMs, clock, changing, again }: UpgradeOptions): Promise<string[]> {
  changing('unknown', []);
  const call = { script: 'raise_format', level: FORMAT_LEVEL } as const;
  const replies = await askAll(nodes, (node) => node.call(call, limitMs), { limitMs, clock });
  const ids = nodes.map(({ id }) => id);
  const raised = ids.filter((_, at) => replies[at]!.outcome === 'accepted');
  const missed = ids.filter((id) => !raised.includes(id));
  if (raised.length > 0) changing('some', raised);
  if (raised.length >= quorumOf(nodes.length))
    return missed.map(
      (id) => `${id} did not accept the new format level; the leader upgrades that node when it rejoins`,
    );
  throw new SeqError({
    code: 'PARTIAL',
    message:
      `only ${raised.length} of ${nodes.length} nodes accepted the new ` + `format level; ${missed.join(', ')} did not`,
    why: 'older releases are locked out only when a quorum of the nodes has the new format level',
    changed: raised.length > 0 ? 'some' : 'unknown',
    changedNodes: raised,
    next: [seq('status'), again],
    retryable: true,
  });
}

/** A leader may appear or stop at any moment, so each round decides anew who records the level. */
async function awaitRecorded(lane: string, nodes: NodePort[], options: UpgradeOptions): Promise<void> {
  const asker = new LeaderAsker({ ...options, nodes });
  const request = { kind: 'set', to: '', plan: JSON.stringify({ settings: { level: FORMAT_LEVEL } }) } as const;
  const pace = { everyMs: POLL_MS, endAt: options.clock.now() + options.timeoutMs };
  let obstacle = '';
  const isDone = await poll(options, pace, async () => {
    const found = await findLane(options, lane);
    if (isRecorded(found)) return true;
    const leader = leaderIn(found);
    if (leader === null) {
      obstacle = await recordLevel({ nodes, ...targetOf(found, options) }, options);
      return obstacle === '' || undefined;
    }
    obstacle = (await asker.readRefusal()) || `${leader.id} holds the leader lock, and has not recorded it`;
    if (leader.epoch !== asker.asked.epoch || asker.sinceAskedMs > ASK_AGAIN_MS)
      await asker.ask(leader, request, ASK_AGAIN_MS);
    return undefined;
  });
  if (isDone) return;
  throw new SeqError({
    code: 'PARTIAL',
    message: `older releases are locked out, but the new format level is not recorded yet: ${obstacle}`,
    why: 'the level is recorded under the leader lock, on a quorum of the nodes',
    changed: 'some',
    next: [seq('status'), options.again],
    retryable: true,
  });
}

function refuseOlder(sequencers: readonly SequencerRelease[]): void {
  const older = sequencers.filter(({ level }) => level < FORMAT_LEVEL);
  if (older.length === 0) return;
  const ids = older.map(({ id }) => id).join(', ');
  const knows = older.length === 1 ? 'does not support' : 'do not support';
  throw new SeqError({
    code: 'OLDER_SEQUENCER',
    message: `${ids} ${knows} format level ${FORMAT_LEVEL}: the sequencers run ${releasesText(sequencers)}`,
    why: 'an older sequencer could neither lead nor follow after the upgrade',
    changed: 'nothing',
    next: [advice(`upgrade ${ids} to this release, or stop it`), seq('cluster upgrade', { 'dry-run': true })],
    retryable: true,
  });
}

function unfinished([first, ...more]: readonly LaneOutcome[], again: NextStep): SeqError {
  const lane = first!.lane === DEFAULT_LANE ? 'the default lane' : `lane ${first!.lane}`;
  return new SeqError({
    code: 'PARTIAL',
    message:
      'the upgrade of ' + `${lane}${more.length > 0 ? ` and ${more.length} more` : ''} did not finish: ${first!.text}`,
    why: 'a lane was added, or a node or a leader changed, while the upgrade ran',
    changed: 'some',
    next: [again],
    retryable: true,
  });
}
