// A cluster of real processes for one test: `await withLab({ nodes: 3, sequencers: 2, ttlMs: 500, blockTimeMs: 100 },
// async (lab) => …)`. It needs the built program (dist/). All processes end with the test. If the test fails, its error
// has the last lines of their logs.
import type { Entry } from '../../src/core/protocol/types.js';
import { RedisNode } from '../../src/adapters/redis/node.js';
import { isPortTaken } from '../../src/lab/answering.js';
import { PrivateCluster, type PrivateClusterOptions } from '../../src/lab/private-cluster.js';
import { runSelf, type RunCommand } from '../../src/lab/self.js';
import { startTcpProxy, type TcpProxy } from '../../src/lab/tcp-proxy.js';
import { aclLines, readAclLog, watchAclLog } from './servers/acl-rule.js';
import { canReuseProcess, runInReusedProcess } from './command-pool.js';
import { StagingError } from './staging.js';

export type Lab = PrivateCluster;
export type LabOptions = PrivateClusterOptions;

/** Short timing: a failover takes well under a second. */
export const QUICK: LabOptions = { nodes: 3, sequencers: 2, ttlMs: 500, blockTimeMs: 100 };

const runCommand: RunCommand = (argv, options) => {
  const invocation = { argv, env: options.env ?? process.env, cwd: process.cwd(), timeoutMs: options.limitMs };
  return !options.signal && canReuseProcess(invocation) ? runInReusedProcess(invocation) : runSelf(argv, options);
};

function throwIfStaging(error: unknown): void {
  if (error instanceof StagingError) throw error;
  if (isPortTaken(error)) throw new StagingError(`${error.message}: its port is in use`, { cause: error });
}

/** A cluster that the caller closes, for tests that share one. */
export async function startLab(options: LabOptions): Promise<Lab> {
  try {
    const lab = await PrivateCluster.start({
      runCommand,
      ...options,
      redisLines: [...aclLines(), ...(options.redisLines ?? [])],
    });
    for (const { port } of lab.nodes) watchAclLog(port);
    return lab;
  } catch (error) {
    throwIfStaging(error);
    throw error;
  }
}

export async function withLab<T>(options: LabOptions, body: (lab: Lab) => Promise<T>): Promise<T> {
  const lab = await startLab({ ...QUICK, ...options });
  try {
    return await body(lab);
  } catch (error) {
    throwIfStaging(error);
    const logs = lab.places.flatMap(({ name }) => [`--- ${name} (${lab.state(name)})`, ...lab.log(name, 15)]);
    throw new Error(`${error instanceof Error ? error.message : String(error)}\n${logs.join('\n')}`, { cause: error });
  } finally {
    for (const { port } of lab.nodes) readAclLog(port);
    await lab.close();
  }
}

/** Makes every sequencer advertise a proxy, so that a test can cut the way to its HTTP address. */
export async function advertiseProxies(lab: Lab): Promise<Map<string, TcpProxy>> {
  const proxies = new Map<string, TcpProxy>();
  for (const { name, port } of lab.sequencers) {
    proxies.set(name, await startTcpProxy(port));
    lab.edit(name, { args: ['--advertise', `http://127.0.0.1:${proxies.get(name)!.port}`] });
    await lab.restart(name, 'SIGTERM');
  }
  return proxies;
}

/**
 * The whole stream of each node, read from the server itself. For checks that nodes are identical. Throws when a node
 * does not answer.
 */
export async function readStreams(
  lab: Lab,
  lane = '',
  names = lab.nodes.map((node) => node.name),
): Promise<Map<string, Entry[]>> {
  const streams = new Map<string, Entry[]>();
  for (const name of names) {
    const node = new RedisNode({ id: name, url: lab.url(name), identity: { cluster: '', lane } });
    try {
      const read = await node.read({ from: 1, to: Number.MAX_SAFE_INTEGER, limit: 100_000, data: true }, 5000);
      if (read.outcome !== 'accepted') throw new Error(`${name}: ${JSON.stringify(read)}`);
      if (read.value.damaged.length > 0)
        throw new Error(`${name} holds damaged entries: ${JSON.stringify(read.value.damaged)}`);
      streams.set(name, read.value.entries);
    } finally {
      await node.close();
    }
  }
  return streams;
}

/**
 * `height hash` of every height that all nodes retain and where they differ. [] means that they are identical there.
 */
export function differences(streams: ReadonlyMap<string, readonly Entry[]>): string[] {
  const found: string[] = [];
  const heights = [...streams.values()].map((entries) => entries.map((entry) => entry.height));
  const from = Math.max(...heights.map((of) => of[0] ?? 1));
  const to = Math.min(...heights.map((of) => of.at(-1) ?? 0));
  for (let height = from; height <= to; height++) {
    const hashes = [...streams].map(
      ([name, entries]) => `${name}=${entries.find((entry) => entry.height === height)?.hash ?? 'missing'}`,
    );
    if (new Set(hashes.map((text) => text.slice(text.indexOf('=')))).size > 1)
      found.push(`${height}: ${hashes.join(' ')}`);
  }
  return found;
}
