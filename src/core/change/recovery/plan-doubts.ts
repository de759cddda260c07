// The doubts of a recovery that do not come from comparing two chains (docs/PROTOCOL.md section 8). Pure.
import { advice } from '../../errors/steps.js';
import { factOf } from '../../format/heartbeat/presence.js';
import { forkText, describeRosterStore } from '../../nodes/records/roster-heartbeats.js';
import type { Height } from '../../protocol/types.js';
import { stepsToGainAccess } from '../../sequencer-api/access-denial.js';
import { doubt, passStore, type Doubt } from './doubts.js';
import { hashAt, type Chain } from './evidence.js';
import { blocksText, type Gap } from './gap.js';
import type { RecoveryContext } from './recovery-context.js';

export function abandonedBlocks({ storedHeight, head }: Gap): Doubt {
  const holder = { name: 'the abandoned chain', aboveHeight: storedHeight };
  return doubt('contradiction', `the plan abandons ${blocksText(storedHeight + 1, head)}`, { holder });
}

/** The chain that the plan does not continue has acknowledged items of its own. */
export function forkDoubts({ roster }: RecoveryContext, chain: Chain): Doubt[] {
  const fork = roster?.fork;
  if (fork === undefined) return [];
  const keepsStore = hashAt(chain, fork.head.height) === fork.head.hash;
  const name = keepsStore ? `the chain of generation ${fork.generation} on the nodes` : describeRosterStore(fork.store);
  const holder = {
    name,
    ...(!keepsStore && { owner: fork.store.name }),
    aboveHeight: fork.isExact ? fork.height - 1 : 0,
    isSideOfFork: true,
  };
  return [doubt('contradiction', `the lane has forked: ${forkText(fork)}`, { holder })];
}

/** Nothing shows whether a copy was taken before its sequencer stopped. */
export function copiedStores({ roster }: RecoveryContext): Doubt[] {
  return (roster?.copies ?? []).map((store) =>
    doubt('unread', `only a copy of ${store} was read, not the original`, {
      holder: { name: `the original of ${store}` },
    }),
  );
}

export function damagedJournals({ stores }: RecoveryContext): Doubt[] {
  return stores
    .filter(({ isLossAccepted }) => isLossAccepted === true)
    .map(({ id }) =>
      doubt('unread', `the store of ${id} has a damaged journal, so its last acknowledged blocks may be missing`, {
        holder: { name: `the damaged journal of ${id}` },
      }),
    );
}

/** Sequencers that announce blocks above `height`, and whose stores could not be read. */
export function unasked({ ours, stores }: RecoveryContext, height: Height): Doubt[] {
  const ahead = ours.flatMap(({ view }) => view.sequencers).filter((one) => one.height > height);
  return [...new Map(ahead.map((one) => [one.id, one])).values()].flatMap((record) => {
    const { id, url, height: own } = record;
    const store = stores.find((one) => one.id === id || one.url === url);
    if (store?.chain) return [];
    const host = factOf(record, 'host');
    const dir = factOf(record, 'store');
    const fromDisk =
      host && dir
        ? passStore({ name: id, host, dir })
        : advice(`run this command on the host of ${id}, and pass its store with --store`);
    const remedy = stepsToGainAccess(store ? [store] : [])[0] ?? fromDisk;
    const text = `${id} is running and has ${own} blocks, but cannot be queried (${store?.why ?? 'it has no --http'})`;
    return doubt('unread', text, { holder: { name: `the store of ${id}` }, remedy });
  });
}
