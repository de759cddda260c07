// Reads a node's stream: a range of heights, or the tail (docs/PROTOCOL.md section 7). Every answer says from which
// incarnation it came, and names damage only when the server holds it.
import { isDeepStrictEqual } from 'node:util';
import type { NodePort, NodeReading } from '../../core/ports/ports.js';
import type { EntriesRead, Height, NodeReply } from '../../core/protocol/types.js';
import { send, unknown, type Answer } from './connection.js';
import { parseEntries } from './entries.js';
import { readInPieces } from './read-in-pieces.js';
import { ReadSize } from './read-size.js';
import { list, dataIdOf, parseDataIdInfo, readOrUnknown, text } from './replies.js';
import type { ScriptContext } from './scripts.js';
import type { ServerConnections } from './shared/lines.js';
import { readRecords, type TailQuestion, type TailRead } from './shared/tail.js';
import type { Wire } from './wire/wire.js';

export type EntryRange = Parameters<NodePort['read']>[0];

type Read = NodeReply<EntriesRead>;

/** More than the tail's answer has without a payload. */
const LONG_ANSWER_BYTES = 4096;
/** The limit of the second read of an entry that looks damaged. */
const SECOND_READ_MS = 2000;

export class StreamReader {
  private lastQuestion: TailQuestion | undefined;
  private readonly tailSize = new ReadSize();

  /** `lines` is asked for each read, because a node's address may change. */
  constructor(
    private readonly context: ScriptContext,
    private readonly lines: () => ServerConnections,
  ) {}

  async read(range: EntryRange, limitMs: number): Promise<Read> {
    if (!(range.limit > 0) || range.to < range.from) return this.nothingRead(limitMs);
    const low = streamBound(range.from);
    const high = streamBound(range.to);
    const { stream } = this.context.keys;
    const ask = async (command: string, ...bounds: (string | number)[]): Promise<Read> => {
      const answer = await this.lines().bulk.stream(limitMs, (client) =>
        this.withRecord(client, () => send(client, command, [stream, ...bounds])),
      );
      if (!answer.answered) return answer.reply;
      const { record, entries } = answer.value;
      return this.confirmed(this.entriesReply(record, entries, range.data), entries);
    };
    if (range.newestFirst === true) return ask('xrevrange', high, low, 'COUNT', range.limit);
    return readInPieces(range.limit, (after, count) => ask('xrange', after ? `(${after}` : low, high, 'COUNT', count));
  }

  tail(afterId: string, waitMs: number, count: number): Promise<Read> {
    const { stream, admission } = this.context.keys;
    const after = afterId === '' ? '0-0' : afterId;
    // BLOCK 0 waits for ever.
    const question = { stream, admission, after, count, waitMs: Math.max(1, Math.floor(waitMs)), size: this.tailSize };
    this.lastQuestion = question;
    return this.lines().tails.read(question, (answer) => this.tailReply(answer));
  }

  /** A shared connection stays open, so its tail would keep a stopped lane in memory for the whole wait. */
  close(): void {
    if (this.lastQuestion) this.lines().tails.cancel(this.lastQuestion);
  }

  private tailReply(answer: Answer<TailRead>): Read | Promise<Read> {
    if (!answer.answered) return answer.reply;
    const entries = answer.value.entries ?? [];
    return this.confirmed(this.entriesReply(answer.value.record, entries, true), entries);
  }

  get reading(): NodeReading {
    const { bytesPerS, trouble, pauseMs } = this.tailSize;
    const arriving = this.lines().tails.arrivedBytes(this.context.keys.stream) > LONG_ANSWER_BYTES;
    return { bytesPerS, trouble, pauseMs, arriving };
  }

  /** Sends `entries` and, directly after it, the questions that tell which node this is. One round trip, in order. */
  private async withRecord(
    client: Wire,
    entries: () => Promise<unknown>,
  ): Promise<{ entries: unknown; record: unknown[] }> {
    const [read, records] = await Promise.all(
      client.together(() => [entries(), readRecords(client, [this.context.keys.admission])] as const),
    );
    return { entries: read, record: records[0]! };
  }

  /**
   * RESP has no checksum, so a bit that flips on the link looks like damage, and a leader would empty an intact node
   * for it. The first damaged entry is read again. Unless it has the same bytes, the whole read is unknown.
   */
  private confirmed(reply: Read, entries: unknown): Read | Promise<Read> {
    const id = reply.outcome === 'accepted' ? reply.value.damaged[0]?.id : undefined;
    if (id === undefined) return reply;
    const first = list(entries).find((entry) => text(list(entry)[0]) === id);
    return this.lines()
      .bulk.stream(SECOND_READ_MS, (client) => send(client, 'xrange', [this.context.keys.stream, id, id]))
      .then((again) => {
        if (again.answered && isDeepStrictEqual(again.value, [first])) return reply;
        return unknown('reply', `the entry ${id} looked damaged, but a second read did not show the same bytes`);
      });
  }

  private async nothingRead(limitMs: number): Promise<Read> {
    const answer = await this.lines().bulk.run(limitMs, (client) => this.withRecord(client, () => Promise.resolve([])));
    return answer.answered ? this.entriesReply(answer.value.record, [], false) : answer.reply;
  }

  /**
   * The incarnation is '' unless the node is admitted. Entries of an unadmitted node may be read, but count towards no
   * quorum.
   */
  private entriesReply(record: unknown[], entries: unknown, data: boolean): Read {
    return readOrUnknown((): Read => {
      const [cluster, incarnation, pending, run, server, replication] = record;
      const named = cluster === null || cluster === undefined ? '' : text(cluster);
      const { identity } = this.context;
      if (named !== '' && identity.cluster !== '' && named !== identity.cluster) {
        return { outcome: 'refused', reason: 'WRONG_CLUSTER', detail: { why: 'cluster', actual: named } };
      }
      const info = infoOf(server, replication);
      const admitted =
        incarnation !== null && pending === null && run !== null && text(run) === dataIdOf(info, text(run));
      return {
        outcome: 'accepted',
        incarnation: admitted ? text(incarnation) : '',
        value: parseEntries(entries, { data }),
      };
    });
  }
}

let lastInfo: { server: unknown; info: Record<string, string> } | undefined;

/** All lanes of one shared read bring the same answer of INFO. It is parsed once. */
function infoOf(server: unknown, replication: unknown): Record<string, string> {
  if (lastInfo === undefined || lastInfo.server !== server || !Buffer.isBuffer(server))
    lastInfo = { server, info: parseDataIdInfo(`${text(server)}\n${text(replication)}`) };
  return lastInfo.info;
}

/** Heights that a double cannot hold exactly stand for the ends of the stream. */
function streamBound(height: Height): string {
  if (height <= 0) return '-';
  return height > Number.MAX_SAFE_INTEGER ? '+' : String(height);
}
