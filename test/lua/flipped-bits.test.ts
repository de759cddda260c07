// A bit that flips on the link must not pass for damage on the server, for which a leader empties the node. Nor may it
// give a lane the answer of another one.
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { keysOf } from '../../src/adapters/redis/keys.js';
import type { RedisNode } from '../../src/adapters/redis/node.js';
import { LinePool } from '../../src/adapters/redis/shared/lines.js';
import { genesisHash, makeBlock } from '../../src/core/format/chain/block.js';
import { RosterHeartbeats } from '../../src/core/nodes/records/roster-heartbeats.js';
import { systemClock } from '../../src/core/base/system-clock.js';
import { EMPTY_ROSTER } from '../../src/core/protocol/roster.js';
import { startRedis, type RedisServer } from '../support/servers/redis-server.js';
import { A, IDENTITY, LIMIT, must, nodeOf, plainClient } from './fixture.js';

const PAYLOAD = 'the payload';
const BLOCK = makeBlock({ height: 1, parent: genesisHash('test', ''), timestamp: 1000, data: Buffer.from(PAYLOAD) });
const RANGE = { from: 1, to: 1, limit: 10, data: true };

let server: RedisServer;
beforeAll(async () => void (server = await startRedis()));
afterAll(() => server.stop());

async function store(data: string): Promise<void> {
  const redis = plainClient(server);
  const { height, parent, hash, timestamp } = BLOCK;
  const fields = Object.entries({ height, epoch: 1, timestamp, parent, hash, owner: A, data }).flat();
  await redis.flushall();
  await redis.xadd(keysOf('').stream, '1-1', ...fields).finally(() => redis.disconnect());
}

/** Each answer with the payload takes the next of `flips`: the byte of the payload in which a bit flips. */
function linkThatFlips(flips: number[]): Promise<string> {
  return linkThat((chunk) => {
    const at = chunk.indexOf(PAYLOAD);
    if (at >= 0 && flips.length > 0) chunk[at + flips.shift()!]! ^= 1;
    return chunk;
  });
}

async function linkThat(changes: (answer: Buffer) => Buffer): Promise<string> {
  const link = createServer((client) => {
    const upstream = connect(Number(new URL(server.url).port), '127.0.0.1');
    client.on('error', () => {}).on('close', () => upstream.destroy());
    client.pipe(upstream).on('error', () => client.destroy());
    upstream.on('data', (chunk: Buffer) => client.write(changes(chunk)));
  }).listen(0, '127.0.0.1');
  await once(link, 'listening');
  onTestFinished(() => void link.close());
  return `redis://127.0.0.1:${(link.address() as AddressInfo).port}`;
}

const READS = [
  { name: 'a range', read: (node: RedisNode) => node.read(RANGE, LIMIT) },
  { name: 'a range, newest first', read: (node: RedisNode) => node.read({ ...RANGE, newestFirst: true }, LIMIT) },
  { name: 'the tail', read: (node: RedisNode) => node.tail('', 5000, 10) },
  { name: 'the shared tail', read: (node: RedisNode) => node.tail('', 5000, 10), isShared: true },
];
const INTACT = { outcome: 'accepted', value: { entries: [{ hash: BLOCK.hash }], damaged: [] } };
const DAMAGED = { outcome: 'accepted', value: { entries: [], damaged: [{ id: '1-1' }] } };
const UNKNOWN = { outcome: 'unknown', cause: expect.stringContaining('1-1 looked damaged') };
const CASES = [
  { what: 'one flipped answer → unknown, then intact', stored: PAYLOAD, flips: [0], replies: [UNKNOWN, INTACT] },
  { what: 'two flipped answers → unknown, then intact', stored: PAYLOAD, flips: [0, 1], replies: [UNKNOWN, INTACT] },
  { what: 'damage on the server → damaged', stored: 'the paylode', flips: [], replies: [DAMAGED, DAMAGED] },
];

test.each(READS.flatMap((read) => CASES.map((one) => ({ ...read, ...one }))))('$name: $what', async (row) => {
  await store(row.stored);
  const pool = new LinePool();
  const node = nodeOf({ url: await linkThatFlips([...row.flips]), ...(row.isShared && { pool }) });
  onTestFinished(() => node.close().then(() => pool.close()));
  expect([await row.read(node), await row.read(node)]).toMatchObject(row.replies);
});

const STORE = '0123456789ab';
const SEAT = { name: 'seq-a', host: 'vm', dir: '/srv/größe' };
const HEARTBEAT = { id: STORE, joined: true, round: 1, roster: { ...EMPTY_ROSTER, stores: new Map([[STORE, SEAT]]) } };
/** `flips` are offsets in this part of the heartbeat, one for each answer. */
const IN_ROSTER = `["${STORE}"`;
const LISTED = { stores: [[STORE, SEAT]], isRead: true };
const UNREAD = { stores: [], isRead: false };
const IGNORED = { stores: [], isRead: true };

test.each([
  { what: 'no flip → read', flips: [], results: [LISTED, LISTED] },
  { what: 'a flip in an identity → no other store joins the roster', flips: [2], results: [LISTED, LISTED] },
  { what: 'a flip that breaks its JSON → the store is not absent', flips: [0], results: [LISTED, LISTED] },
  { what: 'two different flips → the node does not count', flips: [2, 3], results: [UNREAD, LISTED] },
  { what: 'damage that repeats → ignored until it is intact', flips: [2, 2], results: [IGNORED, LISTED] },
])('a store heartbeat with $what', async ({ flips, results }) => {
  await store(PAYLOAD);
  const asking = { limitMs: LIMIT, clock: systemClock };
  const pending = [...flips];
  const url = await linkThat((chunk) => {
    const at = chunk.indexOf(IN_ROSTER);
    if (at >= 0 && pending.length > 0) chunk[at + pending.shift()!]! ^= 1;
    return chunk;
  });
  const direct = nodeOf({ url: server.url });
  const flipping = nodeOf({ url });
  onTestFinished(async () => void (await Promise.all([direct.close(), flipping.close()])));
  await new RosterHeartbeats('c', asking).exchange([direct], HEARTBEAT);
  const reader = new RosterHeartbeats('c', asking);
  for (const result of results) {
    const { roster, trouble } = await reader.exchange([flipping]);
    expect({ stores: [...roster.stores], isRead: trouble === '' }).toEqual(result);
  }
});

test('the answers of a shared connection are shifted → a lane gets unknown, never the record of another', async () => {
  await store(PAYLOAD);
  let last: Buffer | undefined = undefined;
  let isShifted: boolean = false;
  const url = await linkThat((answer) => (isShifted ? ((isShifted = false), last!) : (last = answer)));
  const pool = new LinePool();
  onTestFinished(() => pool.close());
  const [a, b] = ['a', 'b'].map((lane) => nodeOf({ url, identity: { ...IDENTITY, lane }, pool })) as [
    RedisNode,
    RedisNode,
  ];
  await must(a, { script: 'bootstrap_prepare', nonce: 'n' });
  await must(b, { script: 'inspect', brief: true });
  expect((await must(a, { script: 'inspect', brief: true })).value.admission).toBe('bootstrap');
  isShifted = true;
  expect(await b.call({ script: 'inspect', brief: true }, LIMIT)).toMatchObject({ outcome: 'unknown' });
  expect((await must(b, { script: 'inspect', brief: true })).value.admission).toBe('pristine');
});

const LOST = { outcome: 'unknown' };
const NO_BLOCK = { outcome: 'accepted', value: { entries: [] } };
/** The default lane has the block, and lane `b` has nothing. A range that was cut off is read again at once. */
const ALONE: [string, (node: RedisNode) => Promise<unknown>, object[]][] = [
  [
    'a script',
    (node) => node.call({ script: 'bootstrap_prepare', nonce: 'b' }, LIMIT),
    [LOST, { outcome: 'accepted' }],
  ],
  ['a range', (node) => node.read(RANGE, LIMIT), [NO_BLOCK, NO_BLOCK]],
  ['the audit trail', (node) => node.readAudit(10, LIMIT), [LOST, { value: [] }]],
];

test.each(ALONE.map(([name, ask, replies]) => ({ name, ask, replies })))(
  'a lane asks for $name alone, and the answer of another comes → it is not believed',
  async ({ ask, replies }) => {
    await store(PAYLOAD);
    let heard: Buffer[] = [];
    let instead: Buffer | undefined;
    const url = await linkThat((answer) => {
      heard.push(answer);
      const passed = instead ?? answer;
      instead = undefined;
      return passed;
    });
    const pool = new LinePool();
    onTestFinished(() => pool.close());
    const a = nodeOf({ url, pool });
    const b = nodeOf({ url, pool, identity: { ...IDENTITY, lane: 'b' } });
    await ask(a);
    heard = [];
    await ask(a);
    instead = Buffer.concat(heard);
    expect([await ask(b), await ask(b)]).toMatchObject(replies);
  },
);

test('a server that refuses the tag of a shared connection → what it says to the call is heard', async () => {
  await store(PAYLOAD);
  const pool = new LinePool();
  const node = nodeOf({ url: server.url, pool });
  const redis = plainClient(server);
  onTestFinished(async () => {
    await redis.acl('SETUSER', 'default', '+ping').finally(() => redis.disconnect());
    pool.close();
  });
  expect(await node.read(RANGE, LIMIT)).toMatchObject(INTACT);
  await redis.acl('SETUSER', 'default', '-ping');
  expect(await node.read(RANGE, LIMIT)).toMatchObject(INTACT);
});
