// Decides in which cluster, and with which settings, a lane begins that no node and no store has a block of. Pure.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { genesisHash } from '../../format/chain/block.js';
import { clusterIdOf, familyOf, generationOf, madeAnew } from '../../format/chain/generation.js';
import { runsManyLanes } from '../../format/heartbeat/presence.js';
import { memberViews, type FoundLane } from '../../nodes/discovery/find-lane.js';
import { parseConfiguration, parseSettings, settingsText, type AgreedSettings } from '../../protocol/configuration.js';
import { withoutFreeze } from '../../protocol/freeze.js';
import type { LaneOutcome, LaneScope } from '../every-lane.js';
import type { Evidence } from './evidence.js';
import type { KnownLanes, LaneSearch } from './known-lanes.js';
import type { LaneProbe } from './probe.js';
import type { KnownRoster } from './roster-evidence.js';

type LaneDecision = LaneProbe['decision'];

/** See `RecoveryRequest`. */
interface Asked extends Pick<LaneSearch, 'stores' | 'vouched'>, Pick<LaneScope, 'wanted'> {
  cluster: string;
  isFleet?: boolean;
  roster?: KnownRoster | undefined;
}

/**
 * A fleet needs its default lane, and may never have put a block into it. It then begins empty, in the cluster that the
 * other lanes belong to. It never does while a sequencer runs that serves the default lane: its store is needed.
 */
export function emptyChainOf(
  found: FoundLane,
  others: readonly LaneOutcome<LaneDecision>[],
  request: Asked,
  knownLanes: KnownLanes,
): Evidence['emptyChain'] {
  const { cluster: named, vouched, roster } = request;
  if (vouched) return neverWritten(found, named, vouched.birth, roster?.home.config ?? '');
  const sequencers = memberViews(found).flatMap((view) => view.sequencers);
  if (sequencers.some((record) => record.height > 0 && !runsManyLanes(record))) return undefined;
  const clusters = clustersOfFleet(others, request, knownLanes);
  const [id, ...more] = new Set(clusters.map(clusterIdOf));
  if (id === undefined || more.length > 0 || (named !== '' && familyOf(named) !== id)) return undefined;
  const generation = clusters.reduce((most, cluster) => Math.max(most, generationOf(cluster)), 2);
  const kin = others.filter(({ result }) => result && clusterIdOf(clusterAfter(result)) === id);
  const settings = parseConfiguration(roster?.home.config ?? '')?.settings ?? commonSettings(kin);
  return { cluster: `${id}.${generation - 1}`, genesis: genesisHash(id, ''), settings };
}

/**
 * The clusters of those lanes that are known to have a default lane. One that `cluster init --lane` made has a cluster
 * of its own. A default lane that began in that cluster would make the stores of the true one foreign.
 */
function clustersOfFleet(
  others: readonly LaneOutcome<LaneDecision>[],
  { stores, cluster: named, isFleet, wanted }: Asked,
  knownLanes: KnownLanes,
): string[] {
  const lanes = others.flatMap(({ lane, result }) => (result ? { lane, result, cluster: clusterAfter(result) } : []));
  const listed = lanes.filter(({ lane }) => knownLanes.registry(named).has(lane));
  const ids = lanes.map(({ cluster }) => clusterIdOf(cluster));
  const isOfFleet = ({ lane, result }: (typeof lanes)[number], at: number): boolean =>
    ids.indexOf(ids[at]!) !== ids.lastIndexOf(ids[at]!) ||
    (result.outcome === 'plan' && result.plan.configuration.settings.autoRecover === true) ||
    stores.some((one) => one.lanes.includes(lane) && ((isFleet && wanted(lane)) || one.lanes.length > 1)) ||
    // After a total loss, a backup of one lane restores a whole cluster.
    stores.some((one) => one.lanes.includes(lane) && one.restoredAtMs !== undefined) ||
    [...knownLanes.processes.values(), ...knownLanes.stored.values()].some((names) => names.has(lane));
  return (listed.length > 0 ? listed : lanes.filter(isOfFleet)).map(({ cluster }) => cluster);
}

/**
 * No store of the roster has a block of this lane, so it has acknowledged none. If no node knows its id either, it gets
 * a new one: it may have been made anew, in the place of an older chain of its name.
 */
function neverWritten(
  { lane, cluster }: FoundLane,
  home: string,
  birth: string,
  config: string,
): Evidence['emptyChain'] {
  const name = cluster || (lane === DEFAULT_LANE ? home : madeAnew(home, birth));
  const settings = parseConfiguration(config)?.settings;
  const genesis = genesisHash(familyOf(name), lane);
  return {
    cluster: name,
    genesis,
    settings: settings && (lane === DEFAULT_LANE ? settings : { ...withoutFreeze(settings), producer: '' }),
  };
}

/** Every lane began with the settings of the default lane, so those that most lanes have are the best guess of them. */
function commonSettings(lanes: readonly LaneOutcome<LaneDecision>[]): AgreedSettings | undefined {
  const counts = new Map<string, number>();
  for (const { result } of lanes) {
    const settings = result?.outcome === 'plan' ? result.plan.configuration.settings : result?.settings;
    if (settings === undefined) continue;
    const text = settingsText({ ...withoutFreeze(chosenIn(settings)), producer: '' });
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  const [most] = [...counts].sort((a, b) => b[1] - a[1]);
  return parseSettings(most?.[0] ?? '') ?? undefined;
}

/** Without what a recovery notes there of one lane. */
export function chosenIn({
  fence: _base,
  began: _beginning,
  losslessFrom: _start,
  abandoned: _abandonment,
  rewinds: _rewinds,
  ...settings
}: AgreedSettings): AgreedSettings {
  return settings;
}

export function clusterAfter(decision: LaneDecision): string {
  return decision.outcome === 'plan' ? decision.plan.cluster : decision.cluster;
}
