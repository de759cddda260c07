// Proves that a server still holds the data that was admitted, although its replication id has changed
// (docs/PROTOCOL.md section 8, "Whose data"). `master_replid` also changes when nothing was forgotten: a first
// replica is attached, a backup asks for a copy, the last replica has been gone for an hour. Three such changes must
// not make three nodes useless. The proof is a key under WATCH on a connection that stayed open all the time. Whatever
// replaces the data of a server touches that key. Only a change with this proof is noted in the record.
import { serverOf } from '../../core/protocol/types.js';
import { send, type Connection } from './connection.js';
import { list, dataIdOf, parseInfo, resyncEndsWatch, text } from './replies.js';
import type { Wire } from './wire/wire.js';

/** No message tells when a WATCH has been touched, so it is renewed this often. */
const RENEW_MS = 5000;
/** A running lane records each new id within a poll, so few are ever needed. */
const MAX_DATA_IDS = 16;
/** No caller waits for a WATCH, so a late answer to it does not mean that the server is silent. */
const UNHURRIED_MS = 10_000;

/** Notes the new name if the server still has it, and if the record is still the one that was read. */
const NOTE = `
local server, replication = redis.call('INFO', 'server'), redis.call('INFO', 'replication')
if string.find(replication, 'role:slave', 1, true) then return 0 end
local run = string.match(server, 'run_id:(%x+)') .. '+' .. string.match(replication, 'master_replid:(%x+)')
if run ~= ARGV[2] then return 0 end
local record = redis.call('HMGET', KEYS[1], 'run', 'incarnation', 'pending')
if record[1] == run then return 1 end
if record[1] ~= ARGV[1] or record[2] ~= ARGV[3] or record[3] then return 0 end
redis.call('HSET', KEYS[1], 'run', run)
return 1
`;

/**
 * The proof is about the server's data, and not about one admission record. It therefore covers every record that has
 * an earlier id of the same data, including that of an incarnation which was admitted after the WATCH began.
 */
export class DataWatch {
  /** The ids of the same data, newest first, and the connection that has watched the data since. */
  private watched: { client: Wire; dataIds: string[] } | null = null;
  private renewal: Promise<void> | null = null;
  private lastAttempt: { client: Wire | null; at: number } = { client: null, at: -Infinity };

  /** Nothing but a replacement of the server's data may touch `witnessKey`. */
  constructor(
    private readonly calls: Connection,
    private readonly witnessKey: string,
  ) {}

  /** Starts the WATCH, or renews it if that is due. It creates the key, so a read-only command must not call this. */
  keepWatching(): void {
    const { client, at } = this.lastAttempt;
    if (client !== this.calls.ready || performance.now() - at >= RENEW_MS) this.watchNow();
  }

  /** Renews the WATCH at once, as is needed after the server has lost its data, and with it the key. */
  watchNow(): void {
    this.lastAttempt = { client: this.calls.ready, at: performance.now() };
    void this.calls.run(UNHURRIED_MS, (client) => this.renew(client));
  }

  /**
   * Call this when a script has refused a call as `restarted`. If the server has kept its data, this writes the new id
   * into the admission record and returns true. The refused call has changed nothing, and may then be sent again.
   */
  async vouches(admissionKey: string, limitMs: number): Promise<boolean> {
    if (this.watched?.client !== this.calls.ready) return false;
    const answer = await this.calls.run(limitMs, async (client) => {
      await this.renew(client);
      const dataIds = this.watched?.dataIds ?? [];
      if (dataIds.length < 2) return false;
      const [run, incarnation] = list(await send(client, 'hmget', [admissionKey, 'run', 'incarnation']));
      if (run === null || incarnation === null || !dataIds.includes(text(run))) return false;
      const sha = text(await send(client, 'script', ['LOAD', NOTE]));
      return (await send(client, 'evalsha', [sha, 1, admissionKey, text(run), dataIds[0]!, text(incarnation)])) === 1;
    });
    return answer.answered && answer.value;
  }

  /** Renewals must not overlap, because EXEC ends the WATCH. Concurrent callers share one. */
  private renew(client: Wire): Promise<void> {
    return (this.renewal ??= this.watchAgain(client).finally(() => (this.renewal = null)));
  }

  private async watchAgain(client: Wire): Promise<void> {
    const before = this.watched;
    // A replica has no id. The WATCH continues, and shows later whether the data was replaced.
    if (before?.client === client && (await readDataId(client)) === '') return;
    try {
      const [untouchedId, , , exists, dataId] = (await Promise.all(
        client.together(() => [
          dataIdIfUntouched(client),
          send(client, 'set', [this.witnessKey, '1', 'NX']),
          send(client, 'watch', [this.witnessKey]),
          // Redis touches only keys that exist when it empties a database.
          send(client, 'exists', [this.witnessKey]),
          readDataId(client),
        ]),
      )) as [string | null, unknown, unknown, number, string];
      const earlierIds = before?.dataIds ?? [];
      const [lastId = ''] = earlierIds;
      // A proxy may keep the connection open while the server behind it restarts, and the WATCH is then silently gone.
      const isSameData =
        before?.client === client ? untouchedId === dataId && serverOf(dataId) === serverOf(lastId) : dataId === lastId;
      const dataIds = [...new Set([dataId, ...(isSameData ? earlierIds : [])])].slice(0, MAX_DATA_IDS);
      this.watched = exists === 1 && dataId !== '' ? { client, dataIds } : null;
    } catch (error) {
      this.watched = null;
      throw error;
    }
  }
}

/** Ends the WATCH. Whose data the server has, if no watched key was touched; null otherwise. */
async function dataIdIfUntouched(client: Wire): Promise<string | null> {
  const [, , , , ran] = await Promise.all(
    client.together(() => [
      send(client, 'multi', []),
      send(client, 'info', ['server']),
      send(client, 'info', ['replication']),
      send(client, 'info', ['commandstats']),
      send(client, 'exec', []),
    ]),
  );
  if (!Array.isArray(ran)) return null;
  const info = parseInfo(ran.map(text).join('\n'));
  return resyncEndsWatch(info) || wasNeverReplica(info) ? dataIdOf(info) : null;
}

/**
 * Two signs, because each can be erased: the former history when the backlog is freed, and the count of commands by
 * CONFIG RESETSTAT.
 */
function wasNeverReplica(info: Record<string, string>): boolean {
  const wasTold = ['replicaof', 'slaveof', 'failover'].some((command) => `cmdstat_${command}` in info);
  return !wasTold && !/[^0]/.test(info['master_replid2'] ?? '');
}

/** Whose data the server has at this moment. '' for a replica. Sends its questions at once. */
export async function readDataId(client: Wire): Promise<string> {
  const sections = await Promise.all([send(client, 'info', ['server']), send(client, 'info', ['replication'])]);
  return dataIdOf(parseInfo(sections.map(text).join('\n')));
}
