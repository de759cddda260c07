// Nodes that come back from a dump may have forgotten a resize or a replacement. The newest version wins, in a store
// or on any node, so a recovery then takes the members from a store. Pure.
import { namesText } from '../../text/names-text.js';
import { advice } from '../../errors/steps.js';
import { familyOf } from '../../format/chain/generation.js';
import { memberOf, newest, quorumFor, type Configuration } from '../../protocol/configuration.js';
import { hasSameMembers, latestConfiguration } from '../../protocol/provenance.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';
import type { NodeAt } from '../../nodes/discovery/find-lane.js';
import { doubt, type Doubt } from './doubts.js';
import type { RosterEvidence } from './evidence.js';

/**
 * Undefined where the nodes know the members as well as the stores, or have a quorum. Where they know no members at
 * all, those of the default lane count: a store may have no record of a change of members.
 */
export function rememberedConfiguration(
  replies: readonly NodeReply<NodeView>[],
  stores: readonly { cluster: string; config?: string | undefined }[],
  roster: RosterEvidence | undefined,
): Configuration | undefined {
  const views = viewsIn(replies);
  const shown = newest(...views.map(({ config }) => config));
  if (shown === null || views.filter(({ admission }) => admission === 'admitted').length >= quorumFor(shown))
    return undefined;
  const kin = stores.filter(({ cluster }) => views.some((view) => familyOf(view.cluster) === familyOf(cluster)));
  const home = roster?.isOtherLane === false ? roster.home : '';
  const latest = latestConfiguration(shown, home, ...kin.map(({ config = '' }) => config))!;
  return hasSameMembers(latest, shown) ? undefined : latest;
}

/** A member that has not moved is asked where it was found: this process may know it by another name. */
export function membersOf(
  remembered: Configuration,
  replies: readonly NodeReply<NodeView>[],
  found: readonly NodeAt[],
): NodeAt[] {
  const shown = newest(...viewsIn(replies).map(({ config }) => config));
  return remembered.members.map(({ id, url, since }) => {
    const before = memberOf(shown, id);
    return (before !== undefined && before.since === since && found.find((one) => one.id === id)) || { id, url };
  });
}

/**
 * Empty nodes know no members, so the operator's list counts: a chain may go on on other servers. But that list may
 * also be older than a resize.
 */
export function unlistedMembers(stored: Configuration | null, planned: Configuration): Doubt[] {
  const unlisted = (stored?.members ?? []).filter(({ id }) => memberOf(planned, id) === undefined);
  if (unlisted.length === 0) return [];
  const names = namesText(unlisted.map(({ id }) => id));
  const text =
    `a store also lists ${names} as members; the plan does not include those nodes, and the chain ` +
    'can fork if they still have their data';
  const holder = { name: `the unlisted nodes ${names}` };
  const listed = unlisted.map(({ id, url }) => `${id}=${url}`).join(' ');
  const { members } = stored!;
  const shared = planned.members.filter(({ id, url }) => memberOf(stored, id)?.url === url).length;
  // Other servers are no older list. Neither may one exchanged node be: a store may have no record of the change.
  const isOlder = shared > 0 && (shared === planned.members.length || unlisted.length >= quorumFor(stored!));
  const remedy = advice(
    `if these nodes are still members, and this is not a restore drill, add them to your node list: ${listed}`,
  );
  const current = members.map(({ id, url }) => ({ id, url: memberOf(planned, id)?.url ?? url }));
  return [doubt('unread', text, isOlder ? { holder, members: current } : { holder, remedy })];
}

/**
 * A list with only some of the stored addresses may be older than a `node replace`, or may name the successor of a
 * server that the outage destroyed. Only the operator knows which, so this is a warning and not a doubt.
 */
export function addressWarnings(stored: Configuration | null, planned: Configuration): string[] {
  const moved = planned.members.filter(({ id, url }) => (memberOf(stored, id)?.url ?? url) !== url);
  if (moved.length === planned.members.length) return [];
  return moved.map(({ id, url }) => {
    const storedUrl = memberOf(stored, id)!.url;
    return (
      `this plan writes to ${id} at ${url}, but the stores have ${id} at ${storedUrl}; ` +
      `unless you mean to move that node, list it as ${id}=${storedUrl}, and plan again`
    );
  });
}

function viewsIn(replies: readonly NodeReply<NodeView>[]): NodeView[] {
  return replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : []));
}
