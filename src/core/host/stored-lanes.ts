// Reads the lanes that a host's store holds and that the host does not run (docs/HTTP.md, "Removed lanes"). The
// registry is read from a quorum for each reader, because the store may not have learned of a purge yet.
import { DEFAULT_LANE } from '../text/default-lane.js';
import { SeqError } from '../errors/errors.js';
import { isLaneName } from '../text/lane-name.js';
import type { CommittedBlock, NodePort } from '../ports/ports.js';
import { BlockTrimmed } from '../ports/trimmed.js';
import type { LocalStoreFolder, LocalStoreChain } from '../change/recovery/read-store.js';
import { readRegistry, type Registry } from '../fleet/registry.js';
import { clusterIdOf } from '../format/chain/generation.js';
import { findLane, openFound } from '../nodes/discovery/find-lane.js';
import { parseConfiguration } from '../protocol/configuration.js';
import type { Height } from '../protocol/types.js';
import type { StoredLane } from './directory.js';
import type { HostPorts } from './ports.js';

type Ports = Pick<HostPorts, 'clock' | 'cluster' | 'removals' | 'roster' | 'snapshots'>;

export class StoredLanes {
  /** Opening the folder reads every lane, and `chainOf` always sees the current state. */
  private folder: LocalStoreFolder | undefined;

  constructor(
    private readonly ports: Ports,
    private readonly members: () => readonly NodePort[],
  ) {}

  /** Undefined if the store has no such chain, or the lane may be purged. Throws if the registry cannot be read. */
  async open(lane: string): Promise<StoredLane | undefined> {
    if (this.chainOf(lane) === undefined) return undefined;
    const registry = lane === DEFAULT_LANE ? undefined : await this.lookUp(lane);
    const newest = registry?.highest.get(lane);
    const chain = this.chainOf(lane);
    if (chain === undefined || newest?.purge !== undefined || newest?.state === 'newer') return undefined;
    return {
      lane,
      cluster: chain.cluster,
      entry: registry?.lanes.get(lane),
      firstHeight: chain.first?.() ?? 1,
      height: chain.head().height,
      maxBlockBytes: (parseConfiguration(chain.config ?? '')?.settings ?? this.ports.cluster.agreed).maxBlockBytes,
      config: chain.config,
      read: (from) => this.read(lane, chain, from),
      snapshots: this.ports.snapshots?.({ cluster: chain.cluster, lane }).folder,
    };
  }

  private chainOf(lane: string): LocalStoreChain | undefined {
    if (lane !== DEFAULT_LANE && !isLaneName(lane)) return undefined;
    const chain = (this.folder ??= this.ports.roster?.folder())?.chainOf(lane);
    return chain && clusterIdOf(chain.cluster) === clusterIdOf(this.ports.cluster.identity.cluster) ? chain : undefined;
  }

  /** The registry is on the members of the default lane, which a host with `--lane` has not opened. */
  private async lookUp(lane: string): Promise<Registry> {
    const { cluster, clock } = this.ports;
    const read = (nodes: readonly NodePort[]): Promise<Registry> =>
      readRegistry({ nodes, limitMs: cluster.limitMs, clock }, { part: 'named', names: [lane] });
    if (cluster.identity.lane === DEFAULT_LANE) return read(this.members());
    await using nodes = await openFound(cluster, await findLane({ ...cluster, clock }, DEFAULT_LANE));
    return await read(nodes);
  }

  private *read(lane: string, chain: LocalStoreChain, from: Height): Generator<CommittedBlock> {
    this.rejectIfPurged(lane);
    const first = chain.first?.() ?? 1;
    // Even with an unfinished backfill, no block is on its way into a lane that does not run.
    if (Math.max(1, from) < first) throw new BlockTrimmed(from, first, "this sequencer's store");
    for (const block of chain.range(from)) {
      yield block;
      this.rejectIfPurged(lane);
    }
  }

  private rejectIfPurged(lane: string): void {
    if (this.ports.removals?.tombstones.get(lane)?.purge === undefined) return;
    const why = 'seq lane rm --purge deletes the blocks of a lane';
    throw new SeqError({ code: 'LANE_REMOVED', message: `lane ${lane} was purged`, why, changed: 'nothing', next: [] });
  }
}
