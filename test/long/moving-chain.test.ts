// The inspecting commands on real processes that commit as fast as they can, at the retention limit, with a handover
// every two seconds.
import { setTimeout as delay } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { declarationOf } from '../../src/core/inspect/view/findings/registry.js';
import { runBatch, type Answer } from '../support/batch-seq.js';
import { withLab, type Lab } from '../support/lab.js';
import { until } from '../support/patience.js';
import { scaled } from '../support/scale.js';
import { newHome } from '../support/spawn-seq.js';

const RUNS = scaled(200, 10);
const CALLERS = 8;
const HANDOVER_PAUSE_MS = 2000;
const TIMEOUT_MS = 60_000;
/** A busy machine needs minutes to commit 5,000 blocks. */
const FILL_TIMEOUT_MS = 7 * TIMEOUT_MS;
const RUNS_PER_PROCESS = 25;
const ENV = { SEQ_NODE_TIMEOUT: '2s', SEQ_TIMEOUT: '50s' };

interface Report {
  verdict?: string;
  reason?: string;
  digest: string;
  steps?: { node: string; kind?: string }[];
  findings?: { code?: string; reasonCode?: string }[];
  nodes: { floor: string; head: string }[];
}

type Ask = (command: string) => Promise<Report>;

/** Slowness and the settings of the servers are true findings on a busy test machine. */
function faultsOf({ code: exit, stdout, stderr }: Answer): unknown[] {
  if (exit !== 0) return [stdout + stderr];
  const { verdict = 'OK', reason, steps = [], findings } = (JSON.parse(stdout) as { data: Report }).data;
  if (findings) return findings.filter((one) => declarationOf(one.code ?? one.reasonCode!)?.kind === 'availability');
  return verdict === 'OK' ? steps : [reason];
}

function argvOf(command: string, lane: string): string[] {
  return [...command.split(' '), ...(lane && !command.includes('--lanes') ? ['--lane', lane] : [])];
}

function withBusyChain(lane: string, retainBlocks: number, body: (ask: Ask, lab: Lab) => Promise<void>): Promise<void> {
  const runArgs = ['--retain-uncopied=0', '--retain-blocks', `${retainBlocks}`, ...(lane ? ['--lanes', '*'] : [])];
  return withLab({ eager: true, ttlMs: 10_000, blockTimeMs: 1000, runArgs, env: ENV }, async (lab) => {
    if (lane) await lab.ask(['lane', 'add', lane], TIMEOUT_MS);
    const ask: Ask = async (command) => (await lab.ask(argvOf(command, lane), TIMEOUT_MS)) as Report;
    let isRunning = true;
    const path = lane ? `/v1/lanes/${lane}/submit` : '/v1/submit';
    const callers = Array.from({ length: CALLERS }, async (_, at) => {
      while (isRunning)
        await lab.http(lab.sequencers[at % 2]!.name, 'POST', path, { body: 'x'.repeat(100) }).catch(() => delay(50));
    });
    try {
      await until(
        'the retention limit',
        async () => (await ask('status')).nodes.every(({ floor }) => Number(floor) > 0),
        FILL_TIMEOUT_MS,
      );
      await body(ask, lab);
    } finally {
      isRunning = false;
      await Promise.all(callers);
    }
  });
}

describe.each([
  ['one lane', ''],
  ['a fleet', 'orders'],
])('%s', (name, lane) => {
  test('no command reports damage on a healthy cluster', { timeout: (RUNS + 5) * TIMEOUT_MS }, () =>
    withBusyChain(lane, 1000, async (ask, lab) => {
      const commands = [
        'repair --dry-run',
        'stream inspect --from 1 --differing',
        'stream diff --on r3',
        'stream verify',
        'stream orphans',
        'epoch heal --dry-run',
        lane ? 'status --lanes *' : 'status',
        'doctor',
      ];
      const faults: unknown[] = [];
      let handovers = 0;
      let isRunning = true;
      const handOver = async (): Promise<void> => {
        while (isRunning) {
          // A standby that is catching up refuses the lead.
          await ask('stepdown --yes').then(
            () => handovers++,
            () => {},
          );
          await delay(HANDOVER_PAUSE_MS);
        }
      };
      const flags = ['-o', 'json', ...lab.nodeFlags.flatMap((node) => ['--node', node])];
      const round = commands.map((command) => ({ argv: [...argvOf(command, lane), ...flags], env: ENV }));
      const inspect = async (): Promise<void> => {
        for (let left = RUNS; left > 0; left -= RUNS_PER_PROCESS) {
          const cases = Array.from({ length: Math.min(left, RUNS_PER_PROCESS) }, () => round).flat();
          for (const answer of await runBatch(newHome(), cases))
            faults.push(...faultsOf(answer).map((fault) => [answer.argv.slice(0, 2).join(' '), fault]));
        }
      };
      await Promise.all([handOver(), inspect().finally(() => (isRunning = false))]);
      console.log(`${name}: ${RUNS} runs each, ${handovers} handovers, ${(await ask('status')).nodes[0]!.head} blocks`);
      expect(faults).toEqual([]);
      expect(handovers).toBeGreaterThan(0);
    }),
  );

  // The range is longer, so that the block is not trimmed before the repair.
  test('a corrupt block is found and repaired', { timeout: 10 * TIMEOUT_MS }, () =>
    withBusyChain(lane, 5000, async (ask, lab) => {
      const redis = new Redis(lab.port('r3'), '127.0.0.1');
      const stream = lane ? `seq:${lane}:block:stream` : 'seq:block:stream';
      const height = Number(await redis.eval(CORRUPT_BLOCK, 1, stream).finally(() => redis.disconnect()));
      const [plan, verified] = await Promise.all([ask('repair --dry-run'), ask('stream verify')]);
      expect(plan.steps).toMatchObject([{ node: 'r3', kind: 'replace' }]);
      expect(verified).toMatchObject({ violations: [{ node: 'r3', code: 'DAMAGED', height: `${height}` }] });
      expect(await ask(`repair --confirm ${plan.digest.slice(0, 8)}`)).toMatchObject({
        done: { nodes: [{ node: 'r3', done: true }] },
        left: { steps: 0, undecidable: [] },
      });
      expect(await ask('repair verify')).toMatchObject({ result: 'repaired' });
    }),
  );
});

/** Rewrites the stream atomically with another payload in one recent block, and returns that block's height. */
const CORRUPT_BLOCK = `
  local entries = redis.call('XRANGE', KEYS[1], '-', '+')
  local fields = entries[#entries - 10][2]
  fields[4] = 'corrupt'
  redis.call('DEL', KEYS[1])
  for _, entry in ipairs(entries) do redis.call('XADD', KEYS[1], entry[1], unpack(entry[2])) end
  return fields[2]`;
