// Raises the format level of a cluster in every lane (`seq cluster upgrade`, docs/PROTOCOL.md section 2). In each lane
// the records of the nodes are raised first, which locks older releases out. Then the leader lets the nodes note the
// level in the configuration, so that nodes that are admitted later get it. A lane without a leader leaves that to its
// next one. No progress is stored: a second run finds on the nodes what is done.
import { DEFAULT_LANE } from '../text/default-lane.js';
import { advice, seq, type NextStep } from '../errors/steps.js';
import { SeqError } from '../errors/errors.js';
import {
  planLanes,
  changeEveryLane,
  type EveryLaneDone,
  type EveryLaneOptions,
  type LaneOutcome,
  type LanePlan,
} from './every-lane.js';
import { findLane, memberViews, openFound, type FoundLane } from '../nodes/discovery/find-lane.js';
import type { SharedOptions } from './membership/lane-changes.js';
import { hasNoMembers } from '../fleet/lanes-held.js';
import { FORMAT_LEVEL } from '../format/versions/level.js';
import { refuseNewerNodes } from '../format/versions/newer.js';
import { releasesOf, releasesText, type SequencerRelease } from '../format/versions/skew.js';
import { askAll } from '../nodes/ask-all.js';
import { auditChange } from '../nodes/records/audit-record.js';
import { changeMembers } from './membership/change-members.js';
import { requireNoAdmission } from './membership/new-server.js';
import type { NodePort } from '../ports/ports.js';
import { PROCESS_LANE } from '../format/heartbeat/process-lane.js';
import { incarnationNamed, parseConfiguration, quorumFor } from '../protocol/configuration.js';
import { quorumOf } from '../protocol/quorum.js';
import type { NodeView } from '../protocol/types.js';
import { absentSequencers } from '../inspect/view/sequencers/presence.js';

export interface UpgradeOptions extends SharedOptions {
  /** The lane whose nodes the command was given. */
  home: string;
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
  const nodes = await openFound(options, await findLane(options, DEFAULT_LANE));
  try {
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
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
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
    change: { plan: async (found) => planLane(found), make: (found) => raiseLane(found, options) },
  };
}

/** Null: the lane needs nothing. */
function planLane(found: FoundLane): LanePlan | null {
  if (hasNoMembers(found)) return null;
  const counting = countingViews(found);
  const isRaised = counting.every(({ level }) => level === FORMAT_LEVEL);
  const noted = counting.filter(({ config }) => parseConfiguration(config)?.settings.level === FORMAT_LEVEL);
  if (isRaised && (noted.length >= quorumOf(found.members.length) || !isLed(found))) return null;
  if (isRaised) return { text: `the lane's leader records level ${FORMAT_LEVEL}` };
  return { text: `format level ${levelBefore(counting)} → ${FORMAT_LEVEL}` };
}

/** The lowest level of a record: an interrupted upgrade has raised some of them already. */
function levelBefore(views: readonly NodeView[]): number {
  return Math.min(...views.map(({ level = 1 }) => level));
}

/** The members that count. Throws unless they are a quorum of a known configuration. */
function countingViews(found: FoundLane): NodeView[] {
  const { configuration, members } = found;
  const views = memberViews(found);
  refuseNewerNodes(views, members.length);
  const counting = views.filter(
    ({ admission, node, incarnation }) =>
      admission === 'admitted' && (configuration === null || incarnationNamed(configuration, node) === incarnation),
  );
  const quorum = configuration === null ? quorumOf(members.length) : quorumFor(configuration);
  if (counting.length < quorum)
    throw new SeqError({
      code: 'NO_QUORUM',
      message:
        `only ${counting.length} of ${members.length} nodes are reachable ` + `and admitted, but ${quorum} are needed`,
      why: 'older releases are locked out only when a quorum of the nodes has the new format level',
      changed: 'nothing',
      next: [seq('status')],
      retryable: true,
    });
  if (configuration !== null) return counting;
  throw new SeqError({
    code: 'EXPECTATION',
    message: 'the nodes have no membership record yet, because the first release of seq created this cluster',
    why: 'the format level is kept in the membership record, which the first release did not write',
    changed: 'nothing',
    next: [advice('start one sequencer with the list of all nodes and --adopt-nodes'), seq('status')],
  });
}

/** Whether one owner holds the lock on a quorum. */
function isLed(found: FoundLane): boolean {
  const owners = memberViews(found).flatMap(({ lock }) => lock?.owner ?? []);
  return owners.some((owner) => owners.filter((one) => one === owner).length >= quorumOf(found.members.length));
}

async function raiseLane(found: FoundLane, options: UpgradeOptions): Promise<{ warnings: string[] }> {
  // The operator took time to confirm, and an older sequencer may have been started since.
  refuseOlder(releasesOf(memberViews(found)));
  // The leader records nothing during an admission, and raised records cannot be taken back.
  if (isLed(found) && found.configuration?.settings.level !== FORMAT_LEVEL)
    requireNoAdmission(memberViews(found).map(({ node, admission }) => ({ id: node, admission })));
  const nodes = await openFound(options, found);
  try {
    const warnings = await raiseRecords(nodes, options);
    const before = `format level ${levelBefore(countingViews(found))}`;
    const change = { what: 'cluster upgrade', before, after: `format level ${FORMAT_LEVEL}` };
    const unrecorded = await auditChange({ ...options, nodes }, { ...change, outcome: 'raised' });
    if (isLed(found)) await askLeader(nodes, found, options);
    return { warnings: warnings.length > 0 ? warnings : unrecorded };
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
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

async function askLeader(nodes: NodePort[], found: FoundLane, options: UpgradeOptions): Promise<void> {
  try {
    await changeMembers({
      ...options,
      nodes,
      expectedCluster: found.cluster,
      confirm: async () => undefined,
      step: () => undefined,
      wanted: { kind: 'set', settings: { level: FORMAT_LEVEL } },
    });
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    // The leader has just stopped. Its successor finds the raised records.
    if (error.code === 'NO_LEADER') return;
    const { code, exit, message, why } = error;
    throw new SeqError({
      code,
      exit,
      why,
      changed: 'some',
      retryable: true,
      cause: error,
      message: `older releases are locked out, but the leader has not recorded the new format level: ${message}`,
      next: [seq('status'), options.again],
    });
  }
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
