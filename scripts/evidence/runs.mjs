// The long runs behind docs/PROOF.md. A run is split into steps, so that an interruption loses only one step.

/**
 * @typedef {Record<string, number>} Counts
 * @typedef {object} Run
 * @property {string} name
 * @property {string} title
 * @property {string[]} steps Arguments of `node`, relative to the repository.
 * @property {(output: string) => Counts} count Throws if the step did not reach its end.
 */

/** @param {RegExp} pattern Its named groups are the counts. The last match is the total. */
const matching = (pattern) => (/** @type {string} */ output) => {
  const groups = [...output.matchAll(pattern)].at(-1)?.groups;
  if (groups === undefined) throw new Error('the step printed no total');
  return Object.fromEntries(Object.entries(groups).map(([name, value]) => [name.replaceAll('_', ' '), Number(value)]));
};

/** @param {string} command It ends with the flag of the first seed. */
const inChunks = (command, total, size) =>
  Array.from({ length: total / size }, (_, at) => `${command} ${1 + at * size} --seeds ${size}`);

/** The longest come first, so that no core waits for one of them at the end. */
const MODEL_SPACES = `one-wipe, two-recoveries, three, twins, resize-wipe, two-bootstraps, pair-lists, repair-wipe,
  repair-fix, twins-repair, twins-wipe, --stray raise-heights, rollback, repair-choice, pair-raise, pair-expiry, window,
  --one-each one-damage, resize, --stray --one-each two-heights, two-heights, repair, pair`.split(/,\s+/);

/** @param {string} output */
function countModel(output) {
  const violations = Number(/^VIOLATION/m.test(output));
  const complete = Number(violations === 0 && / states \(all\)/.test(output));
  return { 'complete spaces': complete, ...matching(/^(?<states>\d+) states$/gm)(output), violations };
}

/** @param {string} output */
function countChildren(output) {
  const { seeds, faults, blamedWronglyAtFirst, anomalous } = JSON.parse(output.trimEnd().split('\n').at(-1));
  return { seeds, faults, 'that blame a healthy lane at first': blamedWronglyAtFirst, 'with anomalies': anomalous };
}

/** @param {string} output */
function countCopies(output) {
  const { seeds, aboveCap, withLoss, anomalous } = JSON.parse(output.trimEnd().split('\n').at(-1));
  return { seeds, 'above the cap': aboveCap, 'that lose receipts': withLoss, 'with anomalies': anomalous };
}

/** @param {string} output */
function countChaos(output) {
  const { faults, counts, stalls, ttlMs, anomalies } = JSON.parse(output).data;
  return {
    faults: faults.reduce((sum, { injected }) => sum + injected, 0),
    terms: counts.terms,
    receipts: counts.acknowledged,
    'stalls above three leases': stalls.list.filter(({ durationMs }) => durationMs > 3 * ttlMs).length,
    'leases in the longest stall': Math.round((10 * stalls.longestMs) / ttlMs) / 10,
    anomalies: anomalies.length,
  };
}

const countLanes = matching(
  /^(?<seeds>\d+) seeds, (?<simulated_seconds>\d+) simulated seconds, (?<anomalies>\d+) anomalies/gm,
);
const countFleets = matching(/^(?<seeds>\d+) seeds, (?<lanes>\d+) lanes, .* anomalies in (?<with_anomalies>\d+)/gm);
const countStories = matching(/^(?<stories_passed>\d+) passed, (?<failed>\d+) failed$/gm);

/** The runs are due again after a change of these paths. */
export const CHECKED_PATHS = [
  ...['protocol', 'lane', 'fleet', 'host', 'change'].map((name) => `src/core/${name}`),
  'src/adapters',
  'lua',
  'package-lock.json',
];

/** @type {Run[]} */
export const RUNS = [
  {
    name: 'model',
    title: '[Model](#model)',
    steps: MODEL_SPACES.map((space) => `scripts/model.mjs ${space}`),
    count: countModel,
  },
  {
    name: 'sim-lane',
    title: '[Simulation](#simulation) of one lane',
    steps: inChunks('scripts/sim.mjs --members --memory=mixed --write-errors --keep-going --seed', 5000, 250),
    count: countLanes,
  },
  {
    name: 'sim-freeze',
    title: 'Simulation of freezes',
    steps: inChunks('scripts/sim.mjs --freeze --keep-going --seed', 500, 250),
    count: countLanes,
  },
  {
    name: 'sim-fleet',
    title: 'Simulation of [fleets](#fleets)',
    steps: inChunks('scripts/sim.mjs --lanes --keep-going --seed', 2000, 100),
    count: countFleets,
  },
  {
    name: 'sim-recovery',
    title: 'Simulation of [automatic recovery](#automatic-recovery)',
    steps: inChunks('scripts/sim.mjs --lanes --auto-recover --keep-going --seed', 2000, 100),
    count: countFleets,
  },
  {
    name: 'sim-groups',
    title: 'Simulation of [moves between groups](#fleets)',
    steps: ['--groups', '--groups --auto-recover'].flatMap((flags) =>
      inChunks(`scripts/sim.mjs --lanes ${flags} --keep-going --seed`, 100, 50),
    ),
    count: countFleets,
  },
  {
    name: 'sim-child',
    title: 'Simulation of [a child process](#a-child-process-for-many-lanes)',
    steps: inChunks('scripts/sim.mjs --children --from', 2000, 500),
    count: countChildren,
  },
  {
    name: 'sim-copies',
    title: 'Simulation of trimming and destroyed machines',
    steps: inChunks('scripts/sim.mjs --copies --seed', 200, 100),
    count: countCopies,
  },
  {
    name: 'rehearsal',
    title: '[Rehearsal](#rehearsal) in virtual time',
    steps: inChunks('scripts/rehearse.mjs --whole --from', 5000, 250),
    count: (output) => ({
      ...countStories(output),
      ...matching(/^(?<met_a_stated_limit>\d+) stories meet a stated limit/gm)(output),
    }),
  },
  {
    name: 'rehearsal-applications',
    title: 'Rehearsal of [everyday faults](#everyday-faults) with an application',
    steps: inChunks('scripts/rehearse.mjs --everyday --applications --from', 2000, 250),
    count: countStories,
  },
  {
    name: 'rehearsal-copies',
    title: 'Rehearsal of [trimming and lost stores](#trimming-and-lost-stores)',
    steps: inChunks('scripts/rehearse.mjs --copies --from', 200, 50),
    count: countStories,
  },
  {
    name: 'rehearsal-damage',
    title: 'Rehearsal of [damaged nodes](#damaged-nodes) in virtual time',
    steps: inChunks('scripts/rehearse.mjs --damage --from', 2000, 250),
    count: countStories,
  },
  {
    name: 'rehearsal-damage-real',
    title: 'Rehearsal of [damaged nodes](#damaged-nodes) on real processes',
    steps: inChunks('scripts/rehearse.mjs --damage --real --from', 100, 20),
    count: countStories,
  },
  {
    name: 'rehearsal-gaps',
    title: 'Rehearsal of [gaps](#trimming-and-lost-stores)',
    steps: ['scripts/rehearse.mjs --gaps'],
    count: countStories,
  },
  {
    name: 'chaos-child',
    title: '[Chaos](#chaos), 30 minutes, one lane with a child',
    steps: ['bin/run.js chaos --seed 1 --duration 30m --ttl 1s --apply --keep -o json'],
    count: countChaos,
  },
  {
    name: 'chaos-fleet',
    title: '[Chaos](#chaos), 30 minutes, 100 lanes',
    steps: ['bin/run.js chaos --seed 2 --duration 30m --lanes 100 --auto-recover --keep -o json'],
    count: countChaos,
  },
];
