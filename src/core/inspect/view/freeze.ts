// A lane's freeze, as the nodes show it. Pure.
import { factOf } from '../../format/heartbeat/presence.js';
import { medianTime } from '../../protocol/fence.js';
import type { Freeze } from '../../protocol/freeze.js';
import type { Epoch, Height, NodeView } from '../../protocol/types.js';

export interface ReportedFreeze extends Freeze {
  /** 0 when the freeze has expired, and no leader has ended it yet. */
  remainingMs: number;
  /** No submitted item commits above this height. Null until the current term has confirmed that. */
  height: Height | null;
}

export function reportFreeze(
  freeze: Freeze | undefined,
  views: readonly NodeView[],
  leader: { id: string; epoch: Epoch } | null,
): ReportedFreeze | undefined {
  if (freeze === undefined) return undefined;
  const [height = null] = views
    .flatMap(({ sequencers }) => sequencers)
    .filter((record) => record.id === leader?.id && factOf(record, 'epoch') === leader.epoch)
    .filter((record) => factOf(record, 'frozenUntilMs') === freeze.untilMs)
    .flatMap((record) => factOf(record, 'frozenHeight') ?? []);
  const remainingMs = Math.max(0, freeze.untilMs - medianTime(views.map(({ timeMs }) => timeMs)));
  return { ...freeze, remainingMs, height };
}
