// Redis servers without a cluster, with a plain client for each.
import { Redis } from 'ioredis';
import { quorumOf } from '../../src/core/timings/config.js';
import { startRedis, type RedisServer } from '../../test/support/servers/redis-server.js';

export type Persistence = 'none' | 'everysec' | 'always';

/**
 * Resolves when `needed` promises have resolved. The rest may finish later. Rejects when `needed` cannot be reached any
 * more.
 */
function someOf(works: readonly Promise<unknown>[], needed: number): Promise<void> {
  return new Promise((resolve, reject) => {
    let done = 0;
    let failed = 0;
    for (const work of works) {
      work.then(
        () => {
          if (++done === needed) resolve();
        },
        (error: unknown) => {
          if (++failed > works.length - needed) reject(error as Error);
        },
      );
    }
  });
}

export class Servers {
  private constructor(
    readonly all: RedisServer[],
    readonly bare: Redis[],
  ) {}

  static async start(count: number, persist: Persistence): Promise<Servers> {
    const all: RedisServer[] = [];
    for (let at = 0; at < count; at += 1) all.push(await startRedis({ persist }));
    return new Servers(
      all,
      all.map((server) => new Redis(server.port, '127.0.0.1', { protocol: 2 })),
    );
  }

  get quorum(): number {
    return quorumOf(this.all.length);
  }

  /** Sends the same bytes to the same servers, and nothing else. */
  async set(key: string, data: Buffer): Promise<void> {
    await someOf(
      this.bare.map((client) => client.set(key, data)),
      this.quorum,
    );
  }

  async stop(): Promise<void> {
    for (const client of this.bare) client.disconnect();
    await Promise.all(this.all.map((server) => server.stop()));
  }
}
