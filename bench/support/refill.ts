// Restarts one node without its data, and watches the leader re-admit it.
import { Redis } from 'ioredis';
import type { PrivateCluster } from '../../src/lab/private-cluster.js';

export const REFILLED_NODE = 'r3';
const LIMIT_MS = 60_000;

/** A client that kept connecting to the dead port may occupy it for a moment (a connection to itself). */
export async function startEmpty(cluster: PrivateCluster): Promise<void> {
  await cluster.kill(REFILLED_NODE);
  cluster.removeData(REFILLED_NODE);
  for (let tries = 0; ; tries += 1) {
    try {
      return await cluster.startProcess(REFILLED_NODE);
    } catch (error) {
      if (tries >= 50 || !String(error).includes('Address already in use')) throw error;
      await new Promise((done) => setTimeout(done, 100));
    }
  }
}

/**
 * Reads one small key directly from the server until told to stop. Reports when the re-admission began, and how many ms
 * later the node counted.
 */
export function watchFilling(
  port: number,
  everyMs: number,
): { begun: Promise<number>; ended: Promise<number>; stop: () => void } {
  const redis = new Redis(port, '127.0.0.1', { protocol: 2 });
  redis.on('error', () => undefined);
  let stopped = false;
  let seen: { pending: string | null; incarnation: string | null } | null = null;
  const probing = (async () => {
    while (!stopped) {
      const [pending, incarnation] = await redis.hmget('seq:node:admission', 'pending', 'incarnation');
      seen = { pending: pending ?? null, incarnation: incarnation ?? null };
      await new Promise((done) => setTimeout(done, everyMs));
    }
  })();
  probing.catch(() => undefined);
  const until = async (reached: (pending: string | null, incarnation: string | null) => boolean): Promise<number> => {
    for (const limit = performance.now() + LIMIT_MS; performance.now() < limit;) {
      if (seen !== null && reached(seen.pending, seen.incarnation)) return performance.now();
      await Promise.race([probing, new Promise((done) => setTimeout(done, everyMs))]);
    }
    throw new Error(`${REFILLED_NODE} was not admitted within ${LIMIT_MS} ms`);
  };
  const begun = until((pending, incarnation) => pending !== null || incarnation !== null);
  const ended = begun.then(
    async (at) => (await until((pending, incarnation) => pending === null && incarnation !== null)) - at,
  );
  return {
    begun,
    ended,
    stop: () => {
      stopped = true;
      redis.disconnect();
    },
  };
}
