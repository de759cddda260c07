// Runs examples/rolling-patch.sh on a lab under keyed load. A host is a sequencer and a node, which restart together.
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect } from 'vitest';
import { SequencerClient } from '../../../src/index.js';
import { bin, environment, root } from '../spawn-seq.js';

const SUBMIT_EVERY_MS = 100;

/**
 * With `kills`, the script is killed once after each distinct call of seq, and twice in each patch, and is started
 * again every time. Returns the number of kills.
 */
export async function rollingPatch(home: string, hosts: readonly string[], { kills = false } = {}): Promise<number> {
  const tool = (name: string, body: string): string => {
    const text = `#!/usr/bin/env bash
set -e
seq() { "${process.execPath}" "${bin}" "$@"; }
kill_once() {
  step="$(tail -n 1 progress) $*"
  if ${kills} && ! grep -sqxF "$step" killed; then echo "$step" >> killed; kill -KILL "$(cat script.pid)"; exit 1; fi
}
${body}
`;
    writeFileSync(join(home, name), text, { mode: 0o755 });
    return join(home, name);
  };
  const patch = tool(
    'patch',
    `for name in \${1//+/ }; do seq lab kill "$name" --signal SIGTERM || (($? == 76)); done
kill_once stopped
for name in \${1//+/ }; do seq lab start "$name"; done
kill_once restarted`,
  );
  const env = environment(home, {
    SEQ: tool('killing-seq', 'seq "$@"\nkill_once "$@"'),
    SEQ_NODE_TIMEOUT: '2s',
    TIMEOUT_SECONDS: '120',
  });
  const nameOf = (host: string): string => host.replace(':', '+');
  const args = ['lab', 'progress', patch, ...hosts.map((host) => `${nameOf(host)}:${host}`)];
  const launcher = tool('launch', `echo $$ > script.pid\nexec bash "${join(root, 'examples/rolling-patch.sh')}" "$@"`);
  const run = (): Promise<'killed' | 'done'> =>
    new Promise((resolve, reject) => {
      execFile(launcher, args, { cwd: home, env }, (error, stdout) => {
        if (error === null || error.signal === 'SIGKILL') resolve(error ? 'killed' : 'done');
        else reject(new Error(`${error.message}\n${stdout}`));
      });
    });
  let killed = 0;
  while ((await run()) === 'killed') killed++;
  expect(await run()).toBe('done');
  expect(readFileSync(join(home, 'progress'), 'utf8').match(/\S+(?= finished)/g)).toEqual(hosts.map(nameOf));
  return killed;
}

/** Writes to every lane during `work`. No call may fail, and each chain must hold its items once and in order. */
export async function underKeyedLoad<T>(
  urls: string[],
  lanes: readonly string[],
  work: () => Promise<T>,
  keyPrefix = 'item',
): Promise<{ result: T; items: number; slowestMs: number }> {
  const totals = { items: 0, slowestMs: 0 };
  let isOver = false;
  const write = async (lane: string): Promise<void> => {
    const client = new SequencerClient({ urls, ...(lane && { lane }) });
    const sent: string[] = [];
    const read: unknown[] = [];
    let to = 0;
    try {
      while (!isOver) {
        const sentAt = performance.now();
        sent.push(`${keyPrefix}-${sent.length}`);
        to = (await client.submit([{ key: sent.at(-1)!, data: 'data' }]))[0]!.height;
        totals.slowestMs = Math.max(totals.slowestMs, Math.round(performance.now() - sentAt));
        await setTimeout(SUBMIT_EVERY_MS);
      }
      for await (const { key } of client.followItems({ to })) if (key?.startsWith(keyPrefix)) read.push(key);
    } finally {
      client.close();
    }
    expect(read).toEqual(sent);
    totals.items += sent.length;
  };
  const [result] = await Promise.all([work().finally(() => (isOver = true)), ...lanes.map(write)]);
  return { result, ...totals };
}
