// @module-tag slow
// `seq lab scenario` on a real lab. SEQ_SCENARIO_ROUNDS=20 repeats every scenario and prints its slowest staging.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { shellWords } from '../../support/manual/command-lines.js';
import { schemaProblems } from '../../support/schemas.js';
import { newHome, runSeq, type RunOptions } from '../../support/spawn-seq.js';
import { expectSameFindingsInWatch } from '../../support/terminal/watch-findings.js';
import { onTerminal } from '../../support/terminal/transcript.js';

const ROUNDS = Number(process.env['SEQ_SCENARIO_ROUNDS'] ?? 1);
const TIMING = ROUNDS > 1 ? [] : ['--ttl', '2s', '--block-time', '200ms'];
const LAB = ['-c', 'lab'];

function labIn(home: string) {
  const seq = (args: string[], options: RunOptions = {}) =>
    runSeq(home, args, { ...options, env: { SEQ_NODE_TIMEOUT: '1s', ...options.env } });
  const json = async (args: string[], options?: RunOptions) => {
    const document = JSON.parse((await seq([...args, '--json'], options)).stdout);
    expect(schemaProblems(document)).toEqual([]);
    return document;
  };
  const data = async (args: string[], options?: RunOptions) => {
    const document = await json(args, options);
    expect(document.error).toBeNull();
    return document.data;
  };
  return { seq, json, data, status: async () => (await json(['status', ...LAB])).data };
}

const column = (status: any, key: string) => status.nodes.map((node: any) => node[key]);
const aboveFirst = (status: any, key: string) => column(status, key).map((n: string) => +n - status.nodes[0][key]);

const STAGED: Record<string, (status: any) => void> = {
  diverged: (status) => {
    expect(column(status, 'diverged').map(Boolean)).toEqual([true, false, false]);
    expect(aboveFirst(status, 'head')).toEqual([0, 2, 2]);
  },
  lagging: (status) => expect(column(status, 'lag')).toEqual([0, 0, 5]),
  'partial-write': (status) => expect(status.pending.height).toBe(String(+status.committed.height + 1)),
  'data-loss': (status) => expect(column(status, 'state')).toEqual(['OK', 'OK', 'EMPTY']),
  'epoch-drift': (status) => expect(aboveFirst(status, 'epoch')).toEqual([0, 0, 3]),
  zombie: (status) => expect(status.reasonCode).toBe('NO_STANDBY'),
  'quorum-loss': (status) => expect(column(status, 'state')).toEqual(['OK', 'DOWN', 'DOWN']),
};

describe('in the default lab', { timeout: ROUNDS * 300_000 }, () => {
  const home = newHome();
  const { seq, json, data, status } = labIn(home);

  beforeAll(async () => {
    await data(['lab', 'up', ...TIMING]);
    writeFileSync(join(home, 'items'), 'one\ntwo\n');
    await data(['submit', 'items', ...LAB]);
  });
  afterAll(() => seq(['lab', 'down']));

  /** Runs a printed step. Where a terminal would ask for confirmation, it confirms the plan that was shown. */
  async function follow(line: string): Promise<void> {
    const words = shellWords(line).slice(1);
    const { error } = await json(words);
    if (error?.code === 'CONFIRMATION_NEEDED')
      await data(
        shellWords(error.next[0])
          .slice(1)
          .filter((w) => w !== '--json'),
      );
    else expect({ line, error }).toEqual({ line, error: null });
  }

  async function expectHealthy(): Promise<void> {
    await expect.poll(async () => (await status()).verdict, { timeout: 60_000, interval: 200 }).toBe('OK');
  }

  it.each(Object.keys(STAGED))('%s is staged, and its printed steps end it', async (name) => {
    let slowestMs = 0;
    for (let round = 0; round < ROUNDS; round++) {
      const staged = await json(['lab', 'scenario', name]);
      expect(staged.error).toBeNull();
      slowestMs = Math.max(slowestMs, staged.meta.durationMs);
      STAGED[name]!(await status());
      await expectSameFindingsInWatch(home);
      expect((await seq(['status', '-q', ...LAB])).stderr).toMatch(/^warning: the verdict is (WARN|CRIT): /m);
      for (const line of staged.data.next) await follow(line);
      await expectHealthy();
    }
    if (ROUNDS > 1) console.log(`${name}: ${ROUNDS} of ${ROUNDS} staged, the slowest in ${slowestMs} ms`);
  });

  it.each(Object.keys(STAGED))('%s: status names the cause on 80×24, and its steps alone end it', async (name) => {
    for (let round = 0; round < ROUNDS; round++) {
      const { affected } = await data(['lab', 'scenario', name]);
      // The typed line and the next prompt need a row each. The past incidents of this lab give way to the tables.
      const screen = await onTerminal(home, 'stty rows 23; seq status -c lab');
      expect(screen.join('\n')).not.toContain('-o wide shows all');
      expect(screen).toContainEqual(expect.stringMatching(/^NODE /));
      expect(screen.length, screen.join('\n')).toBeLessThanOrEqual(22);
      const { findings, next } = await status();
      const named = findings.flatMap(({ reason, nodes }: any) => [reason, ...(nodes ?? [])]).join(' ');
      for (const id of affected) expect(named).toContain(id);
      expect(next.length).toBeLessThanOrEqual(4);
      for (const line of next) await follow(line);
      await expectHealthy();
    }
  });

  it('history keeps the scripted term through a repair and a new leader', async () => {
    const staged = await data(['lab', 'scenario', 'diverged']);
    const [term] = (await json(['history', ...LAB])).data.terms;
    expect(term).toMatchObject({ leader: 'scenario', blocks: 3, recorded: true });
    for (const line of staged.next) await follow(line);
    await expectHealthy();
    // A term without a recorded end lasts until its successor begins.
    const endedAt = expect.toSatisfy((at: number) => at > term.lastAt);
    await expect
      .poll(async () => (await data(['history', ...LAB])).terms.slice(0, 2), { timeout: 20_000 })
      .toMatchObject([{ current: true }, { ...term, endedAt, ended: 'crashed or lost contact', endCause: 'lost' }]);
  });

  it('each scenario is staged on top of the previous one, and the items survive', async () => {
    const names = Object.keys(STAGED);
    for (let round = 0; round < ROUNDS; round++)
      // The number of scenarios is prime, so each stride visits all of them, with another predecessor.
      for (const at of names.keys()) {
        const name = names[(at * ((round % (names.length - 1)) + 1)) % names.length]!;
        await data(['lab', 'scenario', name]);
        STAGED[name]!(await status());
      }
    await data(['lab', 'scenario', 'reset']);
    await expectHealthy();
    expect((await seq(['stream', 'tail', '--items', '--from', '1', '-q', ...LAB])).stdout).toMatch(
      /^\d+\t0\tone\n\d+\t\d\ttwo\n$/,
    );
  });

  it('reset lifts a hold, and recovers from the loss of a quorum of nodes', async () => {
    await data(['hold', '--for', '10m', '--reason', 'test', ...LAB]);
    await data(['lab', 'scenario', 'reset']);
    expect((await status()).hold).toBeNull();
    for (const node of ['r1', 'r2']) await data(['lab', 'kill', node]);
    await data(['lab', 'scenario', 'reset']);
    await expectHealthy();
  });

  it('another cluster in the flags or the environment stays untouched', async () => {
    const other = labIn(newHome());
    try {
      const { processes } = await other.data(['lab', 'up', '--nodes', '1', '--sequencers', '1']);
      const { url } = processes[0];
      await other.data(['lab', 'kill', 'seq-a', '--signal', 'SIGTERM']);
      const stored = async () =>
        (await other.status()).nodes.map(({ runId, epoch, head }: any) => [runId, epoch, head]);
      const before = await stored();
      await data(['lab', 'scenario', 'lagging', '--node', url], { env: { SEQ_NODE: url, SEQ_LANE: 'other' } });
      STAGED['lagging']!(await status());
      expect(await stored()).toEqual(before);
    } finally {
      await other.seq(['lab', 'down']);
    }
  });
});

it('backlog changes status, check all and the metrics, but not wait, a single check or /readyz', async () => {
  const home = newHome();
  const { seq, json, data, status } = labIn(home);
  const codes = async () => (await status()).findings.map(({ code }: any) => code);
  try {
    // The long block time and lease keep the queue in place on a busy machine.
    const { processes } = await data(['lab', 'up', '--block-time', '2s', '--ttl', '10s']);
    const { affected } = await data(['lab', 'scenario', 'backlog']);
    const { url } = processes.find(({ name }: any) => name === affected[0]);
    const metrics = await (await fetch(`${url}/metrics`)).text();
    expect(metrics).toMatch(/^seq_load_sustained_lanes\{.*symptom="queue".*\} 1$/m);
    expect((await fetch(`${url}/readyz`)).status).toBe(200);
    expect((await seq(['wait', '--for', 'healthy', ...LAB])).code).toBe(0);
    expect(JSON.stringify(await json(['check', 'lag', ...LAB]))).not.toContain('BACKLOG');
    expect(JSON.stringify(await json(['check', 'all', ...LAB]))).toContain('BACKLOG');
    const screen = await onTerminal(home, 'seq status -c lab');
    expect(screen.length, screen.join('\n')).toBeLessThanOrEqual(22);
    await expectSameFindingsInWatch(home);
    expect((await status()).load.bottleneck).toBe('block-size');
    await data(['lab', 'scenario', 'reset']);
    expect(await codes()).not.toContain('BACKLOG');
    await expectSameFindingsInWatch(home);
  } finally {
    await seq(['lab', 'down']);
  }
}, 300_000);

it('without a lab the scenarios are listed, and none is staged', async () => {
  const { json, data } = labIn(newHome());
  const { scenarios } = await data(['lab', 'scenario']);
  expect(scenarios.map(({ name }: any) => name)).toEqual([...Object.keys(STAGED), 'backlog', 'reset']);
  expect((await json(['lab', 'scenario', 'diverged'])).error.code).toBe('NO_LAB');
  expect((await json(['lab', 'scenario', 'divergent'])).error.code).toBe('USAGE');
});

it.each([
  {
    flags: '--nodes 1 --sequencers 1',
    refused: ['diverged', 'zombie', ...(ROUNDS > 1 ? [] : ['backlog'])],
    staged: ['quorum-loss', 'reset'],
  },
  { flags: '--lanes 2 --sequencers 1', refused: ['lagging', 'quorum-loss'], staged: ['reset'] },
  { flags: '--nodes 4 --sequencers 1 --persist always', refused: [], staged: ['diverged', 'data-loss', 'reset'] },
])('a lab with $flags refuses $refused and stages $staged', async ({ flags, refused, staged }) => {
  const { seq, json, data } = labIn(newHome());
  try {
    await data(['lab', 'up', ...flags.split(' '), ...TIMING]);
    for (const name of refused)
      expect((await json(['lab', 'scenario', name])).error).toMatchObject({ code: 'LAB_DIFFERS', changed: 'nothing' });
    for (const name of staged) await data(['lab', 'scenario', name]);
    await data(['lab', 'down', '--keep']);
    expect((await json(['lab', 'scenario', 'reset'])).error.code).toBe('LAB_UNFINISHED');
  } finally {
    await seq(['lab', 'down']);
  }
});
