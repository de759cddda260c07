// @module-tag slow
// Stories of the obedient operator (docs/PROOF.md), on fixed seeds.
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { rehearse } from '../support/stories/rehearse.js';
import { FAULTS } from './faults.mjs';
import { WRITTEN_STORIES } from './written-stories.js';

test('rehearsal: stories in virtual time → none fails', async () => {
  expect(await rehearse('--from', '6', '--seeds', '8')).toMatch(/^8 passed, 0 failed\n$/m);
});

test.each(Object.entries(FAULTS))('the fault %s → each of its edits fits the source once', (_, edits) => {
  for (const [file, from] of edits)
    expect(readFileSync(new URL(`../../src/core/${file}`, import.meta.url), 'utf8').split(from!)).toHaveLength(2);
});

test('rehearsal: the written stories → none fails, and only the fork without a witness meets a stated limit', async () => {
  const names = Object.keys(WRITTEN_STORIES);
  const printed = await rehearse('--only', names.join(), '--whole');
  expect(printed).toContain('seed fork-without-witness meets a stated limit');
  expect(printed).toContain('1 plans name two chains, and the operator keeps the other one');
  expect(printed).toContain(`\n${names.length - 1} passed, 0 failed\n`);
});

test.each([
  ['partial-forgets-nothing', 'partial-recovery', 2],
  ['copies-await-originals', 'move', 5],
  ['drill-forgets-in-production', 'interrupted-drill', 8],
  ['fork-not-reported', 'move-originals-first', 1],
  ['loss-understated', 'only-abandoned-store-left', 1],
  ['init-ignores-reports', 'init-after-report', 9],
  ['first-term-ignores-reports', 'init', 1],
  ['unused-cluster-stays', 'init', 2],
  ['paused-store-unreported', 'init-paused', 1],
  ['report-stops-used-cluster', 'init-fresh-disk-first', 9],
])('the fault %s → the story %s fails condition %i', async (fault, name, condition) => {
  expect(await rehearse('--fault', fault, '--only', name, '--whole')).toContain(`fails condition ${condition}`);
});

const MENDED = [
  ['a store returns to a generation that it has given up', 36],
  ['an abandoned store is trimmed above the head of the nodes', 88],
  ['the record of a dead sequencer outlives clocks that were set back', 97],
  ['a recovery from a store meets maxmemory', 167],
  ['the default lane has no leader yet, and another lane has no automatic recovery', 193],
  ['automatic recovery is turned off, and a lane refuses', 243],
  ['a recovery leaves a lane out, and its sequencers have ended', 257],
  ['the dumps are older than a resize', 268],
  ['two lanes are lost', 288],
  ['a hold stands when the power fails', 335],
  ['the nodes have lost a lane of cluster init --lane', 345],
  ['only a fleet holds the default lane', 473],
  ['a duplicate id shows after its store has joined', 489],
  ['a fleet that has never held the default lane, beside a lane of cluster init --lane', 1085],
  ['the dumps are older than the generation of sequencers that still run', 2297],
  ['the dumps are older than the generation of a sequencer on another host', 3106],
  ['a sequencer names a window that was changed while it ran', 3447],
  ['a new store needs the blocks of a default lane that only a fleet has', 4008],
  ['a recovery has done without the only store that knows a lane', 1383],
  ['the clocks of the nodes are set back in a cluster without a roster', 3161],
  ['no store that runs is a member of the roster', 3480],
  ['the only store at hand is that of a lane of cluster init --lane', 2275],
  ['dumps and stores know an earlier generation than the roster', 1395],
  ['a sequencer first starts on an empty directory, because its disk is mounted late', 249],
  ['the nodes are empty, there is no roster, and a refused start names only its own store', 1677],
  ['two recoveries do not know of each other, and the earlier one has a lead over the clocks', 1962],
  ['the only store that is left is that of one lane of a fleet', 2555],
  ['a recovery has read a store that does not run, and those that run are far behind', 2883],
  ['a sequencer with an empty store has started on dumps, and the others recover them', 3554],
  ['a store that a recovery did without returns before the next block', 4307],
  ['dumps of two generations hold a lane of cluster init --lane', 4444],
  ['only a forgotten store is left', 5230],
  ['only dumps are left of a lane, and they are older than its last recovery', 10169],
  ['a process of a fleet is refused on empty nodes, and starts again after the recovery', 4371],
  ['a hand-over to a host that is down outlives clocks that were set back', 829],
  ['a fleet is recovered before the store of a lane of cluster init --lane is read', 1012],
  ['the stores of a fleet on empty nodes come back one by one', 1300],
  ['only the post of a store names a lane whose own store is away', 2536],
  ['a forgotten store recovers before a store starts that it has never known', 7711],
  ['the only store of a lane is given up, and the dumps are trimmed', 9617],
  ['a store writes more blocks back than maxmemory allows', 9843],
  ['an abandoned store returns when the nodes have trimmed its head', 14452],
  ['the store of a rival recovery is given while it runs', 16102],
  ['a lane of its own is recovered beside a default lane that runs', 16501],
  ['two processes of one id wait for a recovery, one on an empty store', 16687],
  ['a doubt arises between the dry run and its confirmation', 8304],
  ['dumps undo a resize for a lane of cluster init --lane alone', 6332],
  ['a process of a fleet is away, and the dumps of the default lane do not know it', 2859],
  ['a fleet without a roster has one host down', 19752],
  ['a store could write its blocks back, and a hold keeps it from leading', 5253],
  ['the dumps are older than a resize, and the removed servers stay off', 327],
  ['the cluster has grown since the dumps, and too few of its first members boot', 376],
  ['sequencers wait among former members while an operator recovers the later ones', 1443],
  ['two recoveries give out one generation, and --keep leaves no common height', 3143],
  ['a late node has a higher version of the configuration than the recovery has seen', 5969],
  ['an empty store starts together with the store that knows the cluster', 6901],
  ['a fleet has held the default lane only before the recovery', 13090],
  ['the dumps know an earlier move of a node that has been replaced since', 1512],
  ['the nodes that answer are empty, and the others come back one by one', 19437],
  ['a fleet leaves the default lane to a sequencer that is dead', 2452],
  ['the default lane has lost its store, beside an added lane and one of cluster init --lane', 512],
  ['the dumps are older than a lane and than a resize', 1364],
  ['the dumps have all of the default lane, and are older than another one', 1580],
  ['several lanes are filled under one maxmemory, and no sequencer names a retention', 4568],
  ['the store of the default lane is away, and those at hand are of two clusters', 10615],
  ['the default lane begins anew after the other lanes were recovered, and keeps their format level', 17924],
  ['all stores are replaced, and the forgotten ones return to a running cluster', 31],
  ['they start first after a power cut, and the operator chooses a side of the fork', 81],
  ['a lane is recovered from dumps that are older than a resize, and its sequencer lists the new nodes', 824],
  ['the only store of a lane that was made anew is lost and forgotten', 2239],
  ['only the stores of a lane of cluster init --lane are at hand, and the fleet is away', 3358],
  ["a drill's store is the first to start on production's empty nodes", 18],
  ['a drill of an earlier release sends its heartbeats to a healthy cluster', 22],
  ['a snapshot has recovered on spare servers, and meets a healthy cluster', 294],
  ["a drill has forgotten production's stores, and starts in its power cut", 98],
  ['a copy starts on empty servers with other ids', 378],
  ['a restored store starts twice on dumps of production', 302],
  ["a drill without a roster is refused on production's empty nodes", 786],
  ['a store is copied before it has joined the roster', 4934],
  ['a moved store is lost, and the recovery continues the abandoned chain of its original', 752],
  ['all stores are moved while automatic recovery is off in the stores, but on in the lanes', 3237],
  ['a plan names two chains, and --keep has removed their common receipts from the current one', 1564],
  ['a leader remembers an earlier address of a node, and the server at the recorded one is empty', 2978],
] as const;

/** One process runs a batch, which must end before the test runner takes the suite for hung. */
const BATCH_STORIES = 26;
const batches = Array.from({ length: Math.ceil(MENDED.length / BATCH_STORIES) }, (_, at) => ({
  number: at + 1,
  stories: MENDED.slice(at * BATCH_STORIES, (at + 1) * BATCH_STORIES),
}));

describe.each(batches)('rehearsal, batch $number', ({ stories }) => {
  let printed: string;
  beforeAll(async () => {
    printed = await rehearse('--only', stories.map(([, seed]) => seed).join(), '--whole');
  });

  test.each(stories)('%s → it ends well', (_, seed) => {
    expect(printed).toMatch(/^\d+ passed, \d+ failed$/m);
    expect(printed).not.toContain(`seed ${seed} fails`);
  });
});
