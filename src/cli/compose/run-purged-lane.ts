// `seq run --lane NAME` cannot start once its lane is removed, so no host would ever give that store the lane's purge
// mark. The refused start therefore applies the mark itself, by the same rule. It writes nothing to the nodes.
import type { SeqLog } from '../../adapters/log/log.js';
import { closing } from '../../core/base/disposable.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { Tombstone } from '../../core/ports/tombstones.js';
import { entryText } from '../../core/fleet/entries.js';
import { chainToDelete } from '../../core/fleet/purge-mark.js';
import { readRegistry, votersOf } from '../../core/fleet/registry.js';
import { clusterIdOf } from '../../core/format/chain/generation.js';
import { areSameServers, lineageOf } from '../../core/nodes/records/lineage.js';
import { poll } from '../../core/base/pause.js';
import type { Surroundings } from '../cluster/settings.js';
import type { RunSettings } from '../run/settings.js';
import { openCluster, type Cluster } from './open-cluster.js';
import type { RunMachine } from './run-machine.js';
import { openRunStore } from './run-store.js';

const POLL_MS = 50;
/** The next start continues a deletion that takes longer. */
const DELETION_TIMEOUT_MS = 60_000;

interface RefusedStart {
  around: Surroundings;
  settings: RunSettings;
  machine: RunMachine;
  log: SeqLog;
  signal: AbortSignal;
}

/** Does nothing unless the lane is purged. Throws SeqError if the registry or the store cannot be read. */
export async function deletePurgedLane(start: RefusedStart): Promise<void> {
  const { around, settings, machine, log, signal } = start;
  const { clock } = machine;
  const { lane, ...given } = around.clusterSettings();
  const home = await openCluster(
    { ...around, clusterSettings: () => ({ ...given, lane: DEFAULT_LANE, cluster: '' }) },
    { machine, seeksNodes: settings.seeksNodes, signal },
  );
  const { cluster } = home.identity;
  const mark = await confirmedMark(home, lane, start).finally(() => home.close());
  if (mark === undefined) return;
  await using store = closing(await openRunStore(machine, settings, { cluster, lane }, log, signal));
  const copy = store.removals.registryBlob() ?? { cluster, entries: [] };
  await store.keepRegistry({ ...copy, entries: copy.entries.filter(({ name }) => name !== lane) }, [mark]);
  const limits = { everyMs: POLL_MS, endAt: clock.now() + DELETION_TIMEOUT_MS };
  await poll({ clock, signal }, limits, async () => store.removals.erasing().length === 0 || undefined);
}

async function confirmedMark(
  { nodes, clock, nodeTimeoutMs, identity: { cluster } }: Cluster,
  lane: string,
  { machine, settings }: RefusedStart,
): Promise<Tombstone | undefined> {
  const registry = await readRegistry({ nodes, clock, limitMs: nodeTimeoutMs }, { part: 'named', names: [lane] });
  const entry = registry.lanes.get(lane);
  if (entry?.purge === undefined) return undefined;
  await using folder = closing((await machine.storeReader())(settings.storeDir(clusterIdOf(cluster), lane)));
  const chain = folder.chainOf(lane);
  if (chain === undefined) return folder.tombstones?.get(lane);
  // On other servers, the mark may be that of a restore drill.
  if (!areSameServers(lineageOf({ config: chain.config ?? '' })?.urls ?? [], registry.urls)) return undefined;
  const registries = votersOf(registry).map(({ lanes }) => lanes);
  const purge = chainToDelete(entry, { cluster, members: registry.members, registries, heldChain: chain.cluster });
  return purge === chain.cluster ? { name: lane, text: entryText(entry), purge } : undefined;
}
