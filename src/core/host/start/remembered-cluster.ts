// A sequencer that starts on empty nodes. If its store is on the roster of a cluster with automatic recovery, the store
// says which cluster that is, and who its members are.
import { closing } from '../../base/disposable.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { SeqError } from '../../errors/errors.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import { parsePost } from '../../format/node-records/roster-text.js';
import { parseConfiguration, type Member } from '../../protocol/configuration.js';
import { isOn } from '../../protocol/roster.js';
import { readOwnStore, storeDirFor } from './own-store.js';
import { FLEET_STORE, type RememberedCluster, type StartPorts, type StartSettings } from './ports.js';
import type { Listing } from '../../nodes/discovery/identity.js';

/** Null: no store of this sequencer remembers such a cluster on these nodes, or more than one does. */
export async function rememberedCluster(
  listed: Listing,
  settings: StartSettings,
  ports: StartPorts,
): Promise<RememberedCluster | null> {
  const dirOf = (id: string): string => settings.storeDir(id, settings.lanes === '' ? listed.lane : FLEET_STORE);
  const named = clusterIdOf(listed.cluster);
  const found: RememberedCluster[] = [];
  for (const dir of new Set([dirOf(named), ...settings.formerStores()])) {
    try {
      await using folder = closing(ports.readStore(dir));
      const said = parsePost(folder.roster ?? '');
      if (said === null || said === 'newer' || !isOn(said.post.roster) || dir !== dirOf(said.cluster)) continue;
      const { home } = said.post.roster;
      const chain = folder.chainOf(listed.lane);
      const members = parseConfiguration(home.config)?.members;
      if (members === undefined || (listed.lane !== DEFAULT_LANE && !chain) || ![said.cluster, ''].includes(named))
        continue;
      // A store that nobody has named may be that of a cluster on other servers.
      if (dir !== dirOf(named) && !members.some(({ url }) => listed.nodes.some((node) => node.url === url))) continue;
      const generation = Math.max(chain?.generation ?? 0, listed.lane === DEFAULT_LANE ? home.generation : 0);
      const cluster = `${chain?.cluster ?? said.cluster}.${generation}`;
      const config = (generation === chain?.generation && chain.config) || home.config;
      found.push({ cluster, members, config });
    } catch (error) {
      // What is wrong with its own store is told when that is opened.
      if (!(error instanceof SeqError)) throw error;
    }
  }
  return found.length === 1 ? found[0]! : null;
}

/** The members that the store last knew, if a leader has given one of them an address that the list lacks. */
export async function movedMembers(
  listed: Listing,
  settings: StartSettings,
  ports: Pick<StartPorts, 'readStore'>,
): Promise<readonly Member[] | undefined> {
  const config = await readOwnStore(
    ports,
    storeDirFor(settings, listed),
    (folder) => folder.chainOf(listed.lane)?.config,
  );
  const members = parseConfiguration(config ?? '')?.members;
  const isMoved = ({ url, since }: Member): boolean =>
    since !== undefined && !listed.nodes.some((node) => node.url === url);
  return members?.some(isMoved) ? members : undefined;
}
