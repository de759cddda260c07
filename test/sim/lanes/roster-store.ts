// What the store of a simulated process keeps for automatic recovery. A write that was not synced dies with the life.
import type { RegistryCopy } from '../../../src/core/ports/ports.js';
import type { LocalStoreChain } from '../../../src/core/change/recovery/read-store.js';
import { genesisHash } from '../../../src/core/format/chain/block.js';
import type { HostPorts } from '../../../src/core/host/ports.js';
import { CLUSTER } from '../../support/memory/virtual-cluster.js';
import type { OneLife } from '../process.js';
import type { FleetHost, SimFleet } from './process.js';

export class RosterDisk {
  text: string | undefined;
  private isCopy = false;
  registry: RegistryCopy | undefined;

  constructor(
    private readonly fleet: SimFleet,
    private readonly host: FleetHost,
  ) {}

  /** Returns what puts it back as it is now. A backup has no roster, and a copy of the folder has one. */
  save(isCopy: boolean): () => void {
    const saved = { text: isCopy ? this.text : undefined, isCopy, registry: this.registry };
    return () => void Object.assign(this, saved);
  }

  ports(life: OneLife): Required<Pick<HostPorts, 'roster' | 'keepRegistry'>> {
    const { clock } = this.fleet;
    const synced = (keep: () => void): Promise<void> =>
      new Promise((resolve) => {
        if (!life.touch()) return;
        clock.after(this.host.seats.at(-1)!.disk.syncMs, () => life.alive && (keep(), life.deliver(resolve)));
      });
    const lanes = (): string[] => this.host.seats.flatMap(({ isOpened, lane }) => (isOpened ? lane.name : []));
    return {
      keepRegistry: (copy) => synced(() => (this.registry = copy)),
      roster: {
        dir: `/stores/${this.host.id}`,
        read: () => (this.text === undefined ? undefined : { text: this.text, isCopy: this.isCopy }),
        write: (text) =>
          synced(() => {
            this.text = text;
            this.isCopy = false;
          }),
        folder: () => ({ lanes: lanes(), registry: this.registry, chainOf: (lane) => this.chainOf(lane) }),
      },
    };
  }

  private chainOf(lane: string): LocalStoreChain | undefined {
    const seat = this.host.seats.find((one) => one.lane.name === lane);
    if (!seat?.isOpened) return undefined;
    const { store, cluster, config } = seat;
    return {
      id: this.host.id,
      url: `/stores/${this.host.id}`,
      cluster,
      config,
      head: () => {
        const height = store.syncedHeight();
        return { height, hash: store.get(height)?.hash ?? genesisHash(CLUSTER, lane) };
      },
      *range(from) {
        for (let height = Math.max(1, from); height <= store.syncedHeight(); height++) yield store.get(height)!;
      },
    };
  }
}
