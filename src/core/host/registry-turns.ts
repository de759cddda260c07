// When a host reads the lane registry, and what it logs of it. Each reading also gives the nodes the entries that they
// lack (fleet/keep-registry.ts).
import type { SeqError } from '../errors/errors.js';
import type { Lanes } from '../fleet/entries.js';
import { keepRegistry, remembersWhole } from '../fleet/keep-registry.js';
import type { RegistryNodes } from '../fleet/registry.js';
import { vouchForLocks } from '../nodes/records/keep-locks.js';
import { pause } from '../base/pause.js';
import type { Clock } from '../ports/ports.js';
import { HOST_TIMES } from '../timings/times.js';
import type { StoredRegistry } from './registry/stored-registry.js';
import type { HostLog } from '../ports/log.js';

/** After a change of a node, the registry is read at most this many times in quick succession. */
const QUICK_TURNS = 20;

export class RegistryTurns {
  private waker = new AbortController();
  private quick = 0;

  constructor(private readonly clock: Clock) {}

  soon(): void {
    this.waker.abort();
  }

  /** `whole`: every member remembers. A node that is just coming back may not be known to the others yet. */
  async next(ms: number, whole: boolean, signal: AbortSignal): Promise<void> {
    const again = !whole && this.quick > 0;
    if (again) this.quick -= 1;
    await pause(this.clock, again ? HOST_TIMES.registryRetryMs : ms, signal, this.waker.signal);
    if (!this.waker.signal.aborted) return;
    this.waker = new AbortController();
    this.quick = QUICK_TURNS;
  }
}

/** One reading. `known`: what this process has read before. Null: it cannot be read now, which is logged at `level`. */
export async function keepAndTell(
  at: RegistryNodes & { cluster: string },
  known: Lanes,
  stored: StoredRegistry,
  log: HostLog,
  level: 'debug' | 'warn',
): Promise<{ lanes: Lanes; whole: boolean } | null> {
  try {
    // The RemovalFollower restores removed names, by stricter rules.
    const own = stored.usesTombstones ? new Map([...known].filter(([, { state }]) => state !== 'removed')) : known;
    const { registry, written } = await keepRegistry(at, own, stored.scope(known), { isUrgent: true });
    stored.noteReading(registry, at.cluster);
    // The locks of `seq lock` count by the same incarnations, and so need the same care at the same moments.
    await vouchForLocks(
      [...registry.answers.values()].map(({ port }) => port),
      at,
    );
    for (const [node, count] of written)
      if (count > 0)
        log.line('info', `restored ${count} missing entries of the lane registry on ${node}`, { node, event: 'lanes' });
    return { lanes: registry.lanes, whole: remembersWhole(registry) };
  } catch (error) {
    const { message, code } = error as SeqError;
    log.line(level, `cannot read the lane registry: ${message}`, { code }, `lanes ${code}`);
    return null;
  }
}
