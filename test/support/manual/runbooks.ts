// Do the runbooks of the manual work? Each page is read from the Markdown, and the lab is brought into the state
// that the page is about. Then its lines are run as they stand. A comment in the page says what to expect (`# exits 1,
// shows r3`). Without a comment, the line must exit 0. The lab stands in for the hosts and their systemd.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { RedisNode } from '../../../src/adapters/redis/node.js';
import { waitUntil } from '../../../src/lab/processes.js';
import { runBatch, type Answer } from '../batch-seq.js';
import { ChainWriter } from '../store/chain-writer.js';
import { shellWords } from './command-lines.js';
import { untilHeartbeatsArrive } from '../states/heartbeats.js';
import { startRedis, type RedisServer } from '../servers/redis-server.js';
import { starve } from '../states/slowness.js';
import { bin, environment, newHome, root } from '../spawn-seq.js';

interface Step {
  line: string;
  exits: number;
  shows: string | null;
}
export interface Page {
  title: string;
  text: string;
  blocks: Step[][];
}

const sectionsOf = (file: string) =>
  readFileSync(join(root, 'docs', file), 'utf8')
    .split(/^## /m)
    .slice(1);

function pageOf(section: string): Page {
  const [title = '', ...rest] = section.split('\n');
  const text = rest.join('\n');
  const blocks = [...text.matchAll(/```sh\n([\s\S]*?)```/g)].map((match) =>
    (match[1] as string)
      .trim()
      .split('\n')
      .map((written): Step => {
        const [line = '', comment = ''] = written.split(/\s+# /);
        return {
          line,
          exits: Number(/exits (\d+)/.exec(comment)?.[1] ?? 0),
          shows: /shows (.+)$/.exec(comment)?.[1] ?? null,
        };
      }),
  );
  return { title, text, blocks };
}

/** The sections that have commands. One that waits for no result itself ends with the check that its file shares. */
function proceduresOf(file: string): Page[] {
  const sections = sectionsOf(file).map(pageOf);
  const check = sections.find(({ title }) => title === 'Check the result');
  return sections
    .filter((page) => page !== check && page.blocks.length > 0)
    .map((page) =>
      check === undefined || page.blocks.flat().some(({ line }) => line.startsWith('seq wait '))
        ? page
        : { ...page, blocks: [...page.blocks, ...check.blocks] },
    );
}

// guide-sessions.ts runs the commands of 'Forgetting a store'.
const allPages = ['RUNBOOKS.md', 'RECOVERY.md', 'MAINTENANCE.md']
  .flatMap(proceduresOf)
  .filter(({ title }) => title !== 'Forgetting a store');
/** It needs a lab of lanes. All other pages share one lab with one lane. */
export const fleetPage = allPages.find(({ title }) => title === 'Add and remove machines')!;
/** They start sequencers of their own (test/integration/docs/disk-runbooks.test.ts). */
export const DISK_RUNBOOKS = [
  'Back up and restore',
  'The loss of everything',
  'The disk fills up',
  'A forked chain',
  'Run a drill',
  'Build a staging copy',
  'A quorum is gone for good',
  'A gap in the chain',
];
export const diskPages = [
  ...allPages.filter(({ title }) => DISK_RUNBOOKS.includes(title)),
  ...['RESTORE.md', 'DISK.md'].flatMap(proceduresOf),
];

const home = newHome();
// A slow test machine must not make nodes appear dead. (This is only for the commands here: sequencers have their own
// settings.)
const env = { SEQ_NODE_TIMEOUT: '700ms' };
const SEQUENCERS = ['seq-a', 'seq-b'];
/** Its store is forgotten, so it must not start again. */
const LOST = 'seq-c';
const UP = [
  'lab up --ttl 1500ms --block-time 200ms --persist everysec',
  'context use lab',
  'wait --for healthy --timeout 1m',
];
export const seq = (...lines: string[]): Promise<Answer[]> =>
  runBatch(
    home,
    lines.map((line) => ({ argv: shellWords(line), env })),
  );
const data = async (line: string) =>
  JSON.parse((await seq(`${line} -o json`))[0]?.stdout ?? '').data as Record<string, never>;
export async function rows(): Promise<
  Map<string, { name: string; state: string; url: string; port: number; pid: number }>
> {
  const { processes } = (await data('lab status')) as unknown as {
    processes: { name: string; state: string; url: string; port: number; pid: number }[];
  };
  return new Map(processes.map((row) => [row.name, row]));
}
export async function done(...lines: string[]): Promise<void> {
  for (const { argv, code, stderr, stdout } of await seq(...lines))
    expect(code, `seq ${argv.join(' ')}\n${stdout}\n${stderr}`).toBe(0);
}
async function onNode<T>(name: string, act: (redis: Redis) => Promise<T>): Promise<T> {
  const redis = new Redis((await rows()).get(name)?.port ?? 0, '127.0.0.1');
  redis.on('error', () => undefined);
  try {
    return await act(redis);
  } finally {
    redis.disconnect();
  }
}
async function portsOf(): Promise<{ nodes: RedisNode[]; cluster: string; close(): Promise<void> }> {
  const [{ cluster }, processes] = await Promise.all([
    data('status -c lab') as unknown as Promise<{ cluster: string }>,
    rows(),
  ]);
  const nodes = [...processes.values()]
    .filter((row) => row.url.startsWith('redis:'))
    .map((row) => new RedisNode({ id: row.name, url: row.url, identity: { cluster, lane: '' } }));
  return {
    nodes,
    cluster,
    close: async () => {
      await Promise.all(nodes.map((node) => node.close()));
    },
  };
}
let endStarvation: (() => void) | undefined;
let newServer: RedisServer | undefined;
let spareServer: RedisServer | undefined;
/** A placeholder or an example path in a page, and its value in the lab. */
const addresses = new Map<string, string>([
  ['OTHER-ID', 'seq-b --without-store seq-z'],
  ['BYTES', '1gb'],
  ['/var/lib/seq-prod/store', join(environment(home)['XDG_STATE_HOME']!, 'seq/lab/seq-a/data')],
]);
const located = (line: string) => [...addresses].reduce((text, [name, url]) => text.replaceAll(name, url), line);
const STOP = SEQUENCERS.map((name) => `lab kill ${name} --signal SIGTERM`);

/** Leaves the state after a leader that died when its block had reached one node. */
async function halfWritten({ rival = false } = {}): Promise<void> {
  await done(...STOP);
  const { nodes, cluster, close } = await portsOf();
  try {
    const view = await nodes[0]?.call({ script: 'inspect' }, 3000);
    if (view?.outcome !== 'accepted' || view.value.head === 0) throw new Error(JSON.stringify(view));
    const writer = new ChainWriter(nodes, cluster, '', 'seq-z', 500);
    Object.assign(writer.chain, { height: view.value.head, hash: view.value.headHash });
    writer.epoch = view.value.epoch;
    writer.config = view.value.config;
    await writer.lead();
    // The leader dies at once, so nobody may wait for it as for a sequencer that is behind.
    await writer.leave();
    const { height, hash } = writer.chain;
    const block = (text: string) =>
      writer.chain.block([{ data: Buffer.from(text) }], { epoch: writer.epoch, timestamp: Date.now() });
    await writer.put(block('half way'), nodes.slice(0, 1));
    if (!rival) return;
    Object.assign(writer.chain, { height, hash });
    await writer.put(block('another one'), nodes.slice(1, 2));
  } finally {
    await close();
  }
}

/** Changes the bytes of one entry of one node. */
const EDIT = `local entries = redis.call('XRANGE', KEYS[1], '-', '+')
redis.call('DEL', KEYS[1])
for at, entry in ipairs(entries) do
  local fields = entry[2]
  for i = 1, #fields, 2 do if at == #entries - 4 and fields[i] == 'data' then fields[i + 1] = fields[i + 1] .. '!' end end
  redis.call('XADD', KEYS[1], entry[1], unpack(fields))
end`;

/**
 * Announces a sequencer whose clock is 25 h behind. Without `clockOffMs`, its clock is right. No clock of this machine
 * is changed.
 */
async function clockOf(extra: Record<string, string>, ttlMs: number): Promise<void> {
  const { nodes, close } = await portsOf();
  try {
    const presence = {
      id: 'seq-c',
      role: 'follower',
      height: 1,
      version: '1',
      url: '',
      pid: 1,
      configDigest: '',
      extra,
    };
    for (const node of nodes) {
      const reply = await node.call({ script: 'announce', presence: presence as never, ttlMs }, 3000);
      if (reply.outcome !== 'accepted') throw new Error(JSON.stringify(reply));
    }
  } finally {
    await close();
  }
}

async function ledBySeqA(): Promise<void> {
  const { leader } = (await data('status -c lab')) as unknown as { leader: { id: string } | null };
  if (leader?.id !== 'seq-a')
    await done('stepdown -c lab --to seq-a --yes --timeout 30s', 'wait -c lab --for healthy --timeout 1m');
}

/** Brings a healthy lab into the state that the page is about. */
export const STATES: Record<string, () => Promise<unknown>> = {
  'No leader': () => done(...SEQUENCERS.map((name) => `lab kill ${name}`)).then(() => noLeader()),
  'No quorum': () => done('lab pause r2', 'lab pause r3'),
  'A power cut': () =>
    done(
      ...[...SEQUENCERS, 'r1', 'r2', 'r3'].map((name) => `lab kill ${name}`),
      ...['r1', 'r2', 'r3', 'seq-a'].map((name) => `lab start ${name}`),
    ).then(() =>
      waitUntil({ what: 'seq-b to be missed', timeoutMs: 120_000, everyMs: 200 }, async () =>
        /waits for store \w+ of seq-b/.test(String((await data('status'))['reason'])) ? true : undefined,
      ),
    ),
  // No write is under way when the power fails. PERSISTENCE.md says what would be lost otherwise.
  'A quorum lost its data': () =>
    done(
      'cluster set --auto-recover off --yes',
      ...SEQUENCERS.map((name) => `lab pause ${name}`),
      'lab kill r2',
      'lab kill r3',
      'lab start r2',
      'lab start r3',
      ...SEQUENCERS.map((name) => `lab unpause ${name}`),
    ).then(async () => untilHeartbeatsArrive([(await rows()).get('r1')!.url], SEQUENCERS)),
  'A divergent node': () => onNode('r3', (redis) => redis.eval(EDIT, 1, 'seq:block:stream')),
  'A pending block': () => halfWritten().then(() => noLeader()),
  // No leader makes two blocks at one height under one epoch: somebody wrote this one by hand.
  'A conflict': async () => {
    await halfWritten({ rival: true });
    await noLeader();
    // While the last heartbeat of a sequencer is fresh, a repair asks its address, and waits for a response.
    await waitUntil({ what: 'the heartbeats to end', timeoutMs: 120_000, everyMs: 200 }, async () => {
      const { sequencers } = (await data('status -c lab')) as unknown as { sequencers: { alive: boolean }[] };
      return sequencers.some(({ alive }) => alive) ? undefined : true;
    });
  },
  Flapping: () =>
    done(
      'stepdown -c lab --yes --timeout 30s',
      'wait -c lab --for healthy --timeout 1m',
      'stepdown -c lab --yes --timeout 30s',
      'wait -c lab --for healthy --timeout 1m',
    ),
  'A slow or hanging node': () => done('lab pause r3'),
  'A wrong epoch': async () => {
    await done(...STOP);
    await noLeader();
    await onNode('r3', (redis) => redis.incrby('seq:epoch:token', 5));
  },
  'No standby': async () => {
    await ledBySeqA();
    await done('lab kill seq-b');
    await untilFinding('NO_STANDBY');
  },
  'Submissions are slow': async () => {
    await ledBySeqA();
    const end = starve((await rows()).get('seq-a')!.pid);
    endStarvation = end;
    onTestFinished(end);
    await untilStarved(true);
  },
  'Planned maintenance of a sequencer': ledBySeqA,
  'A rolling restart of Redis': () => Promise.resolve(),
  'A node was wiped, or restored from an old dump': () => done('lab wipe r3'),
  'A node is out of memory': async () => {
    await onNode('r3', (redis) => redis.config('SET', 'maxmemory', '1mb'));
    // Otherwise the leader could first report it after the page has verified its cure.
    await untilFinding('RETENTION_NARROWED');
  },
  'A clock was wrong': () => clockOf({ clockOffMs: '-90000000' }, 120_000),
  'A host is gone for good': async () => {
    const untilStore = (state: string) =>
      waitUntil({ what: `the store of ${LOST} to be ${state}`, timeoutMs: 120_000, everyMs: 500 }, async () => {
        const { stores } = (await data('store forget --dry-run')) as unknown as { stores: Record<string, string>[] };
        return stores.find((one) => one['sequencer'] === LOST && one['state'] === state);
      });
    // An earlier page turns it off, and without it there is no roster.
    await done('cluster set --auto-recover on --yes', 'lab up --sequencers 3');
    await untilStore('running');
    await done(`lab kill ${LOST}`);
    await untilStore('absent');
  },
  'Freezing a lane': () => Promise.resolve(),
  'Grow and shrink a cluster': async () => {
    spareServer = await startRedis();
    for (const name of ['r1', 'r2', 'r3'])
      addresses.set(`redis://${name.toUpperCase()}:PORT`, (await rows()).get(name)?.url ?? '');
    addresses.set('redis://R4:PORT', spareServer.url);
  },
  // The last page: the supervisor of the lab's sequencers knows only the old address.
  'Moving a node': async () => {
    newServer = await startRedis();
    for (const name of ['r1', 'r2'])
      addresses.set(`redis://${name.toUpperCase()}:PORT`, (await rows()).get(name)?.url ?? '');
    addresses.set('redis://NEW:PORT', newServer.url);
  },
};

/** The pages that share one lab, in the order of STATES. */
export const pages = allPages
  .filter((page) => page !== fleetPage && !diskPages.includes(page))
  .sort((a, b) => Object.keys(STATES).indexOf(a.title) - Object.keys(STATES).indexOf(b.title));

/** What must have happened before a block can be run. A person would see it happen. */
const BEFORE: Record<string, () => Promise<unknown>> = {
  'Submissions are slow: seq stepdown --to seq-b --yes -c prod': async () => {
    endStarvation?.();
    await untilStarved(false);
    await ledBySeqA();
  },
  'A clock was wrong: seq wait --for healthy --timeout 1m -c prod': () => clockOf({}, 1000),
  'A quorum lost its data: ssh seq-a systemctl start seq-prod': () =>
    waitUntil({ what: 'the old generation to end', timeoutMs: 120_000, everyMs: 200 }, async () => {
      const processes = await rows();
      return SEQUENCERS.every((name) => processes.get(name)?.state === 'dead') ? true : undefined;
    }),
};

const untilFinding = (code: string) =>
  waitUntil({ what: code, timeoutMs: 120_000, everyMs: 200 }, async () =>
    JSON.stringify((await data('status'))['findings']).includes(code) ? true : undefined,
  );

const untilStarved = (isStarved: boolean) =>
  waitUntil({ what: 'CPU_STARVED to change', timeoutMs: 120_000, everyMs: 1000 }, async () =>
    ((await data('status'))['reasonCode'] === 'CPU_STARVED') === isStarved ? true : undefined,
  );

/** Waits until the locks of the dead leader have expired. */
const noLeader = () =>
  waitUntil({ what: 'nobody to lead', timeoutMs: 120_000, everyMs: 100 }, async () =>
    (await data('status -c lab'))['leader'] === null ? true : undefined,
  );

/** The state in which every page finds the lab, and in which it leaves the lab. */
export async function healthy(): Promise<void> {
  const all = [...(await rows()).values()].filter(({ name }) => name !== LOST);
  const fix = all.flatMap(({ name, state }) =>
    state === 'paused' ? [`lab unpause ${name}`] : state === 'dead' ? [`lab start ${name}`] : [],
  );
  await seq(...fix);
  const [, waited] = await seq('resume -c lab', 'wait -c lab --for healthy --timeout 1m');
  if (waited?.code === 0) return;
  await seq('lab down');
  await done(...UP);
}

/** What each use of systemctl does to the process NAME of the lab. */
const SYSTEMCTL: Record<string, string[]> = {
  start: ['start NAME'],
  restart: ['kill NAME --signal SIGTERM', 'start NAME'],
  'kill --signal SIGKILL': ['kill NAME'],
  'kill --signal SIGCONT': ['unpause NAME'],
  'enable --now': ['up --sequencers 3'],
  'disable --now': ['kill NAME --signal SIGTERM'],
  disable: [],
};

function restartScript(): string {
  const path = join(home, 'restart');
  const lines = SYSTEMCTL['restart']!.map(
    (words) => `"${process.execPath}" "${bin}" lab ${words.replace('NAME', '"$1"')}`,
  );
  writeFileSync(path, ['#!/bin/sh -e', ...lines, ''].join('\n'), { mode: 0o755 });
  return path;
}

function inLab(step: Step): Step[] {
  expect(step.line, 'a runbook must work in production').not.toMatch(/\blab\b/);
  const [, rollout] = /^(seq rollout .*) -- ssh '\{host\}' systemctl restart \S+$/.exec(step.line) ?? [];
  if (rollout !== undefined) return [{ ...step, line: `${rollout} -- ${restartScript()} '{id}'` }];
  const [, name, action = '', unit] = /^ssh (\S+) systemctl (.+) (\S+)$/.exec(step.line) ?? [];
  if (name === undefined) return [step];
  expect(unit, step.line).toBe(name.startsWith('seq-') ? 'seq-prod' : 'redis-server');
  expect(Object.keys(SYSTEMCTL), step.line).toContain(action);
  return SYSTEMCTL[action]!.map((words) => ({ ...step, line: `seq lab ${words.replace('NAME', name)}` }));
}

async function run(steps: readonly Step[]): Promise<void> {
  const judge = (step: Step, code: number, said: string) => {
    expect(code, `${step.line}\n${said}`).toBe(step.exits);
    if (step.shows !== null) expect(said, step.line).toContain(step.shows);
  };
  const redisCli = /^redis-cli -u redis:\/\/HOST:PORT (.+)$/;
  for (let at = 0; at < steps.length;) {
    const native = redisCli.exec(steps[at]?.line ?? '');
    if (native) {
      const [command = '', ...args] = located(native[1] as string).split(' ');
      judge(steps[at] as Step, 0, String(await onNode('r3', (redis) => redis.call(command, ...args))));
      at += 1;
      continue;
    }
    const end = steps.findIndex((step, index) => index > at && redisCli.test(step.line));
    const part = steps.slice(at, end < 0 ? undefined : end);
    const answers = await seq(...part.map(({ line }) => located(line).replace(/^seq /, '')));
    part.forEach((step, index) =>
      judge(step, answers[index]?.code ?? -1, `${answers[index]?.stdout}\n${answers[index]?.stderr}`),
    );
    at += part.length;
  }
}

/** Follows one page from its first line to its last. */
export async function follow({ title, blocks }: Page): Promise<void> {
  const nodes = [...(await rows()).values()].filter(({ url }) => url.startsWith('redis:'));
  const line = `seq context set prod ${nodes.map(({ name, url }) => `--node ${name}=${url}`).join(' ')}`;
  // Blocks that wait for nothing run together, because each start of the program takes time.
  let pending: Step[] = [{ line, exits: 0, shows: null }];
  for (const block of blocks) {
    const before = BEFORE[`${title}: ${block[0]?.line}`];
    if (before) {
      await run(pending);
      pending = [];
      await before();
    }
    pending.push(...block.flatMap(inLab));
  }
  await run(pending);
}

export async function labUp(): Promise<void> {
  await done(...UP);
}

export async function labDown(): Promise<void> {
  await seq('lab down');
  await newServer?.stop();
  await spareServer?.stop();
}
