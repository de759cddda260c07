// Finds the members of a cluster from the nodes that an operator has listed (docs/PROTOCOL.md section 8), and keeps
// their connections. identity.ts says whose nodes they are, and node-address.ts which server is a member. find-lane.ts
// goes on from these members to those of another lane, by the same rules.
import type { ClusterIdentity, NodePort } from '../../ports/ports.js';
import { continues, familyOf } from '../../format/chain/generation.js';
import { memberOf, newest, type Configuration } from '../../protocol/configuration.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';
import { generationThatCounts } from './cluster-name.js';
import type { NodeAt } from './find-lane.js';
import type { FoundCluster } from './found-cluster.js';
import { findIdentity, type ListedNode, type Listing, type Purpose } from './identity.js';
import { clusterOf, configurationAmong } from './membership.js';
import { isSoughtElsewhere, shownAsOther, showsIncarnation, whichAddress } from './node-address.js';

/** `Address`: how the caller reaches a node. Discovery reads only its id and its url. */
export interface DiscoveryPorts<Address> {
  /** Of a member that is not listed. */
  addressOf(member: NodeAt): Promise<Address>;
  /** `guessed`: the node's name is a guess. The node connects when it is first asked. */
  open(address: Address, identity: ClusterIdentity, guessed: boolean): Promise<NodePort>;
  /** Waits for the connections of nodes that were just opened. */
  connect(nodes: readonly NodePort[]): Promise<void>;
}

/** One node and how it is to be opened. */
export interface Entry<Address> {
  address: Address;
  /** How it was listed. Null: its address comes from the configuration of the cluster. */
  listed: ListedNode | null;
  /** Its name is a guess. */
  guessed: boolean;
}

interface Completed<Address> {
  configuration: Configuration;
  members: Entry<Address>[];
  strangers: Entry<Address>[];
  readdressed: FoundCluster['readdressed'];
}

/** The members may be learned step by step: a node just found may know a later configuration. */
const MEMBER_ROUNDS = 3;

/** The connections of one cluster, and what its nodes have said. */
export class Discovery<Address extends NodeAt> {
  readonly views = new Map<string, NodeReply<NodeView>>();
  readonly heard = new Set<Address>();
  private readonly opened = new Map<Address, NodePort>();
  identity: ClusterIdentity;

  constructor(
    /** Its cluster moves on with a recovery that is recorded as lossless. */
    public settings: Listing,
    private readonly ports: DiscoveryPorts<Address>,
    private readonly seeksNodes = true,
  ) {
    this.identity = { cluster: settings.cluster, lane: settings.lane };
  }

  /** Opens the entries under the present identity. Closes connections that were open. */
  async open(entries: readonly Entry<Address>[]): Promise<void> {
    for (const entry of entries) {
      const former = this.opened.get(entry.address);
      this.opened.set(entry.address, await this.openAs(entry, this.identity));
      await former?.close().catch(() => undefined);
    }
    await this.ports.connect(entries.map((entry) => this.port(entry)));
  }

  async openAs({ address, guessed }: Entry<Address>, identity: ClusterIdentity): Promise<NodePort> {
    return noteAnswers(await this.ports.open(address, identity, guessed), () => this.heard.add(address));
  }

  async openMember({ id, url }: NodeAt): Promise<NodePort> {
    const address = await this.ports.addressOf({ id, url });
    const entry = { address, listed: null, guessed: false };
    await this.open([entry]);
    return this.port(entry);
  }

  port({ address }: Entry<Address>): NodePort {
    return this.opened.get(address) as NodePort;
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.opened.values()].map((node) => node.close()));
  }

  /** Finds out who the nodes are and who the members are. Null: nobody knows. */
  async identify(listed: readonly Entry<Address>[], purpose: Purpose | undefined): Promise<Configuration | null> {
    const { settings } = this;
    const ports = listed.map((entry) => this.port(entry));
    const found = await findIdentity(ports, listed, settings, purpose);
    // A context crosses a recovery that is recorded as lossless.
    const now = generationThatCounts(found.replies, familyOf(settings.cluster));
    if (
      now !== settings.cluster &&
      continues({ cluster: now, lossless: found.configuration?.settings.lossless }, settings.cluster)
    ) {
      this.settings = { ...settings, cluster: now };
      this.identity = { cluster: now, lane: settings.lane };
      await this.open(listed);
      return this.identify(listed, purpose);
    }
    listed.forEach((entry, at) => {
      entry.address.id = found.ids[at] as string;
      entry.guessed = found.guessed[at] as boolean;
      this.views.set(entry.address.id, found.replies[at] as NodeReply<NodeView>);
    });
    if (settings.cluster === '' || settings.nodes.some((node) => node.id === null)) {
      this.identity = { cluster: found.cluster, lane: settings.lane };
      await this.open(listed);
    }
    return found.configuration;
  }

  /**
   * An address is a hint: the incarnation decides which server is the node (node-address.ts). Where the listed
   * address does not show the incarnation that counts, the configuration's address is asked, too. Returns the entry
   * that is better.
   */
  private async atEither(entry: Entry<Address>, configuration: Configuration): Promise<Entry<Address>> {
    const { id } = entry.address;
    const member = memberOf(configuration, id);
    if (member === undefined || this.port(entry).url === member.url) return entry;
    const { cluster } = this.identity;
    const listed = this.views.get(id) ?? null;
    if (!isSoughtElsewhere(listed, member, cluster, this.seeksNodes)) return entry;
    const address = { ...(await this.ports.addressOf({ id, url: member.url })), listedUrl: this.port(entry).url };
    const other: Entry<Address> = { address, listed: entry.listed, guessed: false };
    await this.open([other]);
    const agreed = await this.port(other).call({ script: 'inspect' }, this.settings.nodeTimeoutMs);
    if (whichAddress(member, cluster, { listed, agreed }) === 'listed') return entry;
    this.views.set(id, agreed);
    return other;
  }

  /** A member that answered at the address of another node is asked there: their names are swapped. */
  private unswapped(entries: readonly Entry<Address>[], configuration: Configuration): Promise<Entry<Address>[]> {
    const { cluster } = this.identity;
    const replies = entries.map(({ address }) => this.views.get(address.id) ?? null);
    return Promise.all(
      entries.map(async (entry, at) => {
        const member = memberOf(configuration, entry.address.id);
        const there = member && entries[shownAsOther(member, cluster, replies)];
        if (!there || there === entry || showsIncarnation(replies[at] ?? null, member, cluster)) return entry;
        const other = { ...entry, address: { ...there.address, id: member.id } };
        await this.open([other]);
        this.views.set(member.id, await this.port(other).call({ script: 'inspect' }, this.settings.nodeTimeoutMs));
        return other;
      }),
    );
  }

  /** Opens every member that is not listed. Those members may name others again. */
  async complete(listed: readonly Entry<Address>[], first: Configuration): Promise<Completed<Address>> {
    const { settings, views } = this;
    let entries = await Promise.all(listed.map((entry) => this.atEither(entry, first)));
    let configuration = first;
    for (let round = 0; ; round += 1) {
      const missing = configuration.members.filter(({ id }) => !entries.some(({ address }) => address.id === id));
      if (missing.length === 0) break;
      const added = await Promise.all(
        missing.map(async ({ id, url }): Promise<Entry<Address>> => {
          const address = await this.ports.addressOf({ id, url });
          return { address, listed: null, guessed: false };
        }),
      );
      await this.open(added);
      entries.push(...added);
      if (round === MEMBER_ROUNDS) break;
      const ask = async (entry: Entry<Address>): Promise<void> => {
        const reply = await this.port(entry).call({ script: 'inspect' }, settings.nodeTimeoutMs);
        views.set(entry.address.id, reply);
      };
      // The listed nodes were opened again under the cluster's name. They connect meanwhile, which saves a round trip.
      for (const entry of round === 0 ? listed : [])
        if (views.get(entry.address.id)?.outcome === 'accepted')
          void this.port(entry).call({ script: 'inspect', brief: true }, settings.nodeTimeoutMs);
      await Promise.all(added.map(ask));
      configuration = newest(configuration, configurationAmong(this.answers(), settings.cluster)) ?? configuration;
    }
    entries = await this.unswapped(entries, configuration);
    const readdressed = listed.flatMap((entry, at) =>
      entry === entries[at]
        ? []
        : [{ id: entry.address.id, from: this.port(entry).url, to: this.port(entries[at]!).url }],
    );
    const cluster = clusterOf(this.answers(), settings.cluster);
    if (cluster !== this.identity.cluster) {
      // The listed nodes are of an older generation than the nodes that they name.
      this.identity = { cluster, lane: settings.lane };
      await this.open(entries);
    }
    const { members } = configuration;
    const isMember = ({ address }: Entry<Address>): boolean => members.some(({ id }) => id === address.id);
    const found = entries.filter(isMember);
    const whole = found.every((entry) => entry.listed !== null);
    return {
      configuration,
      // A list that names every member keeps its order.
      members: whole
        ? found
        : members.map(({ id }) => found.find(({ address }) => address.id === id) as Entry<Address>),
      strangers: entries.filter((entry) => !isMember(entry) && entry.listed !== null),
      readdressed,
    };
  }

  private answers(): { id: string; reply: NodeReply<NodeView> }[] {
    return [...this.views].map(([id, reply]) => ({ id, reply }));
  }
}

/**
 * Calls back whenever the node answered, also with a refusal. `meta.nodesAnswered` is therefore counted, never assumed.
 */
export function noteAnswers<N extends NodePort>(node: N, answered: () => void): N {
  const call = node.call.bind(node);
  const read = node.read.bind(node);
  const noted = <R extends { outcome: string }>(reply: R): R => {
    if (reply.outcome !== 'unknown') answered();
    return reply;
  };
  return Object.assign(node, {
    call: async (...args: Parameters<NodePort['call']>) => noted(await call(...args)),
    read: async (...args: Parameters<NodePort['read']>) => noted(await read(...args)),
  });
}
