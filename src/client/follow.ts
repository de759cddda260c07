// Reads blocks from any reachable sequencer, each height once and each linked to the one before. When a feed ends or
// hangs, the client opens another one after the last block, and its first block must link to that block. So a sequencer
// of another chain is detected at its first block, and none of its blocks reaches the caller.
import { findTimeStart, isSince, type TimeStart } from '../core/base/time-search.js';
import { BlockTrimmed } from '../core/ports/trimmed.js';
import { cursorLost, MOST_AHEAD } from '../core/format/chain/cursor.js';
import { genesisHash } from '../core/format/chain/block.js';
import { SeqError } from '../core/errors/errors.js';
import { familyOf } from '../core/format/chain/generation.js';
import type { SequencerError } from '../core/net/http-answer.js';
import { fetchFromPeer } from '../core/sequencer-api/peer-feed.js';
import { hostOf } from '../core/sequencer-api/sequencer-probes.js';
import type { StatusAnswer } from '../core/sequencer-api/sequencer-client.js';
import type { CommittedBlock } from '../core/ports/ports.js';
import type { Height } from '../core/protocol/types.js';
import { onAbort } from '../core/submit/on-abort.js';
import { whyNobody, type Sequencers } from '../core/submit/sequencers.js';
import type { Range } from './arguments.js';
import { withClientAdvice } from './errors.js';
import { aboveHead, notForReading } from './follow-errors.js';
import { followRemoved } from './follow-removed.js';
import type { Heads } from './head.js';
import { Patience, noSequencer } from './retry.js';
import { remoteTimestamps } from './since.js';

/** A feed that fails within this time was refused, not idle. */
const OPEN_MS = 1000;
/** Transient errors: another feed of the same sequencer, or another sequencer, may succeed. */
const PASSING = new Set(['PEER_UNREACHABLE', 'PEER_SPOKE_GARBAGE']);

type Up = Extract<StatusAnswer, { answered: true }>;

export interface Sources {
  sequencers: Sequencers;
  heads: Heads;
  giveUpMs: number;
}

export async function* followBlocks(sources: Sources, range: Range): AsyncGenerator<CommittedBlock, void, undefined> {
  if (range.signal?.aborted) return;
  const stop = new AbortController();
  const unwatch = range.signal && onAbort(range.signal, () => stop.abort());
  try {
    yield* readFeeds(sources, range, stop.signal);
  } catch (error) {
    if (!stop.signal.aborted) throw withClientAdvice(error, sources.sequencers);
  } finally {
    unwatch?.();
  }
}

async function* readFeeds(
  { sequencers, heads, giveUpMs }: Sources,
  range: Range,
  signal: AbortSignal,
): AsyncGenerator<CommittedBlock, void, undefined> {
  const patience = new Patience(giveUpMs, signal);
  /** Addresses whose sequencer does not have the next block any more, and what it said. */
  const lacking = new Map<string, SeqError>();
  let at = range.after;
  let start: TimeStart | undefined;
  let trouble = '';
  /** The address that failed last: any other one is tried before it. */
  let failed = '';
  /** Whether a confirmed head was below the cursor once already. */
  let wasAhead = false;
  while (!signal.aborted && at.height < range.to) {
    const answers = await sequencers.ask(signal);
    const hopeless = sequencers.hopeless(answers);
    if (hopeless?.code === 'LANE_REMOVED' && range.readsRemoved)
      return yield* followRemoved({ sequencers, giveUpMs }, { ...range, after: at }, signal);
    if (hopeless) throw new SeqError({ ...hopeless, changed: 'nothing' });
    const source = sourceOf(answers, at.height, lacking, failed);
    // Only a confirmed head proves that a block does not exist: the sequencers that answer may lag.
    const needed = Math.max(at.height, range.seen);
    const mayBeAhead =
      source && at === range.after && answers.every((one) => !one.answered || one.status.height < needed);
    const head = (mayBeAhead ? (await heads.once(signal))?.head?.height : undefined) ?? Infinity;
    const isAhead = head < needed;
    if (isAhead && range.cursor) {
      // A reader of the nodes sees a block before its leader does, so a cursor one block above the head counts as lost
      // only the second time.
      if (wasAhead || head < needed - 1) throw cursorLost(range.cursor, { head });
      wasAhead = true;
      await patience.wait();
      continue;
    }
    if (isAhead && (head < range.seen || needed - head > MOST_AHEAD || patience.isOver)) throw aboveHead(range, head);
    if (source) {
      const { url, status } = source;
      if (at.height === 0 && at.hash === null)
        at = { height: 0, hash: genesisHash(familyOf(status.cluster), status.lane) };
      const { height } = at;
      const idleMs = isAhead ? Math.min(range.idleMs, Math.max(1, patience.leftMs)) : range.idleMs;
      const openedAt = performance.now();
      let refusal: SequencerError | undefined;
      const onRefusal = (error: SequencerError): void => sequencers.forwarding.noteMove(url, (refusal = error));
      let hasOpened = false;
      const onOpen = (): void => {
        hasOpened = true;
        sequencers.turns.recordDelivered();
      };
      const { token, tls, gateway } = sequencers.access;
      const to = range.to === Infinity ? undefined : range.to;
      try {
        if (range.sinceMs !== undefined && start === undefined) {
          const call = { url, ...sequencers.access, timeoutMs: idleMs, signal };
          start = await findTimeStart(remoteTimestamps(status, call, onRefusal), range.sinceMs);
          if (start.height > 1) at = { height: start.height - 1, hash: null };
          patience.progress();
        }
        const feed = fetchFromPeer({ url, after: at, to, idleMs, signal, token, tls, gateway, onRefusal, onOpen });
        for await (const block of feed) {
          if (block.height === range.cursor?.height && block.hash !== range.cursor.hash) {
            // A sequencer that a recovery has left behind proves nothing. One whose generation has a quorum does.
            await heads.confirmed(signal);
            throw cursorLost(range.cursor, block);
          }
          at = { height: block.height, hash: block.hash };
          if (start === undefined || isSince(start, block)) yield block;
          if (signal.aborted) return;
          // The time that the caller has spent on the block does not count as time without progress.
          patience.progress();
          if (lacking.size > 0) lacking.clear();
        }
        continue;
      } catch (error) {
        if (signal.aborted || !(error instanceof SeqError)) throw error;
        if (!hasOpened && refusal === undefined && !gateway?.findRefusal(hostOf(url))) sequencers.turns.recordLost(url);
        if (refusal?.code === 'TOKEN_SCOPE') throw notForReading(url, refusal);
        // The token was removed here. The next question for a status shows whether the others still take it.
        const isTokenGone = refusal?.code === 'TOKEN_NEEDED';
        // An error after this feed has delivered a block is transient: the sequencer's next feed may continue.
        if (error.code === 'PEER_LACKS_BLOCKS' || error instanceof BlockTrimmed) {
          if (at.height === height && !isTokenGone) lacking.set(url, error);
        } else if (!PASSING.has(error.code)) throw error;
        if (isAhead && patience.isOver) continue;
        // A lane without work makes no blocks. Waiting at its head is not a failure while it has a leader.
        const stayedOpen = performance.now() - openedAt >= Math.min(OPEN_MS, idleMs / 2);
        if (stayedOpen && !isAhead && isLedAt(source, at.height)) patience.progress();
        failed = url;
        trouble = `${error.message} (${error.why})`;
      }
    }
    const none = answers.every(({ url }) => lacking.has(url)) || (patience.isOver && lacking.size > 0);
    if (none) throw [...lacking.values()].sort((a, b) => firstHeightOf(a) - firstHeightOf(b))[0]!;
    if (patience.isOver) throw noSequencer(giveUpMs, source ? trouble : whyNobody(answers));
    await patience.wait();
  }
}

function firstHeightOf(error: SeqError): Height {
  return error instanceof BlockTrimmed ? error.firstHeight : Number.MAX_SAFE_INTEGER;
}

function isLedAt({ status }: Up, height: Height): boolean {
  return status.height <= height && (status.role === 'leader' || status.leader !== null);
}

/** The leader, or else the sequencer with the highest block, among those that may have the block after `height`. */
function sourceOf(
  answers: readonly StatusAnswer[],
  height: Height,
  lacking: ReadonlyMap<string, unknown>,
  failed: string,
): Up | undefined {
  const able = answers.filter((answer): answer is Up => answer.answered && !lacking.has(answer.url));
  // The leader has each new block first.
  const leads = ({ status }: Up) => Number(status.role === 'leader');
  const rank = ({ url, status }: Up) => (url === failed ? 0 : 2) + (status.height > height ? 1 : 0);
  return able.sort((a, b) => rank(b) - rank(a) || leads(b) - leads(a) || b.status.height - a.status.height)[0];
}
