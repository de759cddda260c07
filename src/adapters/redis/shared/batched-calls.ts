// The script calls of many lanes over one connection. Calls of one script that are made in the same turn of the event
// loop go as one call (lua/each_lane.lua): renewals, probes, promotions, claims, small blocks. Each lane gets the
// answer that it would have got alone. Nothing is resent.
import type { ScriptName } from '../../../core/protocol/types.js';
import type { Answer, Connection } from '../connection.js';
import { parseErrorReply } from '../error-replies.js';
import { list, readOrUnknown, text, UnreadableReply } from '../replies.js';
import { runScript } from '../wire/run-script.js';
import { eachLaneText, scriptText } from '../script-texts.js';
import type { ScriptParts } from '../scripts.js';

interface Call extends ScriptParts {
  limitMs: number;
  resolve(answer: Answer<unknown>): void;
}

/** A server does nothing else while a script runs. A batch of this size takes it a few milliseconds. */
const MOST_CALLS = 64;
/** A larger payload goes alone: a server checks its memory limit before the first write of a script only. */
const MOST_PAYLOAD_BYTES = 8 * 1024;
/** These are read faster as JSON, even for one lane. */
const LONG_ANSWERS: ReadonlySet<ScriptName> = new Set(['inspect', 'read_lanes']);

export class BatchedCalls {
  /** Each batch has its own. A map that is cleared and filled again keeps all it held until a full collection. */
  private gathered: { scripts: Map<ScriptName, Call[]>; lanes: Set<string> } | null = null;
  private due = false;
  private batches = 0;

  /** Without `isShared`, no other lane can add to a batch, so each call is sent at once. */
  constructor(
    private readonly line: Connection,
    private readonly isShared: boolean,
  ) {}

  /** Resolves with the script's raw reply. A batch has the longest limit of its calls. */
  run(lane: string, script: ScriptName, { keys, args }: ScriptParts, limitMs: number): Promise<Answer<unknown>> {
    // The calls of one lane reach the server in the order in which they were made.
    if (this.gathered?.lanes.has(lane)) this.flush();
    if (!this.isShared || args.some((one) => one.length > MOST_PAYLOAD_BYTES))
      return this.runAlone(script, { keys, args }, limitMs);
    return new Promise((resolve) => {
      const call = { keys, args, limitMs, resolve };
      const { scripts, lanes } = (this.gathered ??= { scripts: new Map(), lanes: new Set() });
      const calls = scripts.get(script) ?? [];
      scripts.set(script, calls);
      lanes.add(lane);
      if (calls.push(call) >= MOST_CALLS) this.flush();
      else this.flushSoon();
    });
  }

  private flushSoon(): void {
    if (this.due) return;
    this.due = true;
    setImmediate(() => {
      this.due = false;
      this.flush();
    });
  }

  private flush(): void {
    for (const [script, calls] of this.gathered?.scripts ?? []) {
      if (calls.length === 1 && !LONG_ANSWERS.has(script)) this.sendAlone(script, calls[0]!);
      else void this.sendTogether(script, calls);
    }
    this.gathered = null;
  }

  private sendAlone(script: ScriptName, call: Call): void {
    void this.runAlone(script, call, call.limitMs).then(call.resolve);
  }

  private runAlone(script: ScriptName, parts: ScriptParts, limitMs: number): Promise<Answer<unknown>> {
    return this.line.run(limitMs, (client, at) => runScript(client, at, scriptText(script), parts));
  }

  private async sendTogether(script: ScriptName, calls: Call[]): Promise<void> {
    const tag = `batch ${(this.batches += 1)}`;
    const all: ScriptParts = { keys: [], args: [tag, String(calls[0]!.keys.length)] };
    for (const { keys, args } of calls) {
      all.keys.push(...keys);
      all.args.push(String(args.length), ...args);
    }
    const limitMs = Math.max(...calls.map((call) => call.limitMs));
    const answer = await this.line.run(limitMs, async (client, at) =>
      tagged(await runScript(client, at, eachLaneText(script), all), tag),
    );
    const read = answer.answered ? repliesIn(answer.value, calls.length) : answer.reply;
    calls.forEach((call, i) => {
      if (read.outcome === 'accepted') call.resolve(read.value[i]!);
      // Nothing ran. The user may lack the keys of one lane alone, and that must not stop the others.
      else if (read.outcome === 'refused' && read.reason === 'NOPERM') this.sendAlone(script, call);
      else call.resolve({ answered: false, reply: read });
    });
  }
}

/** A batch carries configurations, which a lane keeps. Its own tag holds also on a server that refuses PING. */
function tagged(raw: unknown, tag: string): string {
  const json = text(raw);
  if (!json.startsWith(`["${tag}",`)) throw new Error('the reply belongs to another request');
  return json;
}

function repliesIn(json: string, count: number) {
  return readOrUnknown(() => {
    const replies = list(JSON.parse(json)).slice(1);
    if (replies.length !== count) throw new UnreadableReply(`${replies.length} replies to ${count} calls`);
    return { outcome: 'accepted', incarnation: '', value: replies.map(answerOf) };
  });
}

function answerOf(reply: unknown): Answer<unknown> {
  if (Array.isArray(reply)) return { answered: true, value: withLists(reply) };
  return { answered: false, reply: parseErrorReply(text((reply as { err?: unknown }).err)) };
}

/** Lua has one empty table, and its JSON calls it `{}`. Here it is always a list. Changes `values`. */
function withLists(values: unknown[]): unknown[] {
  for (let i = 0; i < values.length; i++) {
    const one = values[i];
    if (typeof one === 'object') values[i] = Array.isArray(one) ? withLists(one) : [];
  }
  return values;
}
