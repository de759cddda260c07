// When a host reads the lane registry, and what it logs of it. Each reading also gives the nodes the entries that they
// lack (fleet/keep-registry.ts).
import type { SeqError } from '../base/errors.js';
import { entriesOf, entryText, mergeLanes, type Lanes } from '../fleet/entries.js';
import { clusterIdOf } from '../format/generation.js';
import { LIST_WAS_LOST } from '../format/process-lane.js';
import { keepRegistry, remembersWhole } from '../fleet/keep-registry.js';
import type { RegistryNodes } from '../fleet/registry.js';
import { keepLocks } from '../nodes/keep-locks.js';
import { pause } from '../nodes/pause.js';
import type { Clock } from '../base/ports.js';
import { HOST_TIMES } from '../base/times.js';
import type { HostPorts } from './ports.js';
import type { HostLog } from '../base/log.js';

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

/** Keeps a copy of the registry in the host's store. A recovery reads it when all nodes have lost theirs. */
export class RegistryCopier {
  private kept: Lanes | null = null;

  constructor(private readonly ports: Pick<HostPorts, 'cluster' | 'keepRegistry' | 'roster'>) {}

  /**
   * Adds the entries of the store's copy to a list that was lost once. The recovery may have done without this store,
   * and its lanes would look as if they had never been added.
   */
  withLost(listed: Lanes): Lanes {
    if (!listed.has(LIST_WAS_LOST) || this.kept?.has(LIST_WAS_LOST)) return listed;
    const { cluster = '', entries = [] } = this.ports.roster?.folder().registry ?? {};
    const isOurs = clusterIdOf(cluster) === clusterIdOf(this.ports.cluster.identity.cluster);
    return mergeLanes([entriesOf(isOurs ? entries.filter(({ name }) => !listed.has(name)) : []), listed]);
  }

  keep(lanes: Lanes): void {
    if (lanes === this.kept || lanes.size === 0) return;
    this.kept = lanes;
    const entries = [...lanes.values()].map((entry) => ({ name: entry.name, text: entryText(entry) }));
    // A disk that fails is reported by the lanes. The copy is tried again at the next reading.
    this.ports
      .keepRegistry?.({ cluster: this.ports.cluster.identity.cluster, entries })
      .catch(() => (this.kept = null));
  }
}

/** One reading. `known`: what this process has read before. Null: it cannot be read now, which is logged at `level`. */
export async function keepAndTell(
  at: RegistryNodes,
  known: Lanes,
  log: HostLog,
  level: 'debug' | 'warn',
): Promise<{ lanes: Lanes; whole: boolean } | null> {
  try {
    const { registry, written } = await keepRegistry(at, known);
    // The locks of `seq lock` count by the same incarnations, and so need the same care at the same moments.
    await keepLocks(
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
