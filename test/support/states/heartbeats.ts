// A recovery finds stores by their sequencers' heartbeats, and its digest covers the stores that it has not read. A
// heartbeat that expires or arrives between the dry run and the confirmation therefore makes the plan stale.
import { Redis } from 'ioredis';
import { until } from '../patience.js';

/** Waits until these servers have no heartbeat of these stopped sequencers in the default lane. */
export function untilHeartbeatsExpire(urls: readonly string[], ids: readonly string[]): Promise<void> {
  return forEachHeartbeat(urls, ids, (redis, id) =>
    until(`the heartbeat of ${id} to expire`, async () => (await redis.exists(`seq:sequencer:${id}`)) === 0),
  );
}

/** Waits until each of these sequencers, which run without --lanes, has sent a new heartbeat to each of these servers. */
export function untilHeartbeatsArrive(urls: readonly string[], ids: readonly string[]): Promise<void> {
  return forEachHeartbeat(urls, ids, async (redis, id) => {
    const readSeenAt = () => redis.zscore('seq:sequencers', id);
    const before = await readSeenAt();
    await until(`a new heartbeat of ${id}`, async () => (await readSeenAt()) !== before);
  });
}

async function forEachHeartbeat(
  urls: readonly string[],
  ids: readonly string[],
  wait: (redis: Redis, id: string) => Promise<unknown>,
): Promise<void> {
  const clients = urls.map((url) => new Redis(url));
  try {
    await Promise.all(clients.flatMap((redis) => ids.map((id) => wait(redis, id))));
  } finally {
    for (const redis of clients) redis.disconnect();
  }
}
