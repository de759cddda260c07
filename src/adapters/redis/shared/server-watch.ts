// The data watch (../data-watch.ts) for all lanes on one shared connection. It watches a key of its own, which nothing
// but a replacement of the server's data touches. So it knows the earlier replication ids of the data that the server
// still holds. A lane whose record has such an id has lost nothing (docs/PROTOCOL.md section 8, "Whose data").
import { send, type Connection } from '../connection.js';
import { WATCHED_KEY, type NodeKeys } from '../keys.js';
import { list, text } from '../replies.js';
import type { Wire } from '../wire/wire.js';
import { dataIdIfUntouched, noteName, readDataId, RENEW_MS, UNHURRIED_MS } from '../data-watch.js';

/** A lane that runs notes each new name within a poll, so few are ever needed. */
const NAMES_KEPT = 16;

export class ServerWatch {
  /** The ids of the same data, the newest first, and the connection that has watched it since. */
  private watched: { client: Wire; names: string[] } | null = null;
  private renewal: Promise<void> | null = null;
  private renewedAt = -Infinity;

  constructor(private readonly calls: Connection) {}

  /** Called by sequencers alone: the key is written, and a command that only reads writes nothing. */
  keepWatching(): void {
    const isLost = this.watched !== null && this.watched.client !== this.calls.ready;
    if (!isLost && performance.now() - this.renewedAt < RENEW_MS) return;
    this.renewedAt = performance.now();
    void this.calls.run(UNHURRIED_MS, (client) => this.renew(client));
  }

  /** As `DataWatch.vouches`, for the lane with these keys. */
  async vouches({ admission }: NodeKeys, limitMs: number): Promise<boolean> {
    if (this.watched === null) return false;
    const answer = await this.calls.run(limitMs, async (client) => {
      await this.renew(client);
      const names = this.watched?.names ?? [];
      if (names.length < 2) return false;
      const [run, incarnation] = list(await send(client, 'hmget', [admission, 'run', 'incarnation']));
      if (run === null || incarnation === null || !names.includes(text(run))) return false;
      return noteName(client, admission, { run: text(run), incarnation: text(incarnation) }, names[0]!);
    });
    return answer.answered && answer.value;
  }

  /** One at a time, because EXEC ends the WATCH. Lanes that ask meanwhile share the result. */
  private renew(client: Wire): Promise<void> {
    return (this.renewal ??= this.watchAgain(client).finally(() => (this.renewal = null)));
  }

  private async watchAgain(client: Wire): Promise<void> {
    // A replica has no name. The WATCH goes on, and shows later whether its data was replaced.
    if ((await readDataId(client)) === '') return;
    const before = this.watched;
    const names = before?.names ?? [];
    try {
      const [untouched, , , exists, dataId] = await Promise.all(
        client.together(() => [
          dataIdIfUntouched(client),
          send(client, 'set', [WATCHED_KEY, '1', 'NX']),
          send(client, 'watch', [WATCHED_KEY]),
          // Redis touches only keys that exist when it empties a database.
          send(client, 'exists', [WATCHED_KEY]),
          readDataId(client),
        ]),
      );
      const isSame = dataId === names[0] || (before?.client === client && untouched === dataId);
      const known = [...new Set([dataId as string, ...(isSame ? names : [])])].slice(0, NAMES_KEPT);
      this.watched = exists === 1 && dataId !== '' ? { client, names: known } : null;
    } catch (error) {
      this.watched = null;
      throw error;
    }
  }
}
