// Stories that do not depend on the generator, so that a change of it cannot weaken them. `--only NAME` plays one.
import {
  THOROUGH,
  type Deployment,
  type Duty,
  type Event,
  type Manner,
  type MistakenInit,
  type MoveCluster,
  type PowerCut,
  type Story,
  type WrongNodes,
} from './story.js';

const DEFAULT: Duty = { lane: '' };
const FLEET: Duty = { lanes: '*' };
const HASTY: Manner = { isPatient: false, haste: 3, leavesWarnings: false };

const ONE_LANE: Deployment = {
  nodes: 3,
  persistence: 'none',
  autoRecover: true,
  lanes: [],
  ownLanes: [],
  sequencers: [DEFAULT, DEFAULT],
  initFlags: [],
  runFlags: ['--rest'],
  namesWindow: false,
  fleetAloneMs: 0,
  isSpread: true,
  itemBytes: 8,
};
const A_FLEET: Partial<Deployment> = { lanes: ['x', 'y'], sequencers: [FLEET, FLEET] };

const DUMP: Event = { is: 'dump', all: true, at: 0 };
const CUT: PowerCut = {
  is: 'power cut',
  hitsSequencers: true,
  downMs: 120_000,
  clockBackMs: 0,
  bootsAll: true,
  lateNodeMs: 0,
  apartMs: 0,
  manner: THOROUGH,
};
const DRILL: WrongNodes = {
  is: 'wrong nodes',
  store: 'copy',
  nodes: 'empty',
  rehearsesPowerCut: false,
  isUnchecked: false,
  count: 3,
};
const MOVE: MoveCluster = {
  is: 'move cluster',
  nodes: 'replaced',
  originals: 'kept',
  isCopiedEarly: false,
  apartMs: 0,
};
const INIT: MistakenInit = {
  is: 'mistaken init',
  arePaused: false,
  early: 'none',
  freshDisk: 'last',
  at: 0,
  manner: THOROUGH,
};
const BACK: Event = { is: 'back', at: 0 };
const SWITCH: Event = { is: 'change', what: 'switch recovery', at: 0 };

function story(deployment: Partial<Deployment>, ...events: Event[]): Story {
  return { seed: 1, deployment: { ...ONE_LANE, ...deployment }, events };
}

/** Automatic recovery is turned off while the lane of this sequencer has no leader, so that lane keeps the setting. */
function moveAfterPartialSwitch(at: number): Story {
  const deployment = { lanes: ['x'], sequencers: [DEFAULT, { lane: 'x' }], hasLoneLanes: true };
  const wait: Event = { is: 'wait', ms: 6000 };
  return story(deployment, { is: 'away', at, count: 0 }, wait, SWITCH, BACK, wait, MOVE);
}

export const WRITTEN_STORIES: Record<string, Story> = {
  // The only sequencer of the default lane returns with an abandoned store, just as the operator runs `seq status`.
  'status-during-start': {
    ...story(
      {
        ...A_FLEET,
        sequencers: [FLEET, FLEET, DEFAULT, DEFAULT],
        runFlags: ['--retain-uncopied=0', '--retain-blocks', '6'],
      },
      { is: 'lost', at: 0 },
      { is: 'lost', at: 1 },
      { ...CUT, casualty: { at: 1, is: 'away' }, manner: { ...HASTY, leavesWarnings: true, isCareful: true } },
      { ...DRILL, store: 'restore', nodes: 'renamed', cut: { ...CUT, hitsSequencers: false } },
    ),
    seed: 1146,
  },
  // Two stores are lost, and one of them had the only copy of a lane.
  'partial-recovery': story(
    {
      persistence: 'dumps',
      lanes: ['x', 'y'],
      ownLanes: ['own'],
      sequencers: [DEFAULT, DEFAULT, { lane: 'x' }, { lane: 'y' }, { lane: 'own' }],
      hasLoneLanes: true,
      isSpread: false,
    },
    DUMP,
    { is: 'change', what: 'add lane', at: 0 },
    { is: 'items', at: 1, count: 25 },
    { is: 'lost', at: 3 },
    { is: 'scale down', at: 0 },
    { ...CUT, downMs: 2000, casualty: { at: 3, is: 'lost' }, manner: { ...THOROUGH, isCareful: true } },
  ),
  // A recovery forgets b. Then b recovers its old chain, after the only store that could reveal that is destroyed.
  'fork-without-witness': story(
    { ...A_FLEET, persistence: 'dumps' },
    DUMP,
    { is: 'scale down', at: 0 },
    { ...CUT, manner: { ...HASTY, isPatient: true } },
    { ...CUT, casualty: { at: 0, is: 'away' }, manner: HASTY },
    { ...CUT, casualty: { at: 0, is: 'emptied' } },
  ),
  move: story({}, { ...MOVE, nodes: 'restarted', originals: 'deleted' }, CUT),
  'move-fleet-and-own-lane': story(
    { ...A_FLEET, ownLanes: ['own'], sequencers: [FLEET, FLEET, { lane: 'own' }] },
    MOVE,
  ),
  'move-with-fresh-heartbeats': story({ persistence: 'append-only' }, { ...MOVE, nodes: 'restarted' }),
  'move-originals-started': story({}, { ...MOVE, originals: 'started' }, CUT),
  'move-originals-return': story({}, MOVE, BACK, BACK, { is: 'wait', ms: 6000 }, CUT),
  'move-newer-original-returns': story({}, { ...MOVE, isCopiedEarly: true }, BACK),
  // The moved store is lost, and its original has a longer chain, which the move has abandoned.
  'only-abandoned-store-left': story(
    { sequencers: [DEFAULT] },
    { ...MOVE, nodes: 'restarted', isCopiedEarly: true },
    BACK,
    { is: 'wait', ms: 6000 },
    { ...CUT, casualty: { at: 1, is: 'lost' } },
  ),
  'move-originals-first': story({}, MOVE, { ...CUT, apartMs: 8000 }),
  // The forgotten originals recover their chain, and the power fails again before the current stores report the fork.
  'two-chains-unreported': {
    ...story(
      { lanes: ['x'], sequencers: [{ lanes: 'x' }, DEFAULT], fleetAloneMs: 8000 },
      MOVE,
      { is: 'items', at: 10, count: 1 },
      { ...CUT, hitsSequencers: false, downMs: 0, apartMs: 30, againAfterMs: 812 },
    ),
    seed: 1,
  },
  'move-recovery-off': story({}, SWITCH, MOVE, SWITCH, CUT),
  'move-recovery-on-in-default-lane': moveAfterPartialSwitch(0),
  'move-recovery-on-in-other-lane': moveAfterPartialSwitch(1),
  'drill-from-copies': story({}, DRILL, CUT),
  'interrupted-drill': story({}, { ...DRILL, isInterrupted: true, isUnchecked: true }, CUT),
  init: story({}, INIT),
  'init-paused': story({}, { ...INIT, arePaused: true }),
  'init-fresh-disk-first': story({}, { ...INIT, freshDisk: 'first' }),
  'init-fresh-fleet-first': story(A_FLEET, { ...INIT, freshDisk: 'first' }),
  'init-fleet': story(A_FLEET, INIT),
  'init-paused-fleet': story({ ...A_FLEET, autoRecover: false }, { ...INIT, arePaused: true }),
  'init-own-lane': story({ ownLanes: ['own'], sequencers: [{ lane: 'own' }, DEFAULT] }, INIT),
  'init-after-report': story(
    { autoRecover: false, lanes: ['x'], sequencers: [{ lane: 'x' }, DEFAULT] },
    { ...INIT, early: 'one' },
  ),
};
