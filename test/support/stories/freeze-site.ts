// A real cluster of two sequencers for the tests of `seq lane freeze` and examples/freeze-backup.sh.
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import { SequencerClient } from '../../../src/client/client.js';
import { answerOf, PATIENT, routesOf, Stage } from '../../released/stage.js';
import { STANDSTILL_MS } from '../patience.js';
import { describeProcessesWith } from '../process-report.js';
import { bin, environment, root } from '../spawn-seq.js';

const LAYOUTS = {
  'one lane': { setUp: ['cluster init'], flags: [], lanes: [null] },
  'a standalone lane': { setUp: ['cluster init --lane book'], flags: ['--lane', 'book'], lanes: [null] },
  'a fleet': { setUp: ['cluster init', 'lane add x y'], flags: ['--lanes', '*'], lanes: ['x', 'y'] },
};

export async function openFreezeSite(layout: keyof typeof LAYOUTS) {
  const { setUp, flags, lanes } = LAYOUTS[layout];
  const stage = await Stage.open();
  onTestFinished(() => stage.close());
  const seq = (line: string) => stage.run(root, [...line.split(' '), '-c', 'prod', ...PATIENT]);
  const json = async (line: string) =>
    JSON.parse(await stage.succeed(root, [...line.split(' '), '-c', 'prod', '--json', ...PATIENT]));
  await stage.succeed(root, ['context', 'set', 'prod', ...stage.nodeFlags]);
  for (const line of setUp) await json(line);
  const timing = ['--eager', '--ttl', '4s', '--block-time', '300ms', '--node-timeout', '1s'];
  const start = (id: string) =>
    stage.start(root, id, [...stage.nodeFlags, ...timing, ...flags, '--store', join(stage.home, id)]);
  const urls = (await Promise.all(['a', 'b'].map(start))).map(({ address }) => address);
  for (const url of urls)
    for (const lane of lanes) await answerOf(`${routesOf(url, lane)}/submit`, keyedRequest('old'));
  const target = join(stage.home, 'backup');

  /** `hook` is shell code that runs after each command of the script, with its number in `$step`. */
  function runScript(hook = '', env: NodeJS.ProcessEnv = {}) {
    const wrapper = join(stage.home, 'seq');
    const counter = join(stage.home, 'steps');
    const lines = [
      '#!/bin/bash',
      `seq() { '${process.execPath}' '${bin}' "$@"; }`,
      'seq "$@" || exit',
      `echo >>'${counter}'; step=$(wc -l <'${counter}')`,
      `{ :; ${hook}\n} >&2`,
    ];
    writeFileSync(wrapper, lines.join('\n'), { mode: 0o755 });
    writeFileSync(counter, '');
    const args = ['-c', 'SCRIPT_PID=$$ exec bash "$0" "$@"', join(root, 'examples/freeze-backup.sh'), 'prod', target];
    const variables = { ...environment(stage.home), SEQ: wrapper, SEQ_NODE_TIMEOUT: '2s', FREEZE_FOR: '10m', ...env };
    return new Promise<{ end: number | string; stdout: string; stderr: string }>((resolve, reject) => {
      const signal = AbortSignal.timeout(STANDSTILL_MS);
      // This listener comes before that of execFile, which kills the script.
      signal.onabort = () => {
        const processes = describeProcessesWith(`SEQ=${wrapper}`);
        console.error(`the processes of the script that hung:\n${processes}`);
      };
      execFile('bash', [...args, urls[1]!], { env: variables, signal }, (error, stdout, stderr) => {
        signal.onabort = null;
        if (signal.aborted)
          reject(new Error(`the script hung after ${readFileSync(counter).length} commands:\n${stderr}`));
        else resolve({ end: error?.signal ?? error?.code ?? 0, stdout, stderr });
      });
    });
  }

  /** One caller for each lane. Returns a function that stops them. */
  function startLoad(name: string, giveUpMs: number, Client = SequencerClient) {
    const totals = { receipts: 0, failures: [] as unknown[], maxWaitMs: 0 };
    let isRunning = true;
    const callers = lanes.map(async (lane) => {
      const client = new Client({ urls, giveUpMs, ...(lane && { lane }) });
      onTestFinished(() => {
        isRunning = false;
        return client.close();
      });
      for (let count = 0; isRunning; count++) {
        const startedAt = performance.now();
        await client.submit({ key: `${name}-${count}`, data: name }).then(
          () => (totals.receipts += 1),
          (error: unknown) => totals.failures.push(error),
        );
        totals.maxWaitMs = Math.max(totals.maxWaitMs, Math.round(performance.now() - startedAt));
        await pause(30);
      }
    });
    return async () => {
      isRunning = false;
      await Promise.all(callers);
      return totals;
    };
  }

  return { stage, urls, lanes, seq, json, runScript, startLoad };
}

export function keyedRequest(key: string): RequestInit {
  return { method: 'POST', body: key, headers: { 'idempotency-key': key } };
}
