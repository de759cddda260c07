// What a seed draws: a deployment, and ordinary events. A story is data, so it can be shortened and played again.
// An event names a sequencer, lane or node by a number that is taken modulo those that exist when it happens.
//
// - Nodes: 1, 3 or 5 nodes, without persistence, with dumps, or with append-only files, which may lose their last
//   writes
// - Lanes: Single lanes, added lanes with their own sequencers, lanes of `cluster init --lane`, fleets, and mixtures of
//   these
// - Settings: One host, or one for each sequencer. `--keep`, `--retain-bytes` and `maxmemory`. Automatic recovery on or
//   off.
// - Events: Items, locks, refused starts, scaling up and down, and commands that change something and may be killed
// - Stores: A store that is absent, lost, copied, put back or mounted late. One story in fifty replaces all stores,
//   forgets the old ones, and lets those return.
// - Wrong nodes: One story in four ends with copies, restores or snapshots of the stores on spare servers. They become
//   a drill, which forgets production's stores, and then get production's node list, while production is healthy or in
//   a power cut.
// - Moves: One story in seven recovers from copies of all stores, on the same or new servers. The originals may return.
// - Mistaken `init`: Without persistence, one story in three runs `cluster init` after a power cut, before or after
//   killed or paused sequencers return. A new disk may start first or last.
// - Power cuts: With dumps of any age, with clocks set back, during a recovery, and with nodes that stay off
import { Prng } from '../sim/random.js';
import type { CopyKind } from './stage.js';

/** A sequencer runs one lane ('' is the default lane), or the lanes that fit a pattern. */
export type Duty = { lane: string } | { lanes: string };

export interface Deployment {
  nodes: number;
  persistence: 'none' | 'dumps' | 'append-only';
  /** With `appendfsync everysec`: a power cut takes this many items of each lane from the append-only files. */
  unsyncedItems?: number;
  autoRecover: boolean;
  /** Lanes of `seq lane add`. */
  lanes: string[];
  /** Lanes of `seq cluster init --lane`. */
  ownLanes: string[];
  sequencers: Duty[];
  /** No process runs with `--lanes`, so no store has a copy of the list of lanes. */
  hasLoneLanes?: boolean;
  /** Flags of `seq cluster init`, and of every sequencer. */
  initFlags: string[];
  runFlags: string[];
  /** The sequencers name the agreed de-duplication window. */
  namesWindow: boolean;
  /** How long a fleet serves alone, before the first sequencer of a single lane is added. */
  fleetAloneMs: number;
  /** Each sequencer has a host of its own, so a command reads no store unless it is given. */
  isSpread: boolean;
  itemBytes: number;
  /** Of payloads. */
  maxmemory?: number;
}

export interface Manner {
  /** It has a host repaired when a step asks for its sequencer, although a later step would go on without it. */
  isPatient: boolean;
  /** In this many answers it pastes a command although advice stands before it. */
  haste: number;
  /** It goes home when every lane commits, although a warning is left. */
  leavesWarnings: boolean;
  /**
   * It takes seconds over each answer, in which the sequencers go on by themselves. After a recovery it takes the stores
   * that it knows to be lost off the roster, before anybody asks for that.
   */
  isCareful?: boolean;
}

export const THOROUGH: Manner = { isPatient: true, haste: 0, leavesWarnings: false };

export interface PowerCut {
  is: 'power cut';
  /** Otherwise only the nodes lose power. */
  hitsSequencers: boolean;
  downMs: number;
  clockBackMs: number;
  /** This sequencer's host does not boot, or boots without its disk. */
  casualty?: { at: number; is: 'away' | 'lost' | 'emptied' };
  /** This sequencer first starts on an empty directory, because its disk is mounted some seconds late. */
  unmountedAt?: number;
  /** Hosts that were away boot with the others. */
  bootsAll: boolean;
  /** The last node boots this much later, and the sequencers this far apart. */
  lateNodeMs: number;
  apartMs: number;
  /** The servers that are no members stay off, and so does a minority of the members, from this one on. */
  deadNodesAt?: number;
  /** In place of that, a bit for each server that boots, be it a member or not. They need not be a quorum. */
  bootingBits?: number;
  /** The power fails once more, this long after it came back. */
  againAfterMs?: number;
  manner: Manner;
}

/** Copies of the stores are started on spare servers, recovered there as a drill, and then given production's nodes. */
export interface WrongNodes {
  is: 'wrong nodes';
  store: CopyKind;
  /** The spare servers are empty, are empty and have other ids, or have loaded dumps of production. */
  nodes: 'empty' | 'renamed' | 'dumps';
  rehearsesPowerCut: boolean;
  /** The spare servers restart from dumps right after the recovery, so the drill's sequencers never see a quorum. */
  isInterrupted?: boolean;
  /** The drill's stores send their heartbeats without any check, as with an earlier release. */
  isUnchecked: boolean;
  /** Production commits this many items in each lane after the drill. */
  count: number;
  /** The drill's sequencers are the first to start after this power cut of production. */
  cut?: PowerCut;
}

/** Everything is stopped, and the cluster is recovered from copies of all stores. */
export interface MoveCluster {
  is: 'move cluster';
  /** Replaced servers are empty, and have other addresses. */
  nodes: 'restarted' | 'replaced';
  /** `kept`: on hosts that are switched off, and may return. `started`: the copies serve only the recovery. */
  originals: 'deleted' | 'kept' | 'started';
  /** The copies lack the newest items. */
  isCopiedEarly: boolean;
  apartMs: number;
}

/** A power cut empties the nodes, and the provisioning script runs again. Only for nodes without persistence. */
export interface MistakenInit {
  is: 'mistaken init';
  /** Otherwise the sequencers lose power too. */
  arePaused: boolean;
  /** The old sequencers that return before the script runs. The others return after it. */
  early: 'none' | 'one' | 'all';
  /** A sequencer with a new disk starts after the script, before or after the remaining old ones. */
  freshDisk: 'none' | 'first' | 'last';
  /** Selects the one early sequencer, and the lanes of the new one. */
  at: number;
  manner: Manner;
}

const CHANGES = [
  'set window',
  'switch recovery',
  'add lane',
  'remove lane',
  'hold',
  'stepdown',
  'pin',
  'move',
  'add node',
  'remove node',
  'replace node',
  'admit',
  'heal',
  'upgrade',
  'forget',
] as const;

const REFUSALS = ['port', 'id', 'store', 'settings', 'lane'] as const;

export type Event =
  | PowerCut
  | WrongNodes
  | MistakenInit
  | MoveCluster
  | { is: 'items'; at: number; count: number }
  | { is: 'wait'; ms: number }
  | { is: 'dump'; all: boolean; at: number }
  | { is: 'node restart'; at: number }
  /** Clients go on meanwhile, with `count` items in each lane of that sequencer. */
  | { is: 'away'; at: number; count: number }
  | { is: 'back' | 'crash' | 'lost' | 'copy' | 'restore' | 'clone' | 'scale up' | 'scale down'; at: number }
  | { is: 'refused start'; at: number; why: (typeof REFUSALS)[number] }
  /** `killedAfterMs`: the operator's terminal is closed meanwhile. */
  | { is: 'change'; what: (typeof CHANGES)[number]; at: number; killedAfterMs?: number }
  | { is: 'lock' }
  | { is: 'move stores' }
  | { is: 'operator'; manner: Manner };

export interface Story {
  seed: number;
  deployment: Deployment;
  events: Event[];
}

export const pick = <T>(from: readonly T[], at: number): T | undefined => from[at % from.length];

/** Sizes are those of `--retain-bytes 4MiB` and blocks of 900 kB, divided by 256. */
const SMALL = { retainBytes: 16_384, maxBlockBytes: 4096, itemBytes: 3500, spareBytes: 256 * 1024 };

type DrawnKind = Exclude<Event['is'], 'move stores' | 'move cluster' | 'mistaken init' | 'wrong nodes'>;

/** How often each kind is drawn. A story draws from some of the kinds only, so that those meet more often. */
const WEIGHTS: Record<DrawnKind, number> = {
  items: 4,
  'power cut': 3,
  change: 4,
  away: 3,
  back: 2,
  dump: 3,
  lock: 2,
  wait: 1,
  crash: 1,
  lost: 1,
  copy: 1,
  restore: 1,
  clone: 1,
  operator: 1,
  'node restart': 1,
  'scale up': 2,
  'scale down': 1,
  'refused start': 1,
};

/** `isShort`: for real processes, whose time is not free. */
export function drawStory(seed: number, isShort = false): Story {
  const random = new Prng(seed, 'story');
  const habits = new Prng(seed, 'habits');
  const deployment = { ...drawDeployment(random, habits), isSpread: new Prng(seed, 'hosts').chance(0.6) };
  const files = new Prng(seed, 'files');
  if (deployment.persistence === 'append-only' && files.chance(0.6)) deployment.unsyncedItems = files.pick([0, 1, 8]);
  if (seed % 50 === 31) return drawForgottenStores(seed, deployment);
  const kinds = (Object.keys(WEIGHTS) as DrawnKind[])
    .filter((kind) => kind === 'items' || kind === 'power cut' || random.chance(0.4))
    .filter((kind) => !isShort || kind !== 'wait')
    .flatMap((kind) => Array<DrawnKind>(WEIGHTS[kind]).fill(kind));
  const drawn = Array.from({ length: random.int(2, isShort ? 4 : 7) }, () => random.pick(kinds));
  const events = [...drawn, 'power cut' as const].map((kind) => drawEvent(kind, random, deployment));
  if (isShort)
    for (const event of events) if (event.is === 'power cut') Object.assign(event, { downMs: 0, clockBackMs: 0 });
  const disks = new Prng(seed, 'disks');
  for (const event of events) if (event.is === 'power cut' && disks.chance(0.1)) event.unmountedAt = disks.int(0, 59);
  const pace = new Prng(seed, 'pace');
  let isDiskLost = false;
  for (const event of events) {
    isDiskLost ||= event.is === 'lost' || (event.is === 'power cut' && event.casualty?.is === 'lost');
    if (event.is === 'power cut') event.manner.isCareful = pace.chance(isDiskLost ? 0.6 : 0.05);
  }
  if (seed % 12 === 8) drawLoneLanes(new Prng(seed, 'lone lanes'), deployment, events);
  // From the first day on, servers save dumps and jobs take locks.
  if (deployment.persistence === 'dumps' && habits.chance(0.6)) events.unshift({ is: 'dump', all: true, at: 0 });
  if (!isShort && habits.chance(0.1)) events.unshift({ is: 'lock' });
  if (!isShort)
    events.push(
      ...drawHardware(seed, deployment),
      ...drawMove(seed, deployment),
      ...drawWrongNodes(seed, deployment),
      ...drawMistakenInit(seed, deployment),
    );
  return { seed, deployment, events };
}

function drawMistakenInit(seed: number, { persistence }: Deployment): Event[] {
  if (seed % 3 !== 1 || persistence !== 'none') return [];
  const random = new Prng(seed, 'mistaken init');
  const event: MistakenInit = {
    is: 'mistaken init',
    arePaused: random.chance(0.3),
    early: random.pick(['none', 'none', 'none', 'one', 'all'] as const),
    freshDisk: random.pick(['none', 'first', 'last', 'last'] as const),
    at: random.int(0, 59),
    manner: drawManner(random),
  };
  return [{ is: 'operator', manner: THOROUGH }, event];
}

function drawMove(seed: number, deployment: Deployment): Event[] {
  if (seed % 7 !== 3) return [];
  const random = new Prng(seed, 'move');
  const originals = random.pick(['deleted', 'kept', 'kept', 'started'] as const);
  const move: MoveCluster = {
    is: 'move cluster',
    nodes: random.pick(['restarted', 'replaced'] as const),
    originals,
    isCopiedEarly: originals !== 'started' && random.chance(0.25),
    apartMs: random.pick([0, 30, 1500]),
  };
  const later = (['back', 'items', 'back', 'power cut'] as const).filter(() => random.chance(0.5));
  return [{ is: 'operator', manner: THOROUGH }, move, ...later.map((is) => drawEvent(is, random, deployment))];
}

function drawWrongNodes(seed: number, deployment: Deployment): Event[] {
  if (seed % 4 !== 2) return [];
  const random = new Prng(seed, 'wrong nodes');
  const store = random.pick(['copy', 'copy', 'restore', 'restore', 'snapshot'] as const);
  const event: WrongNodes = {
    is: 'wrong nodes',
    store,
    nodes: 'empty',
    rehearsesPowerCut: random.chance(0.6),
    isUnchecked: false,
    count: random.pick([0, 3, 25]),
  };
  // Only a healthy cluster can tell a snapshot from its original (docs/GUARANTEES.md).
  if (store !== 'snapshot') {
    event.nodes = random.pick(['empty', 'empty', 'renamed', 'renamed', 'dumps'] as const);
    event.isUnchecked = random.chance(0.3);
    const { casualty: _none, ...cut } = drawEvent('power cut', random, deployment) as PowerCut;
    if (random.chance(0.5)) event.cut = cut;
  }
  return [{ is: 'operator', manner: THOROUGH }, event];
}

/**
 * All stores are replaced, and the old ones are forgotten. Then the power fails. Either the old ones start first, which
 * forks the chain unless the nodes have kept the roster, or they return to a running cluster, which must go on.
 */
function drawForgottenStores(seed: number, drawn: Deployment): Story {
  const random = new Prng(seed, 'forgotten stores');
  const sequencers = drawn.sequencers.filter((duty) => !('lane' in duty && drawn.ownLanes.includes(duty.lane)));
  const deployment = { ...drawn, autoRecover: true, ownLanes: [], sequencers };
  const startsFirst = random.chance(0.7);
  const cut: PowerCut = {
    is: 'power cut',
    hitsSequencers: true,
    downMs: 120_000,
    clockBackMs: 0,
    bootsAll: startsFirst,
    lateNodeMs: 0,
    apartMs: random.pick([1500, 8000, 8000]),
    manner: drawManner(random),
  };
  const returns = sequencers.map((): Event => ({ is: 'back', at: 0 }));
  const events: Event[] = [
    { is: 'dump', all: true, at: 0 },
    { is: 'move stores' },
    drawEvent('items', random, deployment),
    cut,
    ...(startsFirst ? [] : returns),
  ];
  return { seed, deployment, events };
}

/** Each lane gets sequencers of its own, and so does one that is added later. */
function drawLoneLanes(random: Prng, deployment: Deployment, events: Event[]): void {
  const lanes = ['', ...deployment.lanes, ...deployment.ownLanes];
  deployment.hasLoneLanes = true;
  deployment.autoRecover = random.chance(0.5);
  deployment.sequencers = lanes.flatMap((lane) => Array<Duty>(random.pick([1, 1, 2])).fill({ lane }));
  if (deployment.maxmemory === undefined && random.chance(0.5))
    events.unshift({ is: 'change', what: 'add lane', at: 0 });
}

/** Servers come and go, and some do not survive a power cut. */
function drawHardware(seed: number, deployment: Deployment): Event[] {
  const random = new Prng(seed, 'hardware');
  const withDumps = deployment.hasLoneLanes ? 0.5 : 0.15;
  if (!random.chance(deployment.persistence === 'dumps' ? withDumps : 0.05)) return [];
  const changes = Array.from({ length: random.int(0, 2) }, (): Event => {
    const what = random.pick(['add node', 'add node', 'remove node', 'replace node'] as const);
    return { is: 'change', what, at: random.int(0, 59) };
  });
  const cut = { ...(drawEvent('power cut', random, deployment) as PowerCut), deadNodesAt: random.int(0, 59) };
  const dump = drawEvent('dump', random, deployment);
  if (random.chance(0.3)) cut.bootingBits = random.int(0, 1023) | random.int(0, 1023);
  return [{ is: 'operator', manner: THOROUGH }, dump, ...changes, cut];
}

function drawDeployment(random: Prng, habits: Prng): Omit<Deployment, 'isSpread'> {
  const shape = random.pick(['lone', 'lone', 'fleet', 'fleet', 'mixed', 'mixed'] as const);
  const lanes = shape === 'lone' ? [] : ['x', 'y'].slice(0, random.int(1, 2));
  const ownLanes = random.chance(0.15) ? ['own'] : [];
  const some = (duty: Duty, most: number): Duty[] => Array<Duty>(random.int(1, most)).fill(duty);
  const fleet = (): Duty[] =>
    random.chance(0.6)
      ? some({ lanes: '*' }, 2)
      : lanes.map((lane, at) => (at === 0 || random.chance(0.7) ? { lanes: lane } : { lane }));
  const sequencers = [
    ...(shape === 'lone' ? some({ lane: '' }, 3) : fleet()),
    ...(shape === 'mixed' ? some({ lane: '' }, 2) : []),
    ...ownLanes.flatMap((lane) => some({ lane }, 2)),
  ];
  const keeps = random.chance(0.4);
  const isTight = random.chance(0.15);
  const needed = (1.25 * SMALL.retainBytes + 2 * SMALL.maxBlockBytes) * (1 + lanes.length + ownLanes.length);
  return {
    nodes: random.pick([3, 3, 3, 3, 3, 5, 1]),
    persistence: random.pick(['none', 'none', 'dumps', 'dumps', 'append-only'] as const),
    autoRecover: random.chance(0.8),
    lanes,
    ownLanes,
    sequencers,
    initFlags: [
      ...(keeps ? ['--dedup-items', '4'] : []),
      ...(isTight ? ['--max-block-bytes', String(SMALL.maxBlockBytes)] : []),
    ],
    runFlags: [
      ...(keeps || random.chance(0.6) ? ['--rest'] : []),
      ...(keeps ? ['--keep', '10'] : []),
      ...(keeps || random.chance(0.2) ? ['--retain-uncopied=0', '--retain-blocks', '6'] : []),
      ...(isTight ? ['--retain-bytes', String(SMALL.retainBytes)] : []),
    ],
    namesWindow: random.chance(0.5),
    fleetAloneMs: habits.pick([0, 8000]),
    itemBytes: isTight ? SMALL.itemBytes : 8,
    ...(isTight && { maxmemory: needed + SMALL.spareBytes }),
  };
}

function drawEvent(is: DrawnKind, random: Prng, { maxmemory }: Deployment): Event {
  const at = random.int(0, 59);
  switch (is) {
    case 'items':
      return { is, at, count: random.pick([1, 3, 25, maxmemory === undefined ? 25 : 110]) };
    case 'away':
      return { is, at, count: random.pick([0, 8, 25, 25]) };
    case 'wait':
      return { is, ms: random.pick([1000, 6000, 15_000]) };
    case 'dump':
      return { is, at, all: random.chance(0.7) };
    case 'refused start':
      return { is, at, why: random.pick(REFUSALS) };
    case 'change': {
      const what = random.chance(0.25) ? 'set window' : random.pick(CHANGES);
      return { is, at, what, ...(random.chance(0.1) && { killedAfterMs: random.int(2, 60) }) };
    }
    case 'lock':
      return { is };
    case 'operator':
      return { is, manner: drawManner(random) };
    case 'power cut':
      return {
        is,
        hitsSequencers: random.chance(0.85),
        downMs: random.pick([0, 2000, 120_000, 7_200_000]),
        // Far less than the de-duplication window, which keys would leave when the clocks are set right.
        clockBackMs: random.pick([0, 0, 0, 0, 0, 0, 600_000, 3_600_000]),
        ...(random.chance(0.35) && {
          casualty: { at, is: random.pick(['away', 'away', 'away', 'lost', 'emptied'] as const) },
        }),
        bootsAll: random.chance(0.8),
        lateNodeMs: random.pick([0, 0, 0, 500, 3000]),
        apartMs: random.pick([0, 0, 30, 1500]),
        ...(random.chance(0.15) && { againAfterMs: random.pick([50, 300, 1000]) * random.unit() }),
        manner: drawManner(random),
      };
    default:
      return { is, at };
  }
}

function drawManner(random: Prng): Manner {
  return { isPatient: random.chance(0.3), haste: random.pick([0, 0, 3]), leavesWarnings: random.chance(0.3) };
}
