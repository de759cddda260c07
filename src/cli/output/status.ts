// The outputs of `seq status`, `seq lane ls` and `seq node list`.
import {
  adviceField,
  boolean,
  count,
  decimal,
  derived,
  digits,
  fields,
  integer,
  keyed,
  list,
  number,
  oneOf,
  optionalFields,
  sha256,
  steps,
  text,
  texts,
  uint64,
  type Outputs,
} from './declare.js';
import { otherLanesField } from './lanes.js';
import {
  clusterReport,
  fleetFinding,
  fleetNotice,
  laneTrouble,
  notice,
  statusFinding,
  verdictCounts,
} from './findings.js';
import { incident } from './incidents.js';
import { callerSummary, consumerSummary, load } from './load.js';
import { nodeRow } from './nodes.js';
import { committedHead, hold, sequencerRelease } from './parts.js';
import { absentSequencer, sequencerRow } from './sequencers.js';
import { codedResultVerdict, resultVerdict, verdict, verdictFields } from './verdicts.js';

export const leader = fields(
  {
    id: text,
    epoch: uint64,
    owner: text,
    ttlMs: integer.describe("Time until a quorum no longer holds the lock, by the nodes' own count."),
    nodes: texts.describe("Ids of the nodes that hold the leader's lock under its claim."),
  },
  {
    renewedMs: integer
      .nullable()
      .describe('The time since a quorum renewed its lease. Null if the length of the lease is unknown.'),
  },
).describe('The sequencer that holds the lease.');

export const pendingBlock = fields({
  height: uint64,
  hash: sha256,
  epoch: uint64,
  nodes: texts.describe('Ids of the admitted nodes that hold exactly this entry.'),
  mayBeCommitted: boolean.describe(
    'Whether a quorum may have accepted it. A node that is unreachable or not admitted may have been one of them.',
  ),
}).describe('A block above the committed height.');

export const conflict = fields({ height: uint64, why: text, nodes: texts }).describe(
  'A height at which the nodes disagree.',
);

export const handover = fields({ to: text, ttlMs: integer, nodes: integer }).describe(
  'A hand-over to a named successor that is under way.',
);

const groupSummary = fields(
  {
    name: text,
    processes: texts.describe('The ids of its live processes.'),
    lanes: number.describe('The number of open lanes that are assigned to it, including `movingIn`.'),
  },
  { capacity: number, movingIn: number, movingOut: number },
).describe('A group of sequencers and its lanes.');

const heldLock = fields({ name: text, holder: text, fence: digits, leftMs: count }).describe(
  'A lock of `seq lock` that is held now.',
);

export const freeze = optionalFields({
  remainingMs: number.describe('0 when the freeze has expired, and no leader has ended it yet.'),
  height: decimal
    .nullable()
    .describe('No submitted item commits above this height. Null until the current term has confirmed that.'),
  sinceMs: number.describe('An extension keeps this value, so it identifies one uninterrupted freeze.'),
  untilMs: number,
  by: text,
  reason: text,
}).describe('A freeze of the lane.');

const dedupWindow = fields({
  lengthMs: count.nullable().describe('How far back idempotency keys are remembered. Null if none has been evicted.'),
  limitedByCount: boolean.describe('The limit on the number of keys has caused the latest eviction.'),
}).describe("The leader's actual de-duplication window. Absent if it is unknown.");

export const powerCut = fields({ recovers: boolean.nullable(), why: text }).describe(
  'Whether the cluster would recover automatically if all nodes lost their data.',
);

export const agreedSettings = optionalFields({
  dedupMs: integer.nullable(),
  dedupItems: integer.nullable(),
  maxBlockBytes: integer.nullable(),
  producerType: text.nullable(),
  autoRecover: boolean,
}).describe('The settings that all sequencers of a lane agree on.');

export const formatLevels = fields({ level: integer, sequencers: list(sequencerRelease) }).describe(
  'The format level of the lane, and the releases of its sequencers.',
);

export const laneRow = fields(
  {
    ...verdictFields,
    name: text,
    state: oneOf('open', 'closed', 'newer', 'removed'),
    leader: text.nullable(),
    epoch: decimal.nullable(),
    height: decimal.nullable(),
    sequencers: integer.describe('Sequencers that announce themselves in the lane.'),
    by: text,
    atMs: integer.describe("When its entry in the registry was written, by the writer's clock."),
  },
  {
    group: text.describe('The group that runs the lane, or to which it is moving'),
    movingFrom: texts.describe('The groups that also run the lane until its move is complete; * is every group'),
    settings: agreedSettings.nullable().describe('as settings in status.json'),
    load: load.nullable().describe('as load in status.json; null when it is unknown'),
    rate: number.nullable().describe('Blocks a second. Null when it was not measured.'),
    lag: count
      .nullable()
      .describe('Committed blocks that the slowest node or living sequencer lacks. Null when the height is unknown.'),
    next: steps,
    place: fields({ on: text, pinned: boolean }).describe(
      'The process that an operator wants to lead it. `seq lane balance` forgets a place that is not pinned.',
    ),
    freeze,
    dedupWindow,
  },
).describe('One lane of the registry.');

const sequencerShare = fields(
  {
    id: text,
    led: count,
    standby: count.describe('The number of lanes that it could take over.'),
    alive: boolean.describe('False if nothing shows that its process runs.'),
  },
  { storeFreeBytes: number.describe('The free space on the disk of its store.') },
).describe('How many lanes a sequencer leads, and how many it could take over.');

const nodeShare = fields(
  { id: text, states: keyed(['REFUSED', 'OK', 'WARN', 'EMPTY', 'OUT', 'FOREIGN', 'STRANGER', 'DOWN'], count) },
  { atClientLimit: boolean.describe('Its state is DOWN, but the server runs and is at `maxclients`.') },
).describe('The number of lanes in which a node has each state.');

/** What `seq status` reports with and without `--lanes`. */
const clusterWide = {
  callers: list(callerSummary)
    .nullable()
    .describe('The busiest and the most rejected callers. Null when no sequencer reports them'),
  consumers: list(consumerSummary).nullable().describe('The slowest connected consumers'),
  report: clusterReport.describe(
    'Every finding and notice, ranked, one per cause. It includes those that do not count for the verdict',
  ),
  recent: list(incident)
    .nullable()
    .describe('The incidents of the last 15 minutes that are over, most significant first. Null when they are unknown'),
  groups: list(groupSummary),
};

export const STATUS_OUTPUTS = {
  status: {
    draft: 7,
    title: 'data of `seq status`',
    released: { '$defs/load': load },
    data: fields(
      {
        ...codedResultVerdict,
        cluster: text,
        quorum: integer,
        margin: integer,
        leader: leader.nullable(),
        leaderKnown: boolean,
        committed: committedHead.nullable(),
        pending: pendingBlock.nullable(),
        conflicts: list(conflict),
        hold: hold.nullable(),
        handover: handover.nullable(),
        findings: list(statusFinding),
        next: derived(steps),
        nodes: list(nodeRow),
        sequencers: list(sequencerRow),
      },
      {
        ...clusterWide,
        locks: list(heldLock).describe(
          'The locks of `seq lock` that are held. Absent when no quorum shows them, for a named lane and for a bundle',
        ),
        locksPausedMs: count.describe('For this long no new lock is granted, after a recovery or a change of nodes'),
        restart: fields({ safe: boolean, why: text }),
        backupVerified: fields({ target: text, ageMs: count }).describe(
          'The latest backup that `seq verify` has found intact',
        ),
        dedupWindow,
        freeze: freeze.describe('present while the lane is frozen; lane.freeze.json describes the fields'),
        notices: list(notice).describe('Past events, which do not change the verdict'),
        absent: list(absentSequencer),
        powerCut: powerCut.describe(
          'whether the cluster would come back by itself if everything lost power now, and all that runs now ' +
            'came back; null: unknown',
        ),
        settings: agreedSettings
          .nullable()
          .describe("the lane's agreed settings; null when they are unknown; a null value has not been chosen yet"),
        format: formatLevels
          .nullable()
          .describe('the format level, and for each sequencer its release and the highest level that it knows'),
        load: load
          .nullable()
          .describe("the leader's load, with the failures of all sequencers; null when it is unknown"),
        lanes: fields({ verdict, reason: text, counts: verdictCounts.nullable() }),
      },
    ),
  },
  'lane.ls': {
    draft: 7,
    title: 'data of `seq lane ls` and `seq status --lanes`',
    data: fields(
      { lanes: list(laneRow) },
      {
        ...resultVerdict,
        ...clusterWide,
        locks: list(heldLock).describe('Of `seq status --lanes`: as `locks` of `seq status`'),
        findings: list(fleetFinding).describe(
          'Of `seq status --lanes`: as `troubles`, but of every finding of a lane, and not only of its worst',
        ),
        powerCut: powerCut.describe(
          'Of `seq status --lanes`: whether the cluster would come back by itself if everything lost power ' +
            'now, and all that runs now came back; null: unknown',
        ),
        locksPausedMs: count,
        verified: fields({
          nodesAgeMs: number.nullable(),
          storesAgeMs: number.nullable(),
          backupAgeMs: number.nullable(),
        }).describe(
          'Of `seq status --lanes`: how long ago each kind of copy was last found intact, in the lane where that is ' +
            'longest ago. Null if one of them has not been verified, or if there is none',
        ),
        next: derived(steps),
        counts: verdictCounts,
        troubles: list(laneTrouble),
        margin: integer.nullable(),
        sequencers: list(sequencerShare),
        nodes: list(nodeShare),
        notices: list(fleetNotice),
      },
    ),
    line: laneRow,
  },
  'node.list': {
    draft: 7,
    title: 'data of `seq node list`',
    data: fields(
      { cluster: text, quorum: integer, margin: integer, nodes: list(nodeRow) },
      { ...adviceField, ...otherLanesField },
    ),
    line: nodeRow,
  },
} satisfies Outputs;
