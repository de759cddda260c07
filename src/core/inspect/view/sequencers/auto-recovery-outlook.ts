// Would the cluster come back by itself if everything lost power now, and all that runs now came back? It is judged by
// the posts of the stores (docs/PROTOCOL.md section 8). Pure. What was not read is unknown, never a yes.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { namesText } from '../../../text/names-text.js';
import { HOST_TIMES } from '../../../timings/times.js';
import { replaces } from '../../../format/chain/generation.js';
import { absentStores, type RosterReading } from '../../../nodes/records/roster-heartbeats.js';
import { isMember, isOn, openForks } from '../../../protocol/roster.js';
import type { FaultId } from '../text/fault-id.js';
import { verb } from '../text/words.js';

export interface AutoRecoveryOutlook {
  recovers: boolean | null;
  why: string;
  /** What `why` describes, if findings may describe it too. */
  faults?: FaultId[];
}

export interface AutoRecoveryFacts {
  lane: string;
  /** The lane's agreed setting, as the nodes show it. */
  isAgreed: boolean | undefined;
  /** A quorum of the nodes has answered. */
  isAnswered: boolean;
  /** A node knows the lane. Otherwise only the stores know its settings. */
  isKnown: boolean;
  wasRemoved?: boolean;
  /** Members that hold another chain, which no recovery overwrites. */
  foreign?: readonly string[];
  /** Undefined: the posts were not read. */
  seen: RosterReading | undefined;
  /** By the nodes' clocks. */
  nowMs: number;
}

/** A store that runs posts twice in this time. */
export const LATE_HEARTBEAT_MS = 2 * HOST_TIMES.recovery.turnMs + 100;

const no = (why: string, faults?: FaultId[]): AutoRecoveryOutlook => ({
  recovers: false,
  why,
  ...(faults && { faults }),
});
const unknown = (why: string): AutoRecoveryOutlook => ({ recovers: null, why });

export function predictAutoRecovery(facts: AutoRecoveryFacts): AutoRecoveryOutlook {
  const { lane, isAgreed, isAnswered, isKnown, wasRemoved, foreign = [], seen, nowMs } = facts;
  if (wasRemoved) return no('the lane was removed');
  if (!isAnswered) return unknown('fewer than a quorum of nodes respond');
  const isOfRoster = lane === DEFAULT_LANE || seen?.posts.some(({ lost }) => lost.includes(lane));
  if (!isKnown && !(seen?.roster.switched && isOfRoster)) return unknown('the nodes have no data for this lane');
  if (seen === undefined && isAgreed) return unknown('the list of registered stores was not read');
  if (seen === undefined || (!isAgreed && !isOn(seen.roster))) return no('automatic recovery is off');
  if (seen.trouble !== '') return unknown(`the list of registered stores cannot be read: ${seen.trouble}`);
  const { roster } = seen;
  const forked = [...openForks(roster).keys()].map((name) => name || 'the default lane');
  if (forked.length > 0) return no(`${namesText(forked)} has forked`);
  const running = seen.posts.filter(({ id, isLive }) => isLive && roster.stores.has(id));
  const absent = absentStores({ roster, posts: running.filter(({ hasStopped }) => !hasStopped) });
  // STORE_ABSENT has the paths, which would push the tables off a small screen here.
  const offline = absent.map(({ id, name }) => `store ${id} of ${name}`);
  const absences = absent.map(({ name }) => `absence ${name}` as const);
  if (absent.length > 0) return no(`${namesText(offline)} ${verb(absent, 'is', 'are')} offline`, absences);
  if (running.length === 0) return no('no sequencer is running');
  if (!running.every((post) => isOn(post.roster))) return no('automatic recovery is not on in every store');
  if (!running.some((post) => isMember(post, roster))) return no('no running sequencer has a registered store');
  if (running.some((post) => post.roster.home.config === '')) return no('a store has not saved the list of nodes yet');
  if (foreign.length > 0) return no(`${namesText(foreign)} may restart with the data of another chain`);
  const [doubted, doubt] = running.flatMap(({ doubts }) => [...doubts])[0] ?? [];
  if (doubt !== undefined) return no(doubted === lane ? doubt : `${doubted || 'the default lane'}: ${doubt}`);
  const lacking = (running[0]!.lacks ?? []).filter((lane) => running.every(({ lacks }) => lacks?.includes(lane)));
  if (lacking.length > 0) {
    const lanes = namesText(lacking.map((lane) => lane || 'the default lane'));
    return no(`a store that is no longer registered may hold blocks of ${lanes} that no running sequencer has`);
  }
  const held = [...roster.holds].flatMap(([lane, { untilMs }]) => (untilMs > nowMs ? lane || 'the default lane' : []));
  if (held.length > 0)
    return no(`a failover pause (seq hold) would keep every sequencer from leading ${namesText(held)}`, ['hold']);
  const late = running.flatMap(({ id, ageMs }) => (ageMs > LATE_HEARTBEAT_MS ? roster.stores.get(id)!.name : []));
  if (late.length > 0) return unknown(`no recent heartbeat from ${namesText(late)}`);
  const stores =
    running.length === 1 ? 'the only registered store is online' : `all ${running.length} registered stores are online`;
  return { recovers: true, why: stores };
}

/** The nodes that hold a chain in whose place the lane was made anew. */
export function nodesWithReplacedChain(view: {
  cluster: string;
  nodes: readonly { id: string; cluster: string }[];
}): string[] {
  return view.nodes.filter(({ cluster }) => replaces(view.cluster, cluster)).map(({ id }) => id);
}

/** With the other lanes. `manual`: those without automatic recovery; undefined when the lanes were not read. */
export function predictAutoRecoveryForAll(
  own: AutoRecoveryOutlook,
  manual: readonly string[] | undefined,
): AutoRecoveryOutlook {
  if (own.recovers !== true) return own;
  if (manual === undefined) return unknown('the other lanes were not read');
  return manual.length === 0 ? own : no(`automatic recovery does not cover ${namesText(manual)}`);
}

export function autoRecoveryOutlookText({ recovers, why }: AutoRecoveryOutlook): string {
  return `${recovers === null ? 'unknown' : recovers ? 'recovers by itself' : 'needs an operator'} (${why})`;
}
