// Opens the nodes of a cluster. This is the only place that joins engine and redis. Its parts: which cluster is meant
// (cluster/settings.ts), how a node is reached (cluster/address.ts), and who the members are
// (core/nodes/discovery/discovery.ts).
import type { LinePool } from '../../adapters/redis/shared/lines.js';
import type { LaneEntry } from '../../core/fleet/entries.js';
import { quorumOf } from '../../core/timings/config.js';
import type { BenchServer, ClusterIdentity, NodeCheckup, NodePort } from '../../core/ports/ports.js';
import { isRetired } from '../../core/format/chain/generation.js';
import { refuseNewerNodes } from '../../core/format/versions/newer.js';
import type { FuelPort } from '../../core/fuel/types.js';
import { ConnectBudget } from '../../core/nodes/connect-budget.js';
import { Discovery, type DiscoveryPorts, type Entry } from '../../core/nodes/discovery/discovery.js';
import { acceptedViews, type LaneOpener, type OpenCluster } from '../../core/nodes/discovery/found-cluster.js';
import { nameNodes, type Purpose } from '../../core/nodes/discovery/identity.js';
import type { NodeReply } from '../../core/protocol/types.js';
import { addressOf, atAddress, knownUrl, type NodeAddress } from '../cluster/address.js';
import { readOnlyDialect } from '../cluster/errors.js';
import { requirePinnedCluster } from '../cluster/pinned-cluster.js';
import { asRemembered, chosen, type ClusterSettings, type Surroundings } from '../cluster/settings.js';
import { setting } from '../config/settings.js';
import { thisMachine, type Machine } from './machine.js';

export interface Cluster extends OpenCluster {
  settings: ClusterSettings;
  machine: Machine;
  /** Those of --on, else all. */
  asked: NodePort[];
  /** How many of those have given any answer so far. */
  answers(): number;
  /** How to reach each node, secrets included: for opening more connections. */
  addresses: NodeAddress[];
  /** The warning that every listed node has been replaced, with the new list. */
  replaced?: string | undefined;
  /** Of a lane that a survey has listed. Without it, each of many lanes may read the whole list again. */
  entry?: LaneEntry | undefined;
}

/**
 * Opens one node; connects lazily. A node behind Sentinel has its `sentinel://` address, which the configuration of the
 * cluster must name.
 */
export async function openNode(
  machine: Machine,
  address: NodeAddress,
  identity: ClusterIdentity,
  guessed = false,
): Promise<NodePort> {
  const open = await machine.nodeOpener();
  return open({ ...address, url: knownUrl(address), identity, guessed });
}

export interface OpenOptions {
  machine?: Machine | undefined;
  identity?: 'discover' | 'as-configured';
  /** `as-listed`: for making a cluster of exactly these nodes. */
  members?: 'of-the-cluster' | 'as-listed';
  signal?: AbortSignal;
  /** The timeout of the command, if it has one. */
  timeoutMs?: number | null;
  /** False (`--listed-addresses`): a node that is silent at its listed address is sought only if it was moved. */
  seeksNodes?: boolean;
  /** Absent (a sequencer, the lab): one round of questions, and any result is accepted. */
  purpose?: Purpose;
  /** If every listed node has been replaced, their successors are opened instead. */
  followsReplaced?: boolean;
}

/**
 * Opens the nodes of the cluster. It asks the listed nodes who they are and who the members are. It opens members that
 * are not listed at the address in the configuration. Where no node knows a configuration, the list is the cluster.
 * `identity: 'as-configured'` never asks: for `cluster init`, where there is nothing to find.
 */
export async function openCluster(around: Surroundings, options: OpenOptions = {}): Promise<Cluster> {
  if (setting(around.sources, 'dialect').value !== 'seq') throw readOnlyDialect('this command');
  const settings = around.clusterSettings();
  const { env } = around.sources;
  const { machine = thisMachine } = options;
  const asks = options.identity !== 'as-configured';
  const budget = new ConnectBudget({
    clock: machine.clock,
    nodeTimeoutMs: settings.nodeTimeoutMs,
    commandTimeoutMs: options.timeoutMs ?? Infinity,
    needsAllNodes: options.members === 'as-listed',
  });
  const ports: DiscoveryPorts<NodeAddress> = {
    addressOf: ({ id, url }) => addressOf({ id, url, ...settings.unlisted }, id, env),
    open: (address, identity, guessed) => openNode(machine, address, identity, guessed),
    connect: (nodes) => budget.connect(nodes),
  };
  const discovery = new Discovery(settings, ports, options.seeksNodes);
  let pool: LinePool | undefined;
  const listed = await Promise.all(
    settings.nodes.map(async (node, at): Promise<Entry<NodeAddress>> => {
      const address = await addressOf(node, node.id ?? `n${at + 1}`, env);
      return { address, listed: node, guessed: node.id === null && asks };
    }),
  );
  try {
    // Slow DNS must not use up the short timeouts of the first requests.
    await machine.network?.resolveNames(
      listed.map(({ address }) => knownUrl(address)),
      options.signal,
    );
    await discovery.open(listed);
    const known = asks ? await discovery.identify(listed, options.purpose) : null;
    const replies = listed.map(({ address }) => ({ address, reply: discovery.views.get(address.id) }));
    let replaced: string | undefined;
    if (known === null && replies.some(({ reply }) => reply?.outcome === 'accepted' && isRetired(reply.value))) {
      const { findSuccessors, replacedText } = await import('../cluster/replaced.js');
      const found = await findSuccessors(replies, settings, async (address) => {
        const node = await openNode(machine, address, { cluster: '', lane: settings.lane });
        await budget.connect([node]);
        return node;
      });
      const isUsed = options.followsReplaced === true && found?.obstacle === '';
      replaced = found && replacedText(found, settings, isUsed);
      if (found && isUsed) {
        await discovery.close();
        const clusterSettings = (): ClusterSettings => asRemembered(settings, { ...found, cluster: settings.cluster });
        return {
          ...(await openCluster({ ...around, clusterSettings }, { ...options, followsReplaced: false })),
          replaced,
        };
      }
    }
    const { configuration, members, strangers, readdressed } =
      known === null || options.members === 'as-listed'
        ? { configuration: null, members: listed, strangers: [], readdressed: [] }
        : await discovery.complete(listed, known);
    const nodes = members.map((entry) => discovery.port(entry));
    const addresses = members.map(({ address }) => address);
    const asked = chosen(nodes, settings.on);
    const { identity, views, heard } = discovery;
    requirePinnedCluster(settings, identity.cluster, acceptedViews({ nodes, views }));
    refuseNewerNodes(acceptedViews({ nodes, views }), nodes.length);
    if (budget.isSlow) await budget.connect(nodes);
    return {
      settings: { ...settings, cluster: discovery.settings.cluster },
      identity,
      configuration,
      nodes,
      listed: members.map((entry) => entry.listed),
      strangers: strangers.map((entry) => ({ port: discovery.port(entry), listed: entry.listed! })),
      readdressed,
      replaced,
      asked,
      answers: () =>
        members.filter((entry) => heard.has(entry.address) && asked.includes(discovery.port(entry))).length,
      quorum: quorumOf(nodes.length),
      nodeTimeoutMs: settings.nodeTimeoutMs,
      views,
      addresses,
      machine,
      clock: machine.clock,
      openMember: (member) => discovery.openMember(member),
      openOwnNode: (of, { id, url }) => {
        const address = addresses.find((one) => one.id === id) ?? addresses[0]!;
        return openNode(machine, { ...atAddress(address, url), id }, of);
      },
      lanes: async () => {
        const [open, { LinePool }] = await Promise.all([
          machine.nodeOpener(),
          import('../../adapters/redis/shared/lines.js'),
        ]);
        const isNewPool = pool === undefined;
        const shared = (pool ??= new LinePool());
        const opener = laneOpener(identity.cluster, addresses, ports, (address, of) =>
          open({ identity: of, pool: shared, ...address, url: knownUrl(address) }),
        );
        if (isNewPool && budget.isSlow) await budget.connect(opener.open(identity.lane));
        return opener;
      },
      reopen: async (cluster) => {
        const reopened = await Promise.all(
          members.map((entry) => discovery.openAs({ ...entry, guessed: false }, { ...identity, cluster })),
        );
        await budget.connect(reopened);
        return reopened;
      },
      close: () => {
        pool?.close();
        return discovery.close();
      },
    };
  } catch (error) {
    await discovery.close();
    throw error;
  }
}

function laneOpener(
  ofDefaultLane: string,
  members: readonly NodeAddress[],
  ports: DiscoveryPorts<NodeAddress>,
  openAt: (address: NodeAddress, identity: ClusterIdentity) => NodePort,
): LaneOpener {
  // A secret is read once for all lanes.
  const addresses = new Map(members.map((address) => [address.id, Promise.resolve(address)]));
  const addressFor = (id: string, url: string): Promise<NodeAddress> => {
    const address = addresses.getOrInsertComputed(id, () => ports.addressOf({ id, url }));
    address.catch(() => addresses.delete(id));
    return address;
  };
  return {
    open: (lane, cluster = ofDefaultLane) => members.map((address) => openAt(address, { cluster, lane })),
    openMember: async (identity, { id, url }) => openAt(atAddress(await addressFor(id, url), url), identity),
  };
}

/** Opens every configured node for reading the other dialect's keys. Connects lazily, discovers nothing. */
export async function openFuelNodes(
  around: Surroundings,
  leaseKey: string,
): Promise<{ settings: ClusterSettings; nodes: FuelPort[] }> {
  const settings = around.clusterSettings();
  const { FuelNode } = await import('../../adapters/redis/fuel/fuel-node.js');
  const addresses = await Promise.all(
    settings.nodes.map((node, at) => addressOf(node, nameNodes(settings.nodes, [])[at] as string, around.sources.env)),
  );
  const nodes = addresses.map((address) => new FuelNode({ ...address, leaseKey }));
  chosen(nodes, settings.on);
  return { settings, nodes };
}

/** What `seq doctor` reads of a node. */
export async function checkNode(node: NodePort, limitMs: number): Promise<NodeReply<NodeCheckup>> {
  return node.checkup?.(limitMs) ?? { outcome: 'unknown', step: 'call', cause: 'it is not a Redis server' };
}

/**
 * The cluster's servers as `seq bench` uses them: a separate lane on each, and what the measurement needs besides. The
 * caller closes it.
 */
export async function openBenchLane(
  cluster: Cluster,
  lane: string,
): Promise<{ node: NodePort; server: BenchServer }[]> {
  const { BenchLane } = await import('../../adapters/redis/bench-lane.js');
  return Promise.all(
    cluster.addresses.map(async ({ id, ...address }) => ({
      node: await openNode(cluster.machine, { id, ...address }, { cluster: cluster.identity.cluster, lane }),
      server: new BenchLane(address, lane),
    })),
  );
}

/**
 * The rules of `seq doctor --acl` where no node can be asked, one for each user: they are needed before the first
 * server runs.
 */
export async function rulesWithoutNodes(
  users: readonly { username?: string; url?: string }[],
  lane: string,
): Promise<string[]> {
  const { hintChannelOf, keysOf } = await import('../../adapters/redis/keys.js');
  const { aclRule } = await import('../../adapters/redis/rights.js');
  const rules = users.map(({ username, url = '' }) => {
    const db = Number(/(?:^rediss?:\/\/[^/]+\/|[?]db=)(\d+)/.exec(url)?.[1] ?? 0);
    return aclRule(username ?? (process.env['SEQ_USERNAME'] || 'seq'), keysOf(lane), hintChannelOf(lane), db);
  });
  return [...new Set(rules)];
}
