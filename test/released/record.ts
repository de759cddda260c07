// Records one release: its surface, and data that it writes. scripts/record-release.mjs runs this file, once, when a
// commit is released.
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease } from '../../scripts/releases.mjs';
import { newHome } from '../support/spawn-seq.js';
import { APPLICATIONS, writeApplication } from './application.js';
import { BACKFILLING_STORE, writeBackfillingStore } from './backfilling-store.js';
import { BATCH_KEYS, writeBatchKeys } from './batch-keys.js';
import { blocksOf, CLUSTERS, receiptsOf, writeData, writeJson, type Block, type ClusterData } from './data.js';
import { declaredSurface } from './declared-surface.js';
import { GROUPED_FLEET, writeGroupedFleet } from './grouped-fleet.js';
import { KIT, runKit } from './kit.js';
import { liveSurface } from './live-surface.js';
import { dumpNode } from './node-dump.js';
import { RECOVERED_FLEET, writeRecoveredFleet } from './recovered-fleet.js';
import { answerOf, ndjson, onStage, PATIENT, routesOf, type Stage } from './stage.js';

const commit = process.env['SEQ_TEST_RECORD']!;
const program = builtRelease(commit);
mkdirSync(join(import.meta.dirname, commit), { recursive: true });

/** Keys are forgotten by the clock, and a recording must not age. */
const CENTURY = ['--dedup-window', '876000h'];
const SUBMISSIONS = [
  { key: 'order-1', body: 'one item as the body' },
  { key: Buffer.from('café-1').toString('latin1'), body: 'a key of UTF-8 bytes in the header' },
  { body: '{"key":"order-2","data":"text"}\n{"key":"schlüssel-3","data":"größer"}\n{"key":"bytes","base64":"AP8K"}\n' },
];

test('surface', async () => {
  const surface = { ...(await declaredSurface(program)), ...(await liveSurface(program)) };
  const sorted = Object.entries(surface).map(([subject, facts]) => [subject, [...new Set(facts)].sort()]);
  writeJson(commit, 'surface', Object.fromEntries(sorted));
});

test.each(CLUSTERS)('data: %s', (name) =>
  onStage(async (stage) => writeData(commit, name, await writeCluster(stage, name))),
);

async function writeCluster(stage: Stage, name: (typeof CLUSTERS)[number]): Promise<ClusterData> {
  const seq = (...args: string[]) => stage.succeed(program, [...args, ...PATIENT]);
  const names = { 'default-lane': [''], 'named-lane': ['orders'], fleet: ['orders', 'payments'] }[name];
  const inLane = names[0] === '' ? [] : ['--lane', names[0]!];
  // The nodes keep only the last blocks, so the early ones and their keys can come from nowhere but the store.
  const flags = [
    ...CENTURY,
    '--retain-blocks',
    '4',
    '--retain-uncopied=0',
    '--eager',
    '--node-timeout',
    '2s',
    '--ttl',
    '10s',
  ];
  flags.push(...{ 'default-lane': [], 'named-lane': [...inLane, '--store', 'store'], fleet: ['--lanes', '*'] }[name]);
  await stage.succeed(program, ['context', 'set', 'test', '--use', ...stage.nodeFlags]);
  await seq('cluster', 'init', ...(name === 'fleet' ? [] : inLane), ...CENTURY);
  if (name === 'fleet') await seq('lane', 'add', ...names);
  const lanes: ClusterData['lanes'] = names.map((lane) => ({
    name: lane,
    route: name === 'fleet' ? lane : null,
    submissions: [],
    blocks: [],
  }));

  const first = await stage.start(program, 'seq-a', flags);
  for (const { route, submissions } of lanes)
    for (const one of SUBMISSIONS)
      submissions.push({ ...one, receipts: await receiptsOf(routesOf(first.address, route), one) });
  writeFileSync(join(stage.home, 'items.txt'), 'line 1\nline 2\nline 3\n');
  await seq('submit', 'items.txt', '--resume', ...inLane);
  expect(await first.stop()).toBe(0);

  const second = await stage.start(program, 'seq-a', flags);
  for (const lane of lanes) {
    const routes = routesOf(second.address, lane.route);
    for (let turn = 1; turn <= 24; turn += 1) {
      const one = { key: `second-term-${turn}`, body: `${lane.name} ${turn}` };
      const receipts = await receiptsOf(routes, one);
      if (turn % 12 === 0) lane.submissions.push({ ...one, receipts });
    }
    lane.blocks = await blocksOf(routes, (JSON.parse(await answerOf(`${routes}/head`)) as Block).height);
  }
  expect(await second.stop()).toBe(0);

  await seq('stream', 'export', '--file', 'cluster.seqb', ...inLane);
  const bundle = await stage.succeed(program, ['stream', 'tail', '--from-bundle', 'cluster.seqb', '-o', 'ndjson']);
  const store = readdirSync(stage.home, { recursive: true, encoding: 'utf8' }).find((file) => file.endsWith('.mdb'))!;
  const nodes = await Promise.all(stage.servers.map(dumpNode));
  return { home: stage.home, flags, store: dirname(store), lanes, bundle: ndjson(bundle), nodes };
}

test.each(APPLICATIONS)('data: %s', (name) =>
  onStage(async (stage) => writeData(commit, name, await writeApplication(stage, program, name !== 'application'))),
);

test(`data: ${RECOVERED_FLEET}`, () =>
  onStage(async (stage) => writeData(commit, RECOVERED_FLEET, await writeRecoveredFleet(stage, program))));

test(`data: ${GROUPED_FLEET}`, () =>
  onStage(async (stage) => writeData(commit, GROUPED_FLEET, await writeGroupedFleet(stage, program))));

test(`data: ${BACKFILLING_STORE}`, () =>
  onStage(async (stage) => writeData(commit, BACKFILLING_STORE, await writeBackfillingStore(stage, program))));

test(`data: ${BATCH_KEYS}`, () =>
  onStage(async (stage) => writeData(commit, BATCH_KEYS, await writeBatchKeys(stage, program))));

test(`data: ${KIT}`, () => writeData(commit, KIT, runKit(program, newHome())));

test('data: lab', () =>
  onStage(async (stage) => {
    const seq = (...args: string[]) => stage.succeed(program, args);
    try {
      await seq('lab', 'up', '--sequencers', '2', '--persist', 'always', '--timeout', '60s');
      writeFileSync(join(stage.home, 'items.txt'), 'line 1\nline 2\n');
      const sent = JSON.parse(await seq('submit', 'items.txt', '-c', 'lab', '-o', 'json', ...PATIENT));
      const tail = await seq(
        'stream',
        'tail',
        '-c',
        'lab',
        '--from',
        '1',
        '--to',
        sent.data.last.height,
        '-o',
        'ndjson',
        ...PATIENT,
      );
      const { processes } = JSON.parse(await seq('lab', 'status', '-o', 'json')).data as {
        processes: { port: number }[];
      };
      await seq('lab', 'down', '--keep');
      writeData(commit, 'lab', { home: stage.home, ports: processes.map(({ port }) => port), blocks: ndjson(tail) });
    } finally {
      await stage.run(program, ['lab', 'down']);
    }
  }));

test('data: config', () =>
  onStage(async (stage) => {
    const seq = (line: string) => stage.succeed(program, line.split(' '));
    for (const file of ['password', 'ca.pem', 'cert.pem', 'key.pem'])
      writeFileSync(join(stage.home, file), 'not a secret\n', { mode: 0o600 });
    await seq('context set dev --node redis://127.0.0.1:6379 --password-env DEV_PASSWORD');
    await seq('context set staging --node a=redis://127.0.0.1:6380 --password-command true');
    await seq(
      'context set prod --use --node r1=rediss://127.0.0.1:7001 --node r2=rediss://127.0.0.1:7002 ' +
        '--node r3=rediss://127.0.0.1:7003 --lane orders --cluster 0123456789abcdef.1 --username seq ' +
        '--password-file password --tls-ca ca.pem --tls-cert cert.pem --tls-key key.pem ' +
        '--tls-server-name redis.example --sequencer https://127.0.0.1:7070 ' +
        '--setting nodeTimeout=250ms --setting timeout=30s --setting interval=2s',
    );
    const contexts = JSON.parse(await seq('context ls -o json')).data;
    const { settings } = JSON.parse(await seq('config show -o json')).data;
    writeData(commit, 'config', { home: stage.home, contexts, settings });
  }));
