// Maps a sequencer's status to the JSON of the routes that show it.
import type { SequencerApi, SequencerStatus } from '../../../core/ports/ports.js';
import type { Body } from '../../../core/format/http/bodies.js';
import { STREAM_FEATURE } from '../../../core/format/http/frames.js';
import { presentBody } from '../../../core/format/http/present-body.js';
import type { Provenance } from '../../../core/protocol/provenance.js';
import { maxItemBytes, MAX_KEY_BYTES, type HttpLimits } from '../limits/limits.js';

export function presentStatus(api: SequencerApi, limits: HttpLimits, takesStreams: boolean): Body<'Status'> {
  const status = api.status();
  const { inbox } = status;
  const { maxBlockBytes, maxBatchItems, maxBodyBytes, maxFeeds } = limits;
  return presentBody('Status', {
    id: status.id,
    role: status.role,
    cluster: status.cluster,
    lane: status.lane,
    height: status.height,
    hash: status.hash,
    firstHeight: status.firstHeight,
    keysFrom: status.keysFrom,
    epoch: status.epoch,
    leaseMs: status.leaseMs,
    leader: presentLeader(status.leader),
    seenHeight: status.seenHeight,
    ready: status.ready,
    why: status.why,
    blocked: status.blocked,
    nodes: status.nodes.map(({ id, state, why }) => ({ id, state, why })),
    config: status.config,
    inbox: { items: inbox.items, bytes: inbox.bytes, limitBytes: inbox.limitBytes },
    startedAtMs: status.startedAtMs,
    loopAgeMs: status.loopAgeMs,
    dedupWindow: presentDedupWindow(api),
    keysWholeAt: status.keysWholeAt,
    backfillTo: status.backfillTo,
    backfillSuspended: status.backfillSuspended,
    canTakeOver: status.canTakeOver,
    fence: status.fence,
    frozenUntilMs: status.frozenUntilMs,
    lossless: status.lossless,
    provenance: presentProvenance(status.provenance),
    limits: {
      maxBlockBytes,
      maxItemBytes: maxItemBytes(maxBlockBytes, MAX_KEY_BYTES),
      maxKeyBytes: MAX_KEY_BYTES,
      maxBatchItems,
      maxBodyBytes,
      maxFeeds,
    },
    features: takesStreams ? ['chain', 'after', STREAM_FEATURE] : ['chain', 'after'],
    relayedFrom: undefined,
  });
}

export function presentDedupWindow(api: SequencerApi): Body<'Status'>['dedupWindow'] {
  const window = api.dedupWindow?.();
  return window ? { lengthMs: window.lengthMs, evictedHeight: window.height } : null;
}

export function presentLeader(leader: SequencerStatus['leader']): Body<'Status'>['leader'] {
  return leader && { id: leader.id, epoch: leader.epoch, url: leader.url };
}

export function presentProvenance(provenance: Provenance | undefined): Body<'Status'>['provenance'] {
  return provenance && { generation: provenance.generation, timeUs: provenance.timeUs };
}
