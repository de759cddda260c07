// A caller that keeps an address does not see when a sequencer of another cluster or generation is started there. So it
// may name its chain in `?chain=CLUSTER/LANE`.
import type { SequencerStatus } from '../../core/ports/ports.js';
import { HttpError } from '../../core/routing/envelope.js';

export function refuseOtherChain(
  wanted: string | undefined,
  api: { status(): Pick<SequencerStatus, 'id' | 'cluster' | 'lane'> },
): void {
  if (wanted === undefined) return;
  const { id, cluster, lane } = api.status();
  if (wanted === `${cluster}/${lane}`) return;
  throw new HttpError({
    status: 421,
    code: 'WRONG_CLUSTER',
    message: `${id} serves cluster ${cluster}, lane ${JSON.stringify(lane)}`,
    why: 'the request is for a different cluster or lane',
    next: ['GET /v1/status'],
    retryable: false,
  });
}
