// The chains of a running sequencer as the source of a backup, read over its HTTP address.
import { setMaxListeners } from 'node:events';
import { baseUrlProblem } from '../../core/net/base-url.js';
import { LANE_NAME_OR_DEFAULT } from '../../core/text/lane-name.js';
import { advice } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import { BlockTrimmed } from '../../core/ports/trimmed.js';
import { familyOf, generationOf } from '../../core/format/chain/generation.js';
import { callRoute } from '../../core/sequencer-api/call-route.js';
import { askStoreStatus, type SequencerAccess } from '../../core/sequencer-api/sequencer-client.js';
import { HELD_LANE } from '../../core/format/heartbeat/process-lane.js';
import { peerArchive } from '../../core/read/tail-peer.js';
import { peerSnapshots } from '../snapshot/peer.js';
import { mapConcurrently } from '../../core/base/concurrency.js';
import type { BackupSource, SourceChain } from '../../core/backup/source.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';

const LIMIT_MS = 10_000;
const STATUSES_AT_ONCE = 16;

/** Every lane that the process runs. Throws NO_SEQUENCER (69). */
export async function peerSource(address: string, access: SequencerAccess, signal: AbortSignal): Promise<BackupSource> {
  const problem = baseUrlProblem(address);
  if (problem !== undefined)
    throw new SeqError({
      code: 'PEER_URL',
      message: `--http: ${problem}`,
      why: 'the source of a backup is the HTTP address of a sequencer',
      changed: 'nothing',
      next: [advice('--http http://HOST:PORT')],
    });
  const url = address.replace(/\/+$/, '');
  const own = await chainAt(url, access, signal);
  if (typeof own !== 'string' && own.note.lane !== DEFAULT_LANE) return { chains: [own], registry: undefined };
  const reply = await callRoute('listLanes', { url, ...access, timeoutMs: LIMIT_MS, sliding: true, signal });
  // A process that serves the default lane may have named lanes too, which a backup must not silently omit.
  const hasNoOthers = reply.outcome === 'accepted' ? reply.value.wanted === 0 : reply.outcome !== 'unknown';
  if (typeof own !== 'string' && hasNoOthers) return { chains: [own], registry: undefined };
  if (reply.outcome !== 'accepted')
    throw unanswered(url, typeof own === 'string' ? own : 'the sequencer did not list its lanes');
  const { running, wanted } = reply.value;
  if (wanted > running.length)
    throw unanswered(url, `the sequencer runs only ${running.length} of its ${wanted} lanes`);
  setMaxListeners(0, signal);
  const found = await mapConcurrently([HELD_LANE, ...running], STATUSES_AT_ONCE, async (name) => {
    const chain = await chainAt(`${url}/lanes/${encodeURIComponent(name)}`, access, signal);
    if (typeof chain !== 'string') return [chain];
    // Only some processes of a fleet hold the default lane.
    if (name !== HELD_LANE || typeof own !== 'string') throw unanswered(url, `lane ${name}: ${chain}`);
    return [];
  });
  const chains = found.flat();
  // A separate call, because it fails while the process cannot read the registry.
  const all = await callRoute('listLanes', {
    url,
    ...access,
    query: { scope: 'cluster' },
    timeoutMs: LIMIT_MS,
    signal,
  });
  const assigned = (all.outcome === 'accepted' && all.value.assigned) || [];
  return { chains, registry: undefined, otherLanes: assigned.filter((lane) => !running.includes(lane)) };
}

async function chainAt(url: string, access: SequencerAccess, signal: AbortSignal): Promise<SourceChain | string> {
  const answer = await askStoreStatus(url, access, LIMIT_MS, signal);
  if (!answer.answered) return answer.why;
  const { cluster, lane, height, config, firstHeight = 1, keysWholeAt = height } = answer.status;
  if (!LANE_NAME_OR_DEFAULT.test(lane)) return 'the sequencer reports an invalid lane name';
  const feed = peerArchive('', url, { ...access, limitMs: LIMIT_MS, isReplication: true, acceptsRelayed: true });
  return {
    note: { cluster: familyOf(cluster), lane, generation: generationOf(cluster), config: config || undefined },
    first: firstHeight,
    head: height,
    isBackfilling: answer.status.backfillTo !== undefined,
    isBackfillSuspended: answer.status.backfillSuspended,
    async keysWholeAt(first) {
      if (first === firstHeight) return keysWholeAt;
      const now = await chainAt(url, access, signal);
      if (typeof now === 'string') throw unanswered(url, now);
      return now.keysWholeAt(now.first);
    },
    snapshots: peerSnapshots(url, access, signal),
    async *read(from, to) {
      let next = from;
      try {
        for await (const block of feed.read(from, to, signal)) {
          yield block;
          if (++next > to) return;
        }
      } catch (error) {
        signal.throwIfAborted();
        if (error instanceof BlockTrimmed) throw error;
        throw unanswered(url, (error as Error).message);
      }
      signal.throwIfAborted();
      throw unanswered(url, `the sequencer's block feed ended before block ${next}`);
    },
  };
}

function unanswered(url: string, why: string): SeqError {
  return new SeqError({
    code: 'NO_SEQUENCER',
    message: `could not read the chain from the sequencer at ${url}`,
    why,
    changed: 'unknown',
    retryable: true,
    next: [
      advice(
        'run the same command again, or against another sequencer (not through a load balancer); the command adds ' +
          'only the blocks that the backup lacks',
      ),
    ],
  });
}
