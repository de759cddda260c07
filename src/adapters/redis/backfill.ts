// Sends a batch of committed blocks to one server, for a repair or an admission (docs/PROTOCOL.md section 8).
import type { BackfillBatch } from '../../core/ports/ports.js';
import { noAnswer } from '../../core/protocol/no-answer.js';
import type { NodeCall, ReplyTo, ScriptName } from '../../core/protocol/types.js';
import { unknown, type Answer, type Connection } from './connection.js';
import { parseErrorReply } from './error-replies.js';
import { scriptText } from './script-texts.js';
import { blockArguments, keysAndArguments, type ScriptContext, type ScriptParts } from './scripts.js';
import { evalScript, isNoScript, loadScript } from './wire/run-script.js';
import { isErrorReply, type Wire } from './wire/wire.js';

type WriteReply = ReplyTo<Extract<NodeCall, { script: 'write_block' }>>;

export interface BackfillTarget {
  connection: Connection;
  context: ScriptContext;
  parseReply(script: ScriptName, answer: Answer<unknown>): WriteReply;
}

/** Redis checks `maxmemory` only before the first write of a script, so one call may exceed it by this much. */
const MAX_COMBINED_BYTES = 128 * 1024;

/** The script that a bulk connection has loaded. One SCRIPT LOAD is enough for the backfills of all its lanes. */
const loadedOn = new WeakMap<Wire, ScriptName>();

/** Resolves with one reply for each block, up to the first that is not accepted. */
export async function sendBackfill(
  target: BackfillTarget,
  batch: BackfillBatch,
  timeoutMs: number,
): Promise<WriteReply[]> {
  const { blocks, nonce } = batch;
  const [first, ...later] = blocks;
  if (first === undefined) return [];
  const script = nonce === undefined ? 'write_block' : 'backfill';
  const partsOf = (one: typeof first): ScriptParts => keysAndArguments(callOf(batch, one), target.context);
  const bytes = blocks.reduce((sum, { block }) => sum + block.data.byteLength, 0);
  if (nonce === undefined || later.length === 0 || bytes > MAX_COMBINED_BYTES)
    return pipeline(target, script, blocks.map(partsOf), timeoutMs);
  // For small blocks, the script's checks of the server cost far more than the append, so one call carries them all.
  const startedAt = performance.now();
  const combined = partsOf(first);
  for (const { block, entryEpoch } of later) combined.args.push(...blockArguments(block, entryEpoch));
  const reply = (await pipeline(target, script, [combined], timeoutMs))[0]!;
  if (reply.outcome === 'unknown') return [reply];
  if (reply.outcome === 'accepted') return blocks.map(({ block }) => ({ ...reply, value: { head: block.height } }));
  // The refusal has changed nothing. The node may have some of the blocks, and each block has its own reply.
  return pipeline(target, script, blocks.map(partsOf), Math.max(0, timeoutMs - (performance.now() - startedAt)));
}

function callOf(batch: BackfillBatch, { block, entryEpoch }: BackfillBatch['blocks'][number]): NodeCall {
  const { owner, epoch, ttlMs, mode, nonce, challenge } = batch;
  if (nonce === undefined) return { script: 'write_block', owner, epoch, ttlMs, mode, block, entryEpoch };
  return { script: 'backfill', owner, epoch, nonce, ...(challenge !== undefined && { challenge }), block, entryEpoch };
}

async function pipeline(
  target: BackfillTarget,
  script: ScriptName,
  calls: readonly ScriptParts[],
  timeoutMs: number,
): Promise<WriteReply[]> {
  const answers: Answer<unknown>[] = [];
  const outcome = await target.connection.run(timeoutMs, async (client, at) => {
    if (loadedOn.get(client) !== script) {
      at.step = 'load';
      await loadScript(client, scriptText(script));
      loadedOn.set(client, script);
    }
    at.step = 'call';
    const send = async (parts: ScriptParts, index: number): Promise<void> => {
      answers[index] = await evaluate(client, script, parts);
    };
    await Promise.all(client.together(() => calls.map(send)));
  });
  // The timeout or a lost connection may cut a batch short. Earlier replies are known; the next one is not.
  const missing = outcome.answered ? { answered: false as const, reply: noAnswer('call', timeoutMs) } : outcome;
  const replies: WriteReply[] = [];
  for (const index of calls.keys()) {
    replies.push(target.parseReply(script, answers[index] ?? missing));
    if (replies.at(-1)!.outcome !== 'accepted') break;
  }
  return replies;
}

async function evaluate(client: Wire, script: ScriptName, parts: ScriptParts): Promise<Answer<unknown>> {
  try {
    return { answered: true, value: await evalScript(client, scriptText(script), parts) };
  } catch (error) {
    if (!isErrorReply(error)) throw error;
    if (!isNoScript(error)) return { answered: false, reply: parseErrorReply(error.message) };
    // Nothing ran, and the next batch loads the script again.
    loadedOn.delete(client);
    return { answered: false, reply: unknown('load', "the server's cached Lua scripts were flushed") };
  }
}
