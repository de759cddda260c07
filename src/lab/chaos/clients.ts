// The clients, which submit during the whole run. A keyed client sends each item under the same key to any sequencer
// that answers, until it is committed. The unkeyed client sends each item once and accepts the answer. Each client has
// one request at a time, so its items have an order. Batches use the submission stream, as the client library does,
// and single items use POST.
import { itemDigest } from '../../core/format/chain/items.js';
import type { HttpAnswer } from '../../core/net/http-call.js';
import { sendToRoute } from '../../core/sequencer-api/call-route.js';
import { SubmissionStreams } from '../../core/submit/submission-streams.js';
import type { Prng } from './prng.js';
import type { ItemFate } from './history.js';
import type { Recorder } from './recorder.js';
import { rest } from './readers.js';

export interface ClientOptions {
  name: string;
  urls: readonly string[];
  prng: Prng;
  record: Recorder;
  /** An answer that takes longer counts as unknown. */
  limitMs: number;
  /** Multiplies the pauses between two requests. */
  pace: number;
  /** It asks for results, and now and then sends an old batch again to compare them. */
  results?: boolean;
  /** When it aborts, clients send no new items. */
  finish: AbortSignal;
  /** When it aborts, clients give up their unfinished items. */
  giveUp: AbortSignal;
}

interface Pending extends ItemFate {
  data: Buffer;
  /** Its line of NDJSON, made once: an item of several MiB may have to be sent many times. */
  line: string;
}

const MOST_BATCH = 4;
/** Enough to reach back beyond a failover or a restart. */
const MOST_REPEATED = 200;
const MIB = 1024 * 1024;

export class Client {
  private order = 0;
  private at = 0;
  private readonly asked: number[] = [];
  private readonly committedBatches: Pending[][] = [];
  private readonly streams = new SubmissionStreams();

  constructor(private readonly options: ClientOptions) {
    options.giveUp.addEventListener('abort', () => this.streams.close(), { once: true });
  }

  /** Adds big items, by size in bytes, that the client sends next. */
  sendBig(sizes: readonly number[]): void {
    this.asked.push(...sizes);
  }

  /** Sends small batches, one after the other, until told to finish. Then it waits until all are answered. */
  async keyed(): Promise<void> {
    const { prng, finish } = this.options;
    while (!finish.aborted) {
      await this.sendBatch();
      if (this.committedBatches.length > 0 && prng.chance(0.2)) await this.repeat(prng.pick(this.committedBatches));
      await rest(this.options.pace * prng.int(5, 60), finish);
    }
  }

  /** Sends one small batch until it is committed. Returns the height of its last item; null when it gave up. */
  async sendBatch(): Promise<number | null> {
    const { prng } = this.options;
    const batch = Array.from({ length: prng.int(1, MOST_BATCH) }, () => this.make(true, prng.int(0, 200)));
    await this.sendUntilCommitted(batch);
    for (const item of batch) this.done(item);
    if (this.options.results && this.committedBatches.push(batch) > MOST_REPEATED) this.committedBatches.shift();
    return batch.at(-1)!.receipt?.height ?? null;
  }

  /** Sends only big items, when there are any. */
  async big(): Promise<void> {
    const { finish } = this.options;
    while (!finish.aborted) {
      const size = this.asked.shift();
      if (size === undefined) {
        await rest(50, finish);
        continue;
      }
      const item = this.make(true, size);
      await this.sendUntilCommitted([item]);
      this.done(item);
    }
  }

  async unkeyed(): Promise<void> {
    const { prng, finish } = this.options;
    while (!finish.aborted) {
      const item = this.make(false, prng.int(0, 200));
      item.attempts++;
      this.at = prng.int(0, this.options.urls.length - 1);
      const answer = await this.post(item.data, 'application/octet-stream');
      if (answer.outcome === 'answered' && answer.status === 200) this.committed(item, answer.body.toString('utf8'));
      else if (answer.outcome === 'not-sent' || (answer.outcome === 'answered' && isRefusal(answer)))
        item.outcome = 'refused';
      else item.outcome = 'unknown';
      if (item.outcome !== 'committed' && answer.outcome === 'answered') {
        item.answeredAt = null;
        this.judge(answer);
      }
      this.done(item);
      await rest(this.options.pace * prng.int(20, 150), finish);
    }
  }

  /** Only the results are recorded: the items have their fate. */
  private repeat(batch: readonly Pending[]): Promise<void> {
    return this.sendUntilCommitted(batch.map((item) => ({ ...item, outcome: 'unknown' })));
  }

  private make(keyed: boolean, filler: number): Pending {
    const order = ++this.order;
    const token = `${this.options.name}/${order}`;
    const data = Buffer.alloc(token.length + 1 + filler, 0x2e);
    data.write(`${token}\n`);
    return {
      is: 'item',
      client: this.options.name,
      order,
      token,
      digest: itemDigest(data),
      keyed,
      sentAt: this.options.record.now(),
      answeredAt: null,
      outcome: 'refused',
      receipt: null,
      attempts: 0,
      data,
      line: keyed ? JSON.stringify({ key: token, data: data.toString('latin1') }) : '',
    };
  }

  private done(item: Pending): void {
    const { data: _bytes, line: _line, ...fate } = item;
    this.options.record.add(fate);
  }

  private async sendUntilCommitted(batch: Pending[]): Promise<void> {
    const { giveUp, prng, urls } = this.options;
    for (
      let open = batch;
      open.length > 0 && !giveUp.aborted;
      open = open.filter(({ outcome }) => outcome !== 'committed')
    ) {
      const body = Buffer.from(open.map(({ line }) => line).join('\n'));
      for (const item of open) item.attempts++;
      const answer = (await this.stream(body)) ?? (await this.post(body, 'application/x-ndjson'));
      if (answer.outcome === 'answered' && (answer.status === 200 || answer.status === 207)) {
        const lines = answer.body.toString('utf8').trim().split('\n');
        if (lines.length !== open.length)
          this.options.record.trouble(
            this.options.name,
            'answer',
            `the response has ${lines.length} lines for ${open.length} items`,
          );
        lines.forEach((line, at) => this.committed(open[at]!, line));
      } else if (answer.outcome === 'unknown' || (answer.outcome === 'answered' && !isRefusal(answer))) {
        for (const item of open) item.outcome = 'unknown';
        if (answer.outcome === 'answered') this.judge(answer);
      }
      if (open.every(({ outcome }) => outcome === 'committed')) return;
      this.at = (this.at + prng.int(1, Math.max(1, urls.length - 1))) % urls.length;
      // Resending big bodies at once would overload the machine.
      await rest(body.length > MIB / 2 ? prng.int(500, 1500) : this.options.pace * prng.int(20, 120), giveUp);
    }
  }

  /** Undefined if the stream has not carried the batch. */
  private async stream(body: Buffer): Promise<HttpAnswer | undefined> {
    const { urls, limitMs, results } = this.options;
    const query = results ? ({ wait: 'result' } as const) : undefined;
    const exchange = this.streams.forAddress(urls[this.at]!, () => ({}))?.send({ query, body });
    if (exchange === undefined) return undefined;
    using _timeout = setTimeout(() => exchange.stream.end(`no answer within ${limitMs} ms`), limitMs);
    return await exchange.answer;
  }

  private async post(body: Buffer, contentType: string): Promise<HttpAnswer> {
    const { urls, limitMs, giveUp } = this.options;
    return sendToRoute('submit', {
      url: urls[this.at]!,
      query: { wait: this.options.results ? 'result' : undefined },
      body,
      headers: { 'content-type': contentType },
      timeoutMs: limitMs,
      connectMs: 1000,
      signal: giveUp,
    });
  }

  /** One line of an answer: a receipt, or an error of this item alone. */
  private committed(item: Pending, line: string): void {
    const { height, index, epoch, error, result, resultUnknown } = JSON.parse(line) as {
      height?: number;
      index?: number;
      epoch?: number;
      error?: { code?: string };
      result?: unknown;
      resultUnknown?: string;
    };
    if (typeof height === 'number' && typeof index === 'number') {
      item.outcome = 'committed';
      item.receipt = { height, index, epoch: epoch ?? 0 };
      item.answeredAt = this.options.record.now();
      const told = resultUnknown === undefined ? { result } : { unknown: resultUnknown };
      if (this.options.results)
        this.options.record.add({ is: 'result', t: item.answeredAt, token: item.token, ...told });
    } else if (error?.code === 'OUTCOME_UNKNOWN') item.outcome = 'unknown';
    else if (!['NOT_LEADER', 'BUSY', 'STOPPING', 'NO_LEADER'].includes(error?.code ?? '')) {
      this.options.record.trouble(this.options.name, 'answer', `${item.token} was answered with ${line.slice(0, 300)}`);
    }
  }

  /** A refusal and 504 mean an outage. Any other status is a fault of the server that answered. */
  private judge(answer: Extract<HttpAnswer, { outcome: 'answered' }>): void {
    if (isRefusal(answer) || answer.status === 504) return;
    this.options.record.trouble(
      this.options.name,
      'answer',
      `a submission was answered with ${answer.status}: ${answer.body.toString('utf8', 0, 300)}`,
    );
  }
}

/**
 * Nothing was accepted. A process of many lanes says so, too, of a lane that it has not started yet or handed on. One
 * that was paused for long says so of a request that it was about to read (408).
 */
function isRefusal({ status, body }: Extract<HttpAnswer, { outcome: 'answered' }>): boolean {
  return status === 503 || status === 408 || /"code":"LANE_(NOT_FOUND|MOVED)"/.test(body.toString('utf8'));
}
