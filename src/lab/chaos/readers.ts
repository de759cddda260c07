// The readers, which read during the whole run: the feed of every sequencer, the nodes' streams by quorum, confirmed
// heads, and status. A reader that was cut off continues at the next height. A reader whose next block is no longer
// available starts over under a new name.
import { pause } from '../../core/base/pause.js';
import { systemClock } from '../../core/base/system-clock.js';
import { tailBlocks } from '../../core/read/tail.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import type { NodePort } from '../../core/ports/ports.js';
import { liveBlocks } from '../feed.js';
import { getJson } from '../http-get.js';
import { NODE_READER } from './history.js';
import type { Prng } from './prng.js';
import type { Recorder } from './recorder.js';

const AGAIN_MS = 50;
const ASK_LIMIT_MS = 3000;

/** A sequencer, and where it answers for the lane. */
interface Asked {
  name: string;
  url: string;
}

/** Follows `/v1/blocks?from=` of one sequencer until stopped, also across its restarts. */
export async function readFeedOf(name: string, url: string, record: Recorder, signal: AbortSignal): Promise<void> {
  let next = 1;
  while (!signal.aborted) {
    try {
      for await (const block of liveBlocks(url, next, signal)) {
        record.block(`feed of ${name}`, block);
        next = block.height + 1;
      }
    } catch (error) {
      if (error instanceof SeqError && error.code === 'CHAIN_MISMATCH')
        return record.trouble(name, 'answer', `its block feed is not a valid chain: ${error.message}`);
      // The sequencer was killed, paused or restarted: that is the purpose of the run. What it said counts; its absence
      // does not.
    }
    await rest(AGAIN_MS, signal);
  }
}

/**
 * Follows the nodes' streams by quorum, without sequencers and proxies, as `seq stream tail --follow` does. It starts
 * over after a power cut, which may have taken its last blocks.
 */
export async function readNodes(
  nodes: readonly NodePort[],
  limitMs: number,
  record: Recorder,
  power: { untilCut: AbortSignal },
  end: AbortSignal,
): Promise<void> {
  let from: number | 'floor' = 1;
  for (let session = 1; !end.aborted;) {
    const signal = AbortSignal.any([end, power.untilCut]);
    try {
      for await (const block of tailBlocks({ nodes, limitMs, clock: systemClock, signal, from, follow: true })) {
        if (signal.aborted) break;
        record.block(session === 1 ? NODE_READER : `${NODE_READER} (${session})`, block);
        from = block.height + 1;
      }
    } catch (error) {
      const code = error instanceof SeqError ? error.code : 'BUG';
      if (code === 'CHAIN_MISMATCH') record.trouble(NODE_READER, 'answer', (error as Error).message);
      else if (!(error instanceof SeqError))
        record.trouble(NODE_READER, 'bug', (error as Error).stack ?? String(error));
      // Blocks were trimmed while no quorum could be read; the feeds have them. From the floor on a new sequence of
      // heights begins.
      if (error instanceof SeqError && error.exit !== EXIT.noQuorum) {
        from = 'floor';
        session++;
      }
    }
    await rest(AGAIN_MS * 4, signal);
    if (signal.aborted) {
      from = 'floor';
      session = session + 1;
    }
  }
}

/** Asks for the confirmed head. It mostly asks the presumed leader, because only the leader can confirm it. */
export async function readHeads(
  sequencers: readonly Asked[],
  everyMs: number,
  prng: Prng,
  record: Recorder,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const leader = prng.chance(0.7) ? sequencers.find(({ name: one }) => one === record.leader?.name) : undefined;
    await askHead(leader ?? prng.pick(sequencers), record, signal);
    await rest(everyMs, signal);
  }
}

export async function askHead({ name, url }: Asked, record: Recorder, signal: AbortSignal): Promise<void> {
  const from = record.now();
  const body = await getJson(url, 'getHead', ASK_LIMIT_MS, signal);
  if (body !== undefined) record.add({ is: 'head', from, t: record.now(), who: name, ...headOf(body) });
}

export async function readStatus(of: Asked, everyMs: number, record: Recorder, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await askStatus(of, record, signal);
    await rest(everyMs, signal);
  }
}

/** Returns the height of its store. Null without an answer. */
export async function askStatus({ name, url }: Asked, record: Recorder, signal: AbortSignal): Promise<number | null> {
  const from = record.now();
  const body = await getJson(url, 'getStatus', ASK_LIMIT_MS, signal);
  if (body === undefined) return null;
  if ('relayedFrom' in body) {
    // The height is that of another store, and this sequencer could not end a stall.
    record.answeredAt.delete(name);
    return Number(body['height']);
  }
  const status = { ...headOf(body), role: String(body['role']), leaseMs: Number(body['leaseMs']) };
  record.status({ is: 'status', from, t: record.now(), who: name, ...status });
  record.reported(name, `${status.role}${body['why'] ? `: ${String(body['why'])}` : ''}`);
  return status.height;
}

function headOf(body: { [name: string]: unknown }): { height: number; hash: string; epoch: number } {
  return { height: Number(body['height']), hash: String(body['hash']), epoch: Number(body['epoch']) };
}

export function rest(ms: number, signal: AbortSignal): Promise<void> {
  return pause(systemClock, ms, signal);
}
