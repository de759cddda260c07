// An operator with a fleet on real servers, for tests of what concerns all lanes. Every answer is held against its
// schema. All processes end after the test.
import { join } from 'node:path';
import { expect } from 'vitest';
import { afterTest, flagsOf, initialise, redis } from '../live-sequencers.js';
import { until } from '../patience.js';
import type { RedisServer } from '../servers/redis-server.js';
import { schemaProblems } from '../schemas.js';
import { startSequencer } from '../sequencer-process.js';
import { newHome, runSeq } from '../spawn-seq.js';

export const home = newHome();
export const LONG_MS = 300_000;
export const ALL = ['--lanes', '*'];
export type Nodes = Record<string, RedisServer>;

export interface Document {
  data: { result?: string; digest: string; lanes?: { lane?: string; name?: string; state: string }[] } | null;
  error: { code: string; message: string; next: string[] } | null;
  warnings?: string[];
}

export async function typed(args: string[]): Promise<Document> {
  const ran = await runSeq(home, args);
  const document = JSON.parse(ran.stdout) as Document;
  expect(schemaProblems(document)).toEqual([]);
  return document;
}

export const seq = (nodes: Nodes, ...args: string[]): Promise<Document> =>
  typed([...args, ...flagsOf(nodes), '--node-timeout', '3s', '-o', 'json']);

export async function done(nodes: Nodes, ...args: string[]): Promise<Document> {
  const document = await seq(nodes, ...args);
  expect(document.error, args.join(' ')).toBeNull();
  return document;
}

export const states = ({ data }: Document): Record<string, string> =>
  Object.fromEntries(data!.lanes!.map(({ lane, name, state }) => [lane ?? name!, state]));

export async function cluster(lanes: string[], more: string[] = []): Promise<Nodes> {
  const nodes = { r1: await redis(), r2: await redis(), r3: await redis() };
  await initialise(nodes, more);
  await done(nodes, 'lane', 'add', ...lanes);
  return nodes;
}

/** A process with this environment names another host, so no command reads its store unless that is given. */
export const ELSEWHERE = {
  NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(
    "import os from 'node:os'; import { syncBuiltinESMExports } from 'node:module';" +
      "os.hostname = () => 'elsewhere'; syncBuiltinESMExports();",
  ).replaceAll("'", '%27')}`,
};

let started = 0;
export async function run(
  nodes: Nodes,
  lanes: string[],
  store = join(newHome(), 'store'),
  more: string[] = [],
  env = {},
  id = `s${++started}`,
) {
  const flags = ['--id', id, ...lanes, '--store', store, '--http', '127.0.0.1:0', '--eager'];
  const timing = ['--ttl', '3s', '--block-time', '200ms', '--node-timeout', '500ms'];
  const running = startSequencer(newHome(), [...flags, ...timing, ...flagsOf(nodes), ...more], { env });
  afterTest(() => running.child.kill('SIGKILL'));
  const url = await running.url();
  const at = (lane: string): string => (lanes[0] === '--lanes' ? `${url}/v1/lanes/${lane}` : `${url}/v1`);
  const ask = <T>(address: string, init: RequestInit = {}): Promise<T> =>
    until(address, async () => {
      const answer = await fetch(address, init);
      return answer.ok ? ((await answer.json()) as T) : undefined;
    });
  return {
    ...running,
    store,
    id,
    address: url,
    status: (lane: string) => ask<{ cluster: string }>(`${at(lane)}/status`),
    /** The height of the block that holds the key. */
    submit: async (lane: string, key: string): Promise<number> => {
      const init = { method: 'POST', body: key, headers: { 'idempotency-key': key } };
      return (await ask<{ height: number }>(`${at(lane)}/submit`, init)).height;
    },
    kill: () => (running.child.kill('SIGKILL'), running.ended),
  };
}
