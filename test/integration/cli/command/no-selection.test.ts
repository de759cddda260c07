// @module-tag slow
// Every command without `--lane` or `--lanes`, in a fleet with one damaged lane.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../../../support/patience.js';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import { startRedis, type RedisServer } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';
import { corruptBlock } from '../../../support/states/corrupt-block.js';

const DAMAGED = 't-2';
const home = newHome();

/** They find the damage, and keep the kind of their output. */
const FIND_DAMAGE: [line: string, exit: number][] = [
  ['stream verify', 1],
  ['stream verify --on r1', 1],
  ['stream inspect', 0],
  ['stream diff --on r1 --exit-code', 1],
  ['repair verify', 1],
  ['repair plan', 0],
  ['repair --dry-run', 0],
  ['repair apply --dry-run', 0],
  ['check', 1],
  ['check all', 1],
  ['check stream', 1],
];

/** The damage is not their subject, but their output shows that they have covered the lane. */
const NAMES_LANE = new RegExp(`\\b${DAMAGED}\\b`);
const COVER: [line: string, evidence: RegExp][] = [
  ...['epoch', 'lag', 'leader', 'nodes', 'quorum'].map((check): [string, RegExp] => [
    `check ${check} --json`,
    /"counts": \{[^}]*"(OK|WARN)": 2/,
  ]),
  ['verify --json', /"verdict": "(WARN|CRIT)"/],
  ['epoch show --json', NAMES_LANE],
  ['epoch heal --dry-run --json', NAMES_LANE],
  ['node list --json', NAMES_LANE],
  ['stream orphans --json', NAMES_LANE],
  ['history --json', NAMES_LANE],
  ['events --json', NAMES_LANE],
  ['status -o table', NAMES_LANE],
  ['lane ls --json', NAMES_LANE],
  ['cluster upgrade --dry-run --json', NAMES_LANE],
  ['node admit --on r1 --json', NAMES_LANE],
  ['cluster set --auto-recover off --dry-run --json', NAMES_LANE],
  ['watch --once', /2 lanes/],
  ['wait --for leader --json', /met in 2 of 2 lanes/],
  ['wait --for follower=a --json', /met in 3 of 3 lanes/],
];

const REFUSE = [
  'hold --for 1m --reason test',
  'resume',
  'stepdown --yes',
  'lane freeze --for 1m --yes',
  'lane unfreeze',
  'cluster set --dedup-window 48h --yes',
  'node admit --on r1 --damaged --yes',
  'repair undo --dry-run',
  'repair --choose-block 12345678 --dry-run',
  'epoch heal --to 99 --depose-leader --dry-run',
  'stream inspect --height 4',
  'stream tail',
  `stream export --file ${join(home, 'bundle')}`,
  'wait --for height=1',
];

/** They need a sequencer that serves the lane, and say that there is none. */
const NEED_SERVED_LANE = [`submit ${import.meta.filename}`, 'query 1', 'trace --height 1', 'snapshot'];

/** They change or read all lanes as a unit, which needs another state of the cluster. Their own tests show it. */
const OF_WHOLE_CLUSTER =
  /^(doctor|node:replace|cluster:(resize|recover)|(backup|rollout):.*|(un)?cordon|store:forget)$/;

/** They ask no cluster, make their own lanes, or take lanes and processes as arguments. */
const WITHOUT_SELECTION =
  /^((lab|context|config|completion|alerts|dashboard|service):.*|explain|chaos|bench|lock|run|replay|cluster:init|lane:(add|rm|move|pin|unpin|balance|drain))$/;

let servers: RedisServer[];
let client: Redis;
let sequencer: SequencerProcess;
let env: Record<string, string>;

const seq = (line: string) => runSeq(home, line.replace(/^seq /, '').split(' '), { env });
const json = async (line: string) => {
  const { stdout, code } = await seq(line.includes('--json') ? line : `${line} --json`);
  return { ...JSON.parse(stdout), code };
};

beforeAll(async () => {
  servers = await Promise.all([1, 2, 3].map(() => startRedis()));
  client = new Redis(servers[0]!.url);
  const nodes = servers.map(({ url }, at) => `r${at + 1}=${url}`).join(' ');
  env = { SEQ_NODE: nodes, SEQ_NODE_TIMEOUT: '3s', SEQ_TTL: '15s', SEQ_TIMEOUT: '60s' };
  await seq('cluster init');
  await seq(`lane add t-1 ${DAMAGED}`);
  const flags = ['--id', 'a', '--store', join(home, 'a'), '--http', '127.0.0.1:0', '--eager', '--lanes', 't-*'];
  sequencer = startSequencer(home, flags, { env });
  const url = `${await sequencer.url()}/v1/lanes/${DAMAGED}/submit`;
  for (let item = 0; item < 8; item++)
    await eventually(async () => expect((await fetch(url, { method: 'POST', body: 'item' })).status).toBe(200));
  // The first heartbeat in a lane follows its first block.
  await eventually(async () => expect(await client.zcard('seq:sequencers')).toBe(1));
  await seq('wait --for leader');
  await corruptBlock(client, DAMAGED, 4);
});
afterAll(async () => {
  await sequencer.stop();
  client.disconnect();
  await Promise.all(servers.map((server) => server.stop()));
});

test('every command is in a table', () => {
  const lines = [...[...FIND_DAMAGE, ...COVER].map(([line]) => line), ...REFUSE, ...NEED_SERVED_LANE];
  const isRun = (id: string) => lines.some((line) => `${line} `.startsWith(`${id.replaceAll(':', ' ')} `));
  const ids = Object.keys(JSON.parse(readFileSync('oclif.manifest.json', 'utf8')).commands);
  expect(ids.filter((id) => !isRun(id) && !OF_WHOLE_CLUSTER.test(id) && !WITHOUT_SELECTION.test(id))).toEqual([]);
});

test.each(FIND_DAMAGE)('%s finds the damaged lane, and exits with %i', async (line, exit) => {
  const { code, kind, data } = await json(line);
  expect(kind).not.toBe('lanes');
  expect({ code, verdict: data.verdict }, data.reason).toEqual({ code: exit, verdict: 'WARN' });
  expect(data.reason).toMatch(NAMES_LANE);
  expect(data.lanes).toContainEqual(expect.objectContaining({ name: DAMAGED, verdict: 'WARN' }));
});

test.each(COVER)('%s covers the lanes', async (line, evidence) => {
  expect((await seq(line)).stdout).toMatch(evidence);
});

test.each(REFUSE)('%s refuses, and asks for a lane', async (line) => {
  const { code, error } = await json(line);
  expect({ code, changed: error?.changed, next: error?.next }).toEqual({
    code: 64,
    changed: 'nothing',
    next: ['seq lane ls'],
  });
});

test.each(NEED_SERVED_LANE)('%s finds no served lane', async (line) => {
  expect((await json(line)).error).toMatchObject({ code: 'LANE_NOT_FOUND' });
});

test.each(['stream verify', 'repair verify', 'check stream'])('%s --lane _default covers one lane', async (line) => {
  const { code, data } = await json(`${line} --lane _default`);
  expect([code, data.lanes]).toEqual([0, undefined]);
});

test.each(['status', 'lane ls', 'stream verify', 'repair plan', 'epoch heal --dry-run'])(
  '%s --lanes _default,t-1 covers these two lanes',
  async (line) => {
    const { lanes } = (await json(`${line} --lanes _default,t-1`)).data as { lanes: { name: string }[] };
    expect(lanes.map(({ name }) => name).sort()).toEqual(['_default', 't-1']);
  },
);

test.each<[line: string, evidence: RegExp]>([
  ['verify', /2 lanes intact/],
  ['check leader', /2 lanes: all OK/],
  ['wait --for leader', /met in 2 of 2 lanes/],
  ['repair --yes', /2 lanes/],
  ['stream tail --limit 1 -o plain', /^_default\t/],
  ['stream tail --limit 1 -o plain --follow', /^(_default|t-1)\t/],
])('%s --lanes _default,t-1 succeeds', async (line, evidence) => {
  const { code, stdout, stderr } = await seq(`${line} --lanes _default,t-1`);
  expect([code, stdout], stderr).toEqual([0, expect.stringMatching(evidence)]);
});

test.each(['cluster resize --remove r3', 'cluster upgrade'])('%s --lane _default is not widened', async (line) => {
  expect((await json(`${line} --lane _default --dry-run`)).error).toMatchObject({ code: 'LANES_LEFT' });
});

test('a hold of the default lane needs its name, and resume then finds it', async () => {
  expect(await json('hold --for 1m --reason test --lane _default')).toMatchObject({ code: 0 });
  expect(await json('resume')).toMatchObject({ code: 0 });
});

test('one digest repairs the damaged lane, and then nothing is left', async () => {
  expect((await json('repair --yes')).error).toMatchObject({ code: 'CONFIRMATION_NEEDED' });
  const { digest } = (await json('repair plan')).data;
  const { code, kind, data } = await json(`repair apply --confirm ${digest}`);
  expect([code, kind]).toEqual([0, 'repair.apply']);
  expect(data.lanes).toContainEqual(expect.objectContaining({ name: DAMAGED, changed: 'some' }));
  expect(await json('repair verify')).toMatchObject({ code: 0, data: { result: 'repaired' } });
});
