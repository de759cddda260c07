// The commands that look at many lanes, and those for one lane, against a lab of lanes. The lane `unled` is run by
// nobody. The tests go on from each other's state.
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { childDataOf, SequencerClient } from '../../src/index.js';
import { shellWords } from '../support/manual/command-lines.js';
import { eventually } from '../support/patience.js';
import { schemaProblems } from '../support/schemas.js';
import { bin, environment, newHome, runSeq } from '../support/spawn-seq.js';
import { Terminal } from '../support/terminal/tmux.js';

vi.setConfig({ testTimeout: 400_000, hookTimeout: 400_000 });
const home = newHome();
const env = { SEQ_NODE_TIMEOUT: '1s', SEQ_TIMEOUT: '1m' };
let urls: Record<string, string>;

async function seq(line: string) {
  const context = line.startsWith('lab ') ? [] : ['-c', 'lab'];
  const { code, stdout } = await runSeq(home, [...line.split(' '), ...context, '--json'], { env });
  const document = JSON.parse(stdout);
  expect(schemaProblems(document)).toEqual([]);
  return { ...document.data, code, error: document.error?.code, warnings: document.warnings };
}
/** On a busy machine a lease may be late at any moment, so the command is repeated until it says this. */
const says = (line: string, expected: object) =>
  eventually(async () => expect(await seq(line)).toMatchObject(expected));
const having = (fields: object) => expect.arrayContaining([expect.objectContaining(fields)]);
const text = (part: string) => expect.stringContaining(part);

beforeAll(async () => {
  const { processes } = await seq('lab up --lanes 3 --sequencers 2 --ttl 6s');
  urls = Object.fromEntries(processes.map(({ name, url }: Record<string, string>) => [name, url]));
  await says('lane add unled', { code: 0 });
  writeFileSync(join(home, 'lines'), 'a\nb\n');
});
afterAll(() => seq('lab down'));

test.each<[string, object]>([
  [
    'status --lanes *',
    { code: 0, verdict: 'CRIT', counts: { CRIT: 1, OK: 3 }, lanes: [{ name: 'unled' }, {}, {}, {}] },
  ],
  ['status', { verdict: 'CRIT', reason: text('unled: there is no leader'), restart: { safe: false } }],
  ['lane ls --lanes tile-0001', { lanes: [{ rate: 0, lag: 0 }] }],
  ['lane ls --leader seq-z', { verdict: 'CRIT', lanes: [] }],
  ['check all', { code: 2, reasonCode: 'NO_LEADER' }],
  ['check all --lanes tile-*', { code: 0, lanes: [] }],
  ['check all --lanes *', { code: 2, lanes: [{ name: 'unled', reasonCode: 'NO_LEADER' }] }],
  ['check all --lanes nowhere', { code: 3, error: 'LANE_NOT_FOUND' }],
  ['wait --for healthy --lanes tile-*', { code: 0 }],
  ['wait --for restart-safe --timeout 200ms', { code: 1, now: text('unled') }],
  ['wait --for leader --lanes nowhere', { code: 66 }],
  ['doctor --lanes *', { verdict: 'CRIT', findings: having({ check: 'lanes', what: text('unled') }) }],
  ['history --lanes * --limit 500', { terms: having({ lane: 'tile-0003' }), changes: having({ what: 'lane add' }) }],
  ['repair verify --lanes tile-*', { code: 0, counts: { OK: 3 } }],
  ['submit lines --lane nowhere --give-up 1s', { code: 66, error: 'LANE_NOT_FOUND' }],
  ['submit lines --give-up 1s', { code: 66, error: 'LANE_NOT_FOUND' }],
  ['lab demo --lanes 4', { code: 76 }],
])('%s', says);

test('run of a lane that is not there → the advice is to add it, not to make another cluster', async () => {
  const { code, stderr } = await runSeq(home, ['run', '--id', 'x', '--lane', 'nowhere', '-c', 'lab'], { env });
  expect([code, stderr]).toEqual([76, text('seq lane add nowhere -c lab\n')]);
});

test('a server that takes no writes → every lane says so, and no other node may be restarted', async () => {
  const redis = new Redis(urls['r2']!);
  try {
    await redis.config('SET', 'min-replicas-to-write', '1');
    await says('status --lanes tile-*', { reason: text('NOREPLICAS'), counts: { OK: 0 } });
    await says('check all --lanes tile-*', { code: 1 });
    await says('wait --for restart-safe --lanes tile-* --timeout 200ms', { code: 1 });
  } finally {
    await redis.config('SET', 'min-replicas-to-write', '0').finally(() => redis.disconnect());
  }
  await says('check all --lanes tile-*', { code: 0 });
});

test('the address of a process and a lane → submit, trace and the client reach the lane', async () => {
  await says(`submit lines --key-prefix k --lane tile-0002 --http ${urls['seq-b']}`, { code: 0 });
  await says('trace k:2 --lane tile-0002', { code: 0, warnings: [] });
  await says('trace k:2 --lane tile-0001', { code: 1 });
  const client = new SequencerClient({ urls: [urls['seq-a']!, urls['seq-b']!], lane: 'tile-0002' });
  const keys = [];
  for await (const { key } of client.followItems({ to: (await client.head()).height })) keys.push(key);
  for await (const block of client.follow({ to: 1 })) expect(childDataOf(block)).toBeNull();
  client.close();
  expect(keys).toEqual(['k:1', 'k:2']);
});

test('stream export → a bundle for each lane; a file that is there fails its lane alone', async () => {
  expect(await seq('stream export --lanes tile-0002 --file out')).toMatchObject({ code: 0 });
  const { code, lanes } = await seq('stream export --lanes tile-* --file out');
  expect([code === 0, lanes[0].name, readdirSync(join(home, 'out')).length]).toEqual([false, 'tile-0002', 3]);
  const { stdout } = await runSeq(home, [
    'stream',
    'tail',
    '--items',
    '--from',
    '1',
    '--from-bundle',
    'out/tile-0002.bundle',
  ]);
  expect(stdout).toMatch(/a\n.*b\n$/);
});

test('watch → the worst lane first; Enter opens a lane, Esc comes back, q restores the terminal', async () => {
  const terminal = new Terminal(80, 24, environment(home, { ...env, SEQ_ASCII: '1' }), home);
  const shows = (pattern: RegExp) => terminal.until(String(pattern), (screen) => pattern.test(screen.join('\n')));
  try {
    terminal.type(`${process.execPath} ${bin} watch -c lab --lanes '*'; echo exit $?`);
    await shows(/\.\.\.X.*1 CRIT, 3 OK.*> unled/s);
    terminal.keys('/', '0003');
    await shows(/filter: 0003_/);
    terminal.keys('Enter');
    await shows(/Enter open/);
    terminal.keys('Enter');
    await shows(/lab:tile-0003.*BLOCKS/s);
    terminal.keys('Escape');
    await shows(/MAP.*\/0003/s);
    terminal.keys('q');
    await shows(/CRIT +4 lanes.*leaders: .*exit 0/s);
    expect([terminal.fact('alternate_on'), terminal.fact('cursor_flag')]).toEqual(['0', '1']);
  } finally {
    terminal.close();
  }
});

test('lab demo → a process is killed, and every lane has its lines', async () => {
  expect(await seq('lab demo lines --lanes 3')).toMatchObject({ code: 0, items: 9, lost: 0, differing: [] });
  await says('status --lanes tile-*', { reasonCode: 'NO_STANDBY', sequencers: having({ alive: true, led: 3 }) });
});

test('a changed block in one lane → verify and plan find that lane, and its next command repairs it', async () => {
  const redis = new Redis(urls['r3']!);
  const rewrite = `local entries = redis.call('XRANGE', KEYS[1], '-', '+')
    redis.call('DEL', KEYS[1])
    for at, entry in ipairs(entries) do
      for i = 1, #entry[2], 2 do if at == 2 and entry[2][i] == 'data' then entry[2][i + 1] = 'changed' end end
      redis.call('XADD', KEYS[1], entry[1], unpack(entry[2]))
    end`;
  await redis.eval(rewrite, 1, 'seq:tile-0002:block:stream').finally(() => redis.disconnect());
  await says('stream verify --lanes tile-*', { code: 1, lanes: [{ name: 'tile-0002' }, { exit: 0 }, { exit: 0 }] });
  await eventually(async () => {
    const [apply = ''] = (await seq('repair plan --lanes tile-*')).next;
    if (/^seq repair apply .*--lane tile-0002 /.test(apply)) await runSeq(home, shellWords(apply).slice(1), { env });
    expect(await seq('stream verify --lanes tile-*')).toMatchObject({ code: 0 });
  });
});

test('no quorum, then no node → CRITICAL as for one lane, and wait says no', async () => {
  await seq('lab kill r1');
  await says('stream verify --lanes tile-*', { warnings: expect.arrayContaining([text('so it was not verified')]) });
  await seq('lab kill r2');
  await says('status --lanes tile-*', { code: 0, reasonCode: 'NO_QUORUM', counts: { CRIT: 3 } });
  await says('check all --lanes tile-*', { code: 2 });
  await seq('lab kill r3');
  await says('check all --lanes tile-*', { code: 2 });
  await says('wait --for leader --lanes tile-* --timeout 200ms', { code: 1 });
});
