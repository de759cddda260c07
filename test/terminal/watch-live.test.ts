// @module-tag slow
// The watch, live on real servers, through every state an operator has to tell apart. Each row changes the servers
// under the running screen and holds what it then says against `seq status -o json` of the same moment: verdict,
// reason, margin, `next:`.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Redis } from 'ioredis';
import type { CommittedBlock } from '../../src/core/ports/ports.js';
import { RedisNode } from '../../src/adapters/redis/node.js';
import { ChainWriter } from '../support/store/chain-writer.js';
import { startRedis, type RedisServer } from '../support/servers/redis-server.js';
import { bin, environment, newHome, runSeq } from '../support/spawn-seq.js';
import { Terminal } from '../support/terminal/tmux.js';

const CLUSTER = 'c0ffee00c0ffee00.1';
const home = newHome();
let servers: RedisServer[] = [];
let nodes: RedisNode[] = [];
let writer: ChainWriter;
let terminal: Terminal;

const nodeOf = (at: number, cluster = CLUSTER) =>
  new RedisNode({ id: `r${at + 1}`, url: servers[at]!.url, identity: { cluster, lane: '' } });
const flags = () => servers.flatMap((server, at) => ['--node', `r${at + 1}=${server.url}`]);

beforeAll(async () => {
  servers = await Promise.all([startRedis(), startRedis(), startRedis()]);
  nodes = [0, 1, 2].map((at) => nodeOf(at));
  await anew();
  terminal = new Terminal(140, 40, environment(home, { LANG: 'C.UTF-8', XDG_CONFIG_HOME: `${home}/config` }), home);
  await terminal.until('a prompt', (screen) => screen.some((row) => row.startsWith('$')));
  const context = await runSeq(home, ['context', 'set', 'live', ...flags(), '--use']);
  expect(context.stderr + context.stdout, 'context set').toContain('live');
  terminal.type(`${process.execPath} ${bin} watch --interval 250ms --node-timeout 500ms`);
});
afterAll(async () => {
  terminal?.close();
  await Promise.all(nodes.map((node) => node.close()));
  await Promise.all(
    servers.map((server) => {
      server.unpause();
      return server.stop();
    }),
  );
});

async function announce(node: RedisNode): Promise<void> {
  for (const [id, role] of [
    ['seq-a', 'leader'],
    ['seq-b', 'follower'],
  ] as const) {
    const lasting = { ttlMs: '60000', blockTimeMs: '60000', recordTtlMs: '600000' };
    const extra = { seenAtMs: String(Date.now()), ready: 'yes', ...lasting };
    await node.call(
      {
        script: 'announce',
        ttlMs: 600_000,
        presence: {
          id,
          role,
          height: 3,
          version: '1.0.0',
          url: `http://127.0.0.1:${role === 'leader' ? 1 : 2}`,
          pid: 1,
          configDigest: 'd',
          extra,
        },
      },
      5000,
    );
  }
}

const only = (...ids: string[]) => nodes.filter((node) => ids.includes(node.id));
const early: CommittedBlock[] = [];

/** A block that only r3 gets. The chain continues as if it did not exist. */
async function astray(): Promise<void> {
  const { height, hash } = writer.chain;
  await writer.write(new Uint8Array([height % 256, 1]), only('r3'));
  writer.blocks.pop();
  Object.assign(writer.chain, { height, hash });
}

/** Restores the three nodes to their state at the beginning. */
async function anew(): Promise<void> {
  for (const { port } of servers) {
    const redis = new Redis(port, '127.0.0.1');
    await redis.flushall().finally(() => redis.disconnect());
  }
  // A lease of more than a minute counts as a stuck lock.
  writer = new ChainWriter(nodes, CLUSTER, undefined, undefined, 60_000);
  await writer.bootstrap();
  await writer.lead();
  for (let height = 1; height <= 3; height += 1) await writer.write();
  await announce(nodes[0]!);
}

async function foreign(): Promise<void> {
  const other = nodeOf(2, 'c0ffee00beefbeef.1');
  await new ChainWriter([other], 'c0ffee00beefbeef.1').bootstrap();
  await other.close();
}

async function release(): Promise<void> {
  for (const node of nodes) await node.call({ script: 'release_lock', owner: writer.owner }, 5000);
}

async function newTerm(on: RedisNode[]): Promise<void> {
  await release();
  writer.owner = writer.owner.replace(/\d+$/, (digits) => String(Number(digits) + 1).padStart(digits.length, '0'));
  await writer.lead(on);
}

interface Row {
  state: string;
  change(): Promise<void>;
  code: string;
  shows: RegExp[];
}

const rows: Row[] = [
  {
    state: 'all is well',
    change: async () => undefined,
    code: 'OK',
    shows: [/1 can fail/, /r3 +OK/, /next: nothing to do/],
  },
  {
    state: 'r3 is 500 blocks behind',
    code: 'NODE_LAGGING',
    shows: [/r3 is 500 blocks behind/, /0 can fail/, /r3 +WARN/, /next: seq wait --for healthy/],
    change: async () => {
      for (let more = 0; more < 500; more += 1) early.push(await writer.write([], only('r1', 'r2')));
    },
  },
  {
    state: 'r3 has caught up',
    change: async () => {
      for (const block of early) await writer.put(block, only('r3'));
    },
    code: 'OK',
    shows: [/NODE_LAGGING ended/, /1 can fail/],
  },
  {
    state: 'a block on r3 alone',
    change: astray,
    code: 'PENDING_BLOCK',
    shows: [/block 504 is uncommitted; it is only on r3/, /pending 1/, /next: seq stream inspect --from 504 --to 504/],
  },
  {
    state: 'another block committed there by the next leader',
    code: 'NODE_ORPHAN',
    shows: [/r3 diverged at height 504/, /diverged 1/, /epoch 2/, /504 .*A +A +B/, /next: seq wait --for healthy/],
    change: async () => {
      await newTerm(only('r1', 'r2'));
      await writer.write([], only('r1', 'r2'));
    },
  },
  {
    state: 'two blocks in one epoch',
    change: async () => {
      await anew();
      await astray();
      await writer.write([], only('r1', 'r2'));
    },
    code: 'CONFLICT',
    shows: [/CRIT/, /the nodes conflict at height 4/, /conflict 1/, /4 .*A +A +B +conflict/],
  },
  {
    state: 'the leader is gone',
    change: async () => {
      await anew();
      await release();
    },
    code: 'NO_LEADER',
    shows: [
      /CRIT {3}there is no leader/,
      /no leader; seq-a and seq-b are ready/,
      /leader none/,
      /next: seq status --watch/,
    ],
  },
  { state: 'a leader again', change: () => newTerm(nodes), code: 'OK', shows: [/seq-a leads in epoch 2/] },
  {
    state: 'r3 is paused',
    change: async () => servers[2]!.pause(),
    code: 'NODE_DOWN',
    shows: [/r3 is unreachable \(no response/, /r3 +DOWN +seq-a\?/, /0 can fail/, /resume the Redis server of r3/],
  },
  {
    state: 'r2 as well',
    change: async () => servers[1]!.pause(),
    code: 'NO_QUORUM',
    shows: [
      /CRIT {3}there is no quorum \(1 of 3 nodes can vote, 2 needed\)/,
      /1\/3 can vote, no quorum/,
      /committed >=3/,
      /pending \?/,
    ],
  },
  {
    state: 'both are back',
    change: async () => {
      servers[1]!.unpause();
      servers[2]!.unpause();
    },
    code: 'OK',
    shows: [/NODE_DOWN ended .*r3/, /1 can fail/],
  },
  {
    state: 'r3 is wiped',
    change: () => servers[2]!.restart({ wipe: true }),
    code: 'NODE_NOT_ADMITTED',
    shows: [/r3 +EMPTY/, /0 can fail/, /next: seq node admit --on r3/],
  },
  {
    state: 'r3 is a node of another cluster',
    change: foreign,
    code: 'NODE_FOREIGN',
    shows: [/r3 +FOREIGN/, /c0ffee00beefbeef/, /next: seq config show/],
  },
  {
    state: 'everything is down',
    change: async () => {
      for (const server of servers) await server.kill();
    },
    code: 'NO_QUORUM',
    shows: [/CRIT {3}this command cannot reach/, /0\/3 can vote, no quorum/, /r1 +DOWN/],
  },
];

test('watch: each state of a live cluster → verdict, reason, margin and next of `seq status`', async () => {
  for (const { state, change, code, shows } of rows) {
    await change();
    await terminal.until(state, (screen) => shows.every((pattern) => pattern.test(screen.join('\n'))));
    await agrees(state, code);
    if (code === 'NODE_ORPHAN') {
      terminal.keys('d');
      await terminal.until('both payloads', (screen) =>
        /has 2 versions\. A is committed.*B +not committed/s.test(screen.join('\n')),
      );
      terminal.keys('0');
    }
  }
}, 300_000);

/** What both say, at the same moment. */
async function agrees(state: string, code: string): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    const { data, error } = JSON.parse(
      (await runSeq(home, ['status', '--node-timeout', '500ms', '-o', 'json'])).stdout,
    );
    // No node answered, so there is nothing to report. `status` says so as an error.
    if (data === null && error.exit === 69 && code === 'NO_QUORUM') return;
    const screen = terminal.screen();
    const text = screen.join(' ').replace(/\s+/g, ' ');
    // No command starts or resumes a server, so that step is advice.
    const start = (data.advice as string[] | undefined)?.find((one) => /^(start|resume) the Redis/.test(one));
    const said = [
      `${data.verdict} `,
      data.margin < 0 ? 'no quorum' : `${data.margin} can fail`,
      start ? `advice: ${start}`.slice(0, 60) : `next: ${data.next[0] ?? 'nothing to do'}`.slice(0, 120),
    ];
    const missing = said.filter((one) => !text.includes(one));
    if (missing.length === 0 && data.reasonCode === code) return;
    if (tries >= 5)
      throw new Error(
        `${state}: status says ${data.reasonCode} ${data.reason}; not on the screen: ` +
          `${missing.join(' | ')}\n${screen.join('\n')}`,
      );
  }
}
