// Reads the rest of a removed lane from the stores that still hold it. Such a lane has no status and no leader, so each
// address is tried in turn. The iteration ends normally only at the requested height or at the lane's final height.
import { SeqError } from '../core/errors/errors.js';
import type { SequencerError } from '../core/net/http-answer.js';
import type { CommittedBlock } from '../core/ports/ports.js';
import { BlockTrimmed } from '../core/ports/trimmed.js';
import { cursorLost } from '../core/format/chain/cursor.js';
import { fetchFromPeer } from '../core/sequencer-api/peer-feed.js';
import { LANE_ADDRESS } from '../core/sequencer-api/sequencer-client.js';
import type { Sequencers } from '../core/submit/sequencers.js';
import type { Range } from './arguments.js';
import { aboveHead, notForReading } from './follow-errors.js';
import { Patience, noSequencer } from './retry.js';

/** Another attempt at the same address would end in the same way. */
const FINAL_CODES: ReadonlySet<string> = new Set(['LANE_REMOVED', 'LANE_NOT_FOUND', 'BLOCK_TRIMMED', 'WRONG_CLUSTER']);

export async function* followRemoved(
  { sequencers, giveUpMs }: { sequencers: Sequencers; giveUpMs: number },
  range: Range,
  signal: AbortSignal,
): AsyncGenerator<CommittedBlock, void, undefined> {
  const { cursor, idleMs, sinceMs = 0 } = range;
  const to = range.to === Infinity ? undefined : range.to;
  const patience = new Patience(giveUpMs, signal);
  let { after } = range;
  while (!signal.aborted) {
    const failures: { error: SeqError; isFinal: boolean }[] = [];
    for (const { url } of await sequencers.ask(signal)) {
      const { token, tls, gateway } = sequencers.access;
      const lane = LANE_ADDRESS.exec(url)?.[0].split('/')[2];
      // A known hash proves the chain by itself, also across a recovery.
      const isAnchored = after.hash !== null || cursor !== undefined;
      const removed = { chain: isAnchored ? undefined : sequencers.cluster && `${sequencers.cluster}/${lane}` };
      let finalHeight = Infinity;
      let refusal: SequencerError | undefined;
      const onOpen = (height = Infinity): void => void (finalHeight = height);
      const onRefusal = (error: SequencerError): void => void (refusal = error);
      try {
        const request = { url, after, to, idleMs, signal, token, tls, gateway, removed, onOpen, onRefusal };
        for await (const block of fetchFromPeer(request)) {
          if (block.height === cursor?.height && block.hash !== cursor.hash) throw cursorLost(cursor, block);
          after = { height: block.height, hash: block.hash };
          if (block.timestamp >= sinceMs) yield block;
          if (signal.aborted) return;
          patience.progress();
        }
        return;
      } catch (error) {
        if (!(error instanceof SeqError) || ['CHAIN_MISMATCH', 'CURSOR_LOST'].includes(error.code)) throw error;
        if (refusal?.code === 'TOKEN_SCOPE') throw notForReading(url, refusal);
        if (range.seen > finalHeight)
          throw cursor ? cursorLost(cursor, { head: finalHeight }) : aboveHead(range, finalHeight);
        if (after.height >= finalHeight) return;
        failures.push({ error, isFinal: FINAL_CODES.has(refusal?.code ?? '') });
      }
    }
    const why = failures.map(({ error }) => `${error.message} (${error.why})`).join('; ');
    if (failures.every(({ isFinal }) => isFinal))
      throw failures.find(({ error }) => error instanceof BlockTrimmed)?.error ?? incomplete(after.height, why);
    if (patience.isOver) throw noSequencer(giveUpMs, why);
    await patience.wait();
  }
}

function incomplete(height: number, why: string): SeqError {
  return new SeqError({
    code: 'LANE_REMOVED',
    message: `the lane is removed, and it is unknown whether it has blocks after height ${height}`,
    why,
    changed: 'nothing',
    next: ['unless the lane was purged, add the other processes that ran it to `urls`'],
  });
}
