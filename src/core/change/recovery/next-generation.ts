// The name, epoch and first configuration of the generation that a recovery begins (docs/PROTOCOL.md section 8). Pure.
// Invariant: its number, its epochs and its fences are above all that any node or store shows.
import { familyOf, generationAt, generationOf, losslessSince } from '../../format/chain/generation.js';
import { FORMAT_LEVEL } from '../../format/versions/level.js';
import { carryRewinds } from '../../format/chain/rewinds.js';
import {
  firstConfiguration,
  parseConfiguration,
  withSettings,
  type Configuration,
  type Member,
} from '../../protocol/configuration.js';
import {
  advancedBase,
  baseOf,
  highest,
  LEAST_ADVANCE,
  medianTime,
  nextBase,
  type FenceBase,
} from '../../protocol/fence.js';
import { losslessFromText, losslessStart } from '../../protocol/fork.js';
import { settingsFrom } from '../../protocol/open-settings.js';
import {
  abandonmentText,
  beganText,
  generationTime,
  latestConfiguration,
  parseAbandonment,
} from '../../protocol/provenance.js';
import { reached, serverOf, type Epoch, type Hash, type Height } from '../../protocol/types.js';
import { firstFreeGeneration, generationsSkipped, losslessRecord } from './roster-evidence.js';
import type { RecoveryContext } from './recovery-context.js';
import { hasOnlyDumps } from './unseen-blocks.js';

/** A base keeps its lead over the nodes' clocks, so one clock that is far ahead must not give it a large one. */
const MOST_AHEAD_MS = 86_400_000;

/** Nodes that lost everything cannot say which generation they were of: stores and configuration can. */
export function lastGeneration({ cluster, newest, stores }: RecoveryContext): number {
  const kin = stores.filter((store) => familyOf(store.cluster) === familyOf(cluster));
  // A sequencer that has started on dumps names their generation, and its store may be of a later one.
  const proven = kin.map(({ provenance }) => provenance?.generation ?? 0);
  return Math.max(newest, generationOf(cluster), ...kin.map((store) => generationOf(store.cluster)), ...proven);
}

export function nextGeneration(scene: RecoveryContext): string {
  const { cluster, roster, ours, newest, restoredAtMs = 0 } = scene;
  // The cluster may have gone through later generations than its backup knows, also by an earlier restore of it.
  const dated = newest === 0 && !roster?.isVouched ? generationAt(restoredAtMs) : 0;
  if (dated > Math.max(lastGeneration(scene), firstFreeGeneration(roster))) return `${familyOf(cluster)}.${dated}`;
  const isRestored = roster === undefined && lastSettings(scene)?.settings.autoRecover;
  const skipped =
    isRestored || hasOnlyDumps(scene) ? generationsSkipped(ours.map(({ view }) => serverOf(view.runId))) : 0;
  return `${familyOf(cluster)}.${Math.max(lastGeneration(scene) + skipped + 1, firstFreeGeneration(roster))}`;
}

/** Above every epoch that anything shows. */
export function nextEpoch(scene: RecoveryContext): Epoch {
  const { ours, stores } = scene;
  const epochs = [
    ...ours.map((node) => reached(node.view.epoch)),
    ...[...ours, ...stores].flatMap((one) => one.chain?.links.map((link) => link.epoch) ?? []),
  ];
  return epochs.reduce((a, b) => Math.max(a, b), lastSettings(scene)?.version.epoch ?? 0) + 1;
}

export function nextConfiguration(
  scene: RecoveryContext,
  next: { cluster: string; epoch: Epoch; top: { height: Height; hash: Hash } },
  abandonsGap: boolean,
): Configuration {
  const { nodes, configuration, roster, emptyChain } = scene;
  const members = configuration?.members ?? nodes.map(({ id, url }) => ({ id, incarnation: '', url }));
  const known = lastSettings(scene)?.settings ?? emptyChain?.settings ?? settingsFrom({});
  const {
    lossless: before,
    losslessFrom: _replaced,
    abandoned,
    ...kept
  } = withSettings(known, { level: FORMAT_LEVEL });
  const record = losslessRecord(roster, lastGeneration(scene), [before, ...losslessRecords(scene)]);
  const began = beganText(generationOf(next.cluster), next.top, nextTime(scene));
  const { height } = next.top;
  const abandonment = abandonsGap ? { generation: generationOf(next.cluster), height } : parseAbandonment(abandoned);
  // Once the chain has passed that height, its hashes keep the abandoned blocks out.
  const guard = abandonment && height <= abandonment.height && { abandoned: abandonmentText(abandonment) };
  const settings = { ...kept, ...record, ...guard, ...carryRewinds(known), began, fence: nextFenceBase(scene) };
  return firstConfiguration(membersOf(members, nodes), settings, next.epoch);
}

/**
 * For a recovery that has read every store on its roster, automatic or manual. A member whose blocks it drops all the
 * same can then prove a fork (protocol/fork.ts).
 */
export function withLosslessFrom(scene: RecoveryContext, next: Configuration, cluster: string): Configuration {
  const last = Math.max(lastGeneration(scene), scene.roster?.least?.generation ?? 0);
  const known = [lastSettings(scene), ...configurationsIn(scene).map((text) => parseConfiguration(text))];
  const starts = known.map((one) => losslessStart(losslessSince(last, one?.settings.lossless), one?.settings ?? {}));
  const since = Math.min(...starts.map(({ generation }) => generation));
  const timed = [...starts, ...scene.stores.map(({ provenance }) => provenance)].find(
    (one) => one?.generation === since && one.timeUs !== undefined,
  );
  const losslessFrom = losslessFromText({ generation: since, timeUs: timed?.timeUs }, generationOf(cluster));
  return { ...next, settings: { ...next.settings, losslessFrom } };
}

export function losslessRecords(scene: RecoveryContext): (string | undefined)[] {
  return configurationsIn(scene).map((text) => parseConfiguration(text)?.settings.lossless);
}

/** The newest configuration anywhere. Nodes that fell back to a dump have older settings than a store. */
export function lastSettings(scene: RecoveryContext): Configuration | null {
  const { configuration, roster } = scene;
  const home = roster?.isOtherLane === false ? roster.home : '';
  return latestConfiguration(configuration, ...configurationsIn(scene), home);
}

function configurationsIn({ ours, stores }: RecoveryContext): string[] {
  return [...ours.map(({ view }) => view.config), ...stores.map(({ chain, config }) => (chain && config) ?? '')];
}

/** The nodes' clocks may have been set back. Then the stores or this machine know a later time. */
function latestMs({ ours, stores, nowMs = 0 }: RecoveryContext): number {
  const blockMs = Math.max(0, ...stores.map(({ timeMs = 0 }) => timeMs));
  const nodesMs = medianTime(ours.map(({ view }) => view.timeMs));
  return Math.floor(Math.max(blockMs, nodesMs, Math.min(nowMs, Math.max(blockMs, nodesMs) + MOST_AHEAD_MS)));
}

/** After that of every generation that anything shows, whatever the clocks say. */
function nextTime(scene: RecoveryContext): bigint {
  const { ours, stores, roster } = scene;
  const timeOf = (generation: number, config = ''): bigint =>
    generationTime(generation, parseConfiguration(config)?.settings ?? {});
  const known = [
    ...[...ours.map(({ view }) => view), ...stores].map(({ cluster, config }) => timeOf(generationOf(cluster), config)),
    ...stores.map(({ provenance }) => BigInt(provenance?.timeUs ?? 0)),
    timeOf(roster?.homeGeneration ?? 0, roster?.home),
  ];
  return highest([highest(known) + 1n, BigInt(latestMs(scene)) * 1000n]);
}

/**
 * The new epoch is above every known one, so a base that is not below any known base is above every known fence. Terms
 * that no node remembers need room, too.
 */
function nextFenceBase(scene: RecoveryContext): FenceBase {
  const { ours, stores, roster, fenceAbove = 0n } = scene;
  const known = [
    ...ours.map(({ view }) => view.config),
    ...stores.map(({ config }) => config ?? ''),
    roster?.home ?? '',
  ];
  const bases = known.map((text) => parseConfiguration(text)?.settings.fence);
  const timesMs = ours.map(({ view }) => view.timeMs);
  const floors = bases.flatMap((base) => [baseOf(base) + LEAST_ADVANCE, advancedBase(base, latestMs(scene))]);
  return nextBase(bases, timesMs, highest([fenceAbove, BigInt(roster?.fence ?? 0), ...floors]));
}

/** No incarnation is named yet. A node that is named at another address than before is there now. */
function membersOf(members: readonly Member[], nodes: readonly { id: string; url: string }[]): Member[] {
  return members.map((member) => {
    const url = nodes.find(({ id }) => id === member.id)?.url ?? member.url;
    return url === member.url ? { ...member, incarnation: '' } : { id: member.id, incarnation: '', url };
  });
}
