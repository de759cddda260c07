// Decides whether a store's generation began on these servers (docs/PROTOCOL.md section 8, "Stores from other
// servers"). A restore drill has production's cluster id and often a higher generation, so neither proves anything. The
// rules read only the configuration, which the stores of every release with a roster keep. Pure. Keeps I17.
import { generationOf, losslessSince } from '../../format/chain/generation.js';
import { incarnationNamed, parseConfiguration, quorumFor } from '../../protocol/configuration.js';
import { losslessStart } from '../../protocol/fork.js';
import { generationBegun, generationTime } from '../../protocol/provenance.js';
import type { NodeView } from '../../protocol/types.js';

interface Beginning {
  generation: number;
  /** 0 if unknown. */
  timeUs: bigint;
}

/** When and where a generation began. */
export interface Lineage extends Beginning {
  /** The last recovery that did not read every store, or else the first generation. Every drill has its own. */
  origin: Beginning;
  /** The addresses of its members. */
  urls: readonly string[];
}

/** What is known about the servers that a process is connected to. */
export interface Servers {
  urls: readonly string[];
  /** The generation in which a quorum of them votes. */
  voting?: Lineage | undefined;
  /** Generations that are known to belong on these servers. */
  known: readonly Lineage[];
}

/** `generation` is needed because a stored configuration may not name it. Undefined: it cannot be parsed. */
export function lineageOf({ config = '', generation }: { config?: string; generation?: number }): Lineage | undefined {
  const configuration = parseConfiguration(config);
  if (configuration === null) return undefined;
  const { settings, members } = configuration;
  generation ??= generationBegun(settings);
  const own = { generation, timeUs: generation > 1 ? generationTime(generation, settings) : 0n };
  const start = losslessStart(losslessSince(generation, settings.lossless), settings);
  const origin =
    start.generation === generation ? own : { generation: start.generation, timeUs: BigInt(start.timeUs ?? 0) };
  return { ...own, origin, urls: members.map(({ url }) => url) };
}

/** `views`: of one lane of one cluster, in any generation. */
export function serversOf(urls: readonly string[], views: readonly NodeView[]): Servers {
  const lineageIn = ({ config, cluster }: NodeView) => lineageOf({ config, generation: generationOf(cluster) });
  // `admission` does not help here, because it is `foreign` if the caller has named another generation.
  const intact = views.filter(({ pending, runId, admittedRunId }) => !pending && runId && runId === admittedRunId);
  const voter = intact.find(({ cluster, config }) => {
    const configuration = parseConfiguration(config);
    if (configuration === null) return false;
    const votes = intact.filter(
      (view) => view.cluster === cluster && incarnationNamed(configuration, view.node) === view.incarnation,
    );
    return votes.length >= quorumFor(configuration);
  });
  return { urls, voting: voter && lineageIn(voter), known: views.flatMap((view) => lineageIn(view) ?? []) };
}

/** Adds those of `others` that name these servers. They vouch for a store that has missed a change of addresses. */
export function withWitnesses(servers: Servers, others: readonly Lineage[]): Servers {
  return { ...servers, known: [...servers.known, ...others.filter((other) => namesServers(other, servers))] };
}

export function beganElsewhere(store: Lineage, servers: Servers): boolean {
  const { voting } = servers;
  // A recovery on these servers would have taken the votes of the generation before it.
  if (voting !== undefined && store.timeUs > voting.timeUs) return true;
  if (store.origin.generation <= 1 || namesServers(store, servers)) return false;
  return !servers.known.some(({ origin }) => isSame(store.origin, origin) || mayLeadTo(store, origin));
}

/** Most addresses of the shorter list are in the other one. A list may omit members, or be older than a replacement. */
export function areSameServers(one: readonly string[], other: readonly string[]): boolean {
  return 2 * one.filter((url) => other.includes(url)).length > Math.min(one.length, other.length);
}

function namesServers(store: Lineage, servers: Servers): boolean {
  return [servers, ...servers.known].some(({ urls }) => areSameServers(store.urls, urls));
}

function isSame(one: Beginning, other: Beginning): boolean {
  return one.generation === other.generation && (one.timeUs === other.timeUs || !one.timeUs || !other.timeUs);
}

function mayLeadTo(one: Beginning, later: Beginning): boolean {
  return isSame(one, later) || (one.generation < later.generation && (one.timeUs <= later.timeUs || !later.timeUs));
}
