// @module-tag slow
// What a release stored opens whole: the same blocks, and the same receipts for old keys. The files were written by
// the released programs (record.ts). Today's program is asked from outside alone, so it may migrate them as it likes.
import { createHash } from 'node:crypto';
import { appendFileSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { FIFTH, RELEASES } from '../../scripts/releases.mjs';
import { freePorts } from '../../src/lab/free-port.js';
import { root } from '../support/spawn-seq.js';
import { blocksOf, chainOf, CLUSTERS, hasData, placesOf, readData, receiptsOf, unpack } from './data.js';
import type { ClusterData, ConfigData, LabData } from './data.js';
import { expectVerified, migrateCluster, restoreCluster } from './recorded-cluster.js';
import { ndjson, onStage, PATIENT, routesOf, Stage } from './stage.js';

const recorded = RELEASES.flatMap((commit) =>
  CLUSTERS.filter((name) => hasData(commit, name)).map((name) => ({ commit, name })),
);

const inLane = (lane: string): string[] => (lane === '' ? [] : ['--lane', lane]);

/** The releases named a state of `submit --resume` after the path of its file, and that path is another one now. */
function moveResumeState(home: string): void {
  const folder = join(home, 'state', 'seq', 'submit');
  const [file] = readdirSync(folder);
  const { cluster, lane, path } = JSON.parse(readFileSync(join(folder, file!), 'utf8')) as Record<string, string>;
  const name = createHash('sha256').update(JSON.stringify([cluster, lane, path, '', null]));
  renameSync(join(folder, file!), join(folder, `${name.digest('hex').slice(0, 32)}.json`));
}

describe.each(recorded)('$name of $commit', ({ commit, name }) => {
  const data = readData<ClusterData>(commit, name);
  const firstLane = inLane(data.lanes[0]!.name);
  let stage: Stage;
  const seq = (...args: string[]) => stage.succeed(root, [...args, ...PATIENT]);

  beforeAll(async () => {
    stage = await Stage.open();
    await restoreCluster(stage, commit, name, data);
    moveResumeState(stage.home);
  });
  afterAll(() => stage.close());

  async function expectChainInStore(): Promise<void> {
    for (const { name: lane, blocks } of data.lanes) {
      const range = ['--from', '1', '--to', String(blocks.length)];
      const read = await seq('stream', 'tail', '--store', data.store, ...range, ...inLane(lane), '-o', 'ndjson');
      expect(chainOf(ndjson(read))).toEqual(chainOf(blocks));
    }
  }

  test('a command reads the store as it was left → the same blocks', expectChainInStore);

  test('the bundle → the same blocks', async () => {
    const read = await stage.succeed(root, ['stream', 'tail', '--from-bundle', 'cluster.seqb', '-o', 'ndjson']);
    expect(data.bundle.length).toBeGreaterThan(1);
    expect(ndjson(read)).toMatchObject(data.bundle);
    await stage.succeed(root, ['stream', 'verify', '--from-bundle', 'cluster.seqb', '--exit-code']);
  });

  if (RELEASES.indexOf(commit) >= RELEASES.indexOf(FIFTH))
    test('the term log → both shutdowns are on record', async () => {
      const { terms } = JSON.parse(await seq('history', ...firstLane, '-o', 'json')).data;
      const stopped = terms.filter(({ endCause }: { endCause: string }) => endCause === 'shutdown');
      expect(stopped).toMatchObject(Array(2).fill({ leader: 'seq-a', recorded: true }));
    });

  // The second start finds whatever the first one made of the store and the nodes.
  test.each([1, 2])('start %i of a sequencer → the same blocks and receipts, and the chain goes on', async (start) => {
    if (start === 1) await migrateCluster(stage, commit, data, name === 'fleet' ? [] : firstLane);
    const sequencer = await stage.start(root, 'seq-a', data.flags);
    onTestFinished(async () => void (await sequencer.stop()));
    for (const { route, blocks, submissions } of data.lanes) {
      const routes = routesOf(sequencer.address, route);
      const [fresh] = await receiptsOf(routes, { key: `new-${start}`, body: 'a new item' });
      expect(fresh!.height).toBeGreaterThan(blocks.length);
      expect(await blocksOf(routes, blocks.length)).toMatchObject(blocks);
      for (const one of submissions)
        expect(placesOf(await receiptsOf(routes, one)), one.key ?? one.body).toEqual(placesOf(one.receipts));
    }
    appendFileSync(join(stage.home, 'items.txt'), `a line after start ${start}\n`);
    const resumed = JSON.parse(await seq('submit', 'items.txt', '--resume', ...firstLane, '-o', 'json'));
    expect(resumed.data).toMatchObject({ resumed: 2 + start, sequenced: 1, duplicates: 0 });
    expect(await sequencer.stop()).toBe(0);
  });

  test('the nodes after those starts → every lane verifies', () =>
    expectVerified(
      stage,
      data.lanes.map((lane) => lane.name),
    ));

  test('a command reads the store after those starts → the same blocks', expectChainInStore);
});

test.each(RELEASES)('the config file of %s → the same contexts and settings', (commit) =>
  onStage(async (stage) => {
    const data = readData<ConfigData>(commit, 'config');
    await unpack(commit, 'config', stage.home, [[data.home, stage.home]]);
    const ask = async (...args: string[]) =>
      JSON.parse((await stage.succeed(root, [...args, '-o', 'json'])).replaceAll(stage.home, data.home)).data;
    expect(await ask('context', 'ls')).toMatchObject(data.contexts as object);
    const chosen = data.settings.filter(({ origin }) => origin !== 'default');
    expect(chosen.length).toBeGreaterThan(3);
    expect((await ask('config', 'show')).settings).toEqual(
      expect.arrayContaining(chosen.map((setting) => expect.objectContaining(setting))),
    );
  }),
);

test.each(RELEASES)('a lab that %s kept → it comes up with its chain, which goes on', (commit) =>
  onStage(async (stage) => {
    const data = readData<LabData>(commit, 'lab');
    const pairs: [string, string][] = [[data.home, stage.home]];
    for (const [at, free] of (await freePorts(data.ports.length)).entries()) {
      const port = data.ports[at];
      for (const before of [':', 'port ', '"port": ']) pairs.push([`${before}${port}`, `${before}${free}`]);
    }
    await unpack(commit, 'lab', stage.home, pairs);
    try {
      // Its servers have restarted, so the lab shows a plan of recovery and has it confirmed.
      const up = ['lab', 'up', '--timeout', '100s'];
      const asked = await stage.run(root, up);
      const digest = /--confirm (\w+)/.exec(asked.stderr)?.[1];
      if (digest === undefined) expect(asked.code, asked.stderr).toBe(0);
      else await stage.succeed(root, [...up, '--confirm', digest]);
      const range = ['--from', '1', '--to', String(data.blocks.length)];
      const read = await stage.succeed(root, ['stream', 'tail', '-c', 'lab', ...range, '-o', 'ndjson', ...PATIENT]);
      expect(chainOf(ndjson(read))).toEqual(chainOf(data.blocks));
      // A lab forgets keys after a day, so the old ones are asked for in the recordings above, which do not age.
      writeFileSync(join(stage.home, 'more.txt'), 'line 3\nline 4\n');
      const more = JSON.parse(await stage.succeed(root, ['submit', 'more.txt', '-c', 'lab', '-o', 'json', ...PATIENT]));
      expect(more.data).toMatchObject({ items: 2, sequenced: 2 });
      expect(Number(more.data.first.height)).toBeGreaterThan(data.blocks.length);
      await stage.succeed(root, ['stream', 'verify', '-c', 'lab', ...PATIENT]);
    } finally {
      await stage.run(root, ['lab', 'down']);
    }
  }),
);
