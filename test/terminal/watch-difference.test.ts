// @module-tag slow
// A divergence from beginning to end inside `seq watch`, at 80x24 and on real servers.
import { Redis } from 'ioredis';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { RedisNode } from '../../src/adapters/redis/node.js';
import { startRedis, type RedisServer } from '../support/servers/redis-server.js';
import { bin, environment, newHome, runSeq } from '../support/spawn-seq.js';
import { ChainWriter } from '../support/store/chain-writer.js';
import { Terminal } from '../support/terminal/tmux.js';

const CLUSTER = 'c0ffee00c0ffee00.1';
let servers: RedisServer[];
let nodes: RedisNode[];
let writer: ChainWriter;
let terminal: Terminal;

beforeEach(async () => {
  servers = await Promise.all([startRedis(), startRedis(), startRedis()]);
  nodes = servers.map(
    ({ url }, i) => new RedisNode({ id: `r${i + 1}`, url, identity: { cluster: CLUSTER, lane: '' } }),
  );
  writer = new ChainWriter(nodes, CLUSTER);
  await writer.bootstrapConfigured();
  await writer.lead();
  await writer.write(payments({ first: 1 }));
});
afterEach(async () => {
  terminal?.close();
  await Promise.all(nodes.map((node) => node.close()));
  await Promise.all(servers.map((server) => server.stop()));
});

const payments = (amounts: Record<string, number>) =>
  Object.entries(amounts).map(([key, paid]) => ({ key, data: Buffer.from(JSON.stringify({ paid, to: '\u001b[2J' })) }));

async function stop(leader: ChainWriter): Promise<void> {
  await Promise.all(nodes.map((node) => node.call({ script: 'release_lock', owner: leader.owner }, 10_000)));
  await leader.leave();
}

/** A writer that continues after block 1. */
function rival(id: string): ChainWriter {
  const next = new ChainWriter(nodes, CLUSTER, '', id);
  Object.assign(next.chain, { height: 1, hash: writer.blocks[0]!.hash });
  next.blocks.push(writer.blocks[0]!);
  next.epoch = 1;
  return next;
}

async function watch(): Promise<void> {
  const home = newHome();
  const flags = servers.flatMap(({ url }, i) => ['--node', `r${i + 1}=${url}`]);
  for (const name of ['one', 'two']) expect((await runSeq(home, ['context', 'set', name, ...flags])).code).toBe(0);
  terminal = new Terminal(80, 24, environment(home, { LANG: 'C.UTF-8' }), home);
  await press([], /^\$/);
  terminal.type(`${process.execPath} ${bin} watch -c one --node-timeout 2s --allow-actions; echo "exit $?"`);
  await press([], /d diff blocks/);
}

async function press(keys: string[], expected: RegExp): Promise<RegExpExecArray> {
  if (keys.length > 0) terminal.keys(...keys);
  const flat = (rows: string[]): string => rows.join(' ').replace(/[│\s]+/g, ' ');
  return terminal.until(String(expected), (rows) => expected.exec(flat(rows)) ?? false);
}

async function confirmRepair(key: string): Promise<void> {
  const [, answer] = await press([key], /type (\w+) to confirm/);
  await press([answer!, 'Enter'], /exited with 0\. Press Enter to return/);
}

test('an orphan: what differs, the fate of each item, the repair, and the prompt', async () => {
  await writer.write(payments({ changed: 134, again: 2, lost: 3 }), [nodes[0]!]);
  await stop(writer);
  const next = rival('seq-b');
  await next.lead(nodes.slice(1));
  await next.write(payments({ changed: 130 }), nodes.slice(1));
  await next.write(payments({ again: 2 }), nodes.slice(1));
  await stop(next);
  await watch();
  await press(['d'], /Block 2 has 2 versions\. A is committed/);
  await press([], /\$\.paid - 130 \+ 134/);
  await press(['G'], /again.*committed at height 3, index 0.*lost.*not in the chain up to height 3/);
  await confirmRepair('R');
  await press(['Enter'], /B not committed.*on r1 \(superseded\)/);
  await press([':again', 'Enter'], /HEIGHT 3.*again is committed as item 0 of block 3/);
  await press([':lost', 'Enter'], /the key lost is not in the committed chain up to height 3/);
  await press([':1', 'Enter'], /Block 1 has 1 version.*first/);
  await press([':two', 'Enter'], /\[two\].*NODES/);
  await press(['q'], /exit 0/);
  expect(terminal.screen().filter((row) => row.startsWith('leader: '))).toHaveLength(1);
});

test('a conflict: the letter of a version keeps it', async () => {
  const chosen = await writer.write(payments({ pay: 134 }), [nodes[0]!]);
  const other = rival('seq-a').chain.block(payments({ pay: 130 }), { epoch: 1 });
  await writer.put(other, [nodes[1]!]);
  await stop(writer);
  // The choice would be refused while the store of a known sequencer cannot be read.
  for (const { url } of servers) {
    const redis = new Redis(url);
    await redis.del('seq:sequencers').finally(() => redis.disconnect());
  }
  await watch();
  const [, letter] = await press(
    ['d'],
    new RegExp(`([AB]) undecided, hash ${chosen.hash.slice(0, 8)}.*A keep A B keep B`),
  );
  await confirmRepair(letter!);
  await press(
    ['Enter'],
    new RegExp(`A committed, hash ${chosen.hash.slice(0, 8)}.*superseded.*B may have been acknowledged`),
  );
});
