// Tracks the members of the cluster, as far as this sequencer knows them (docs/PROTOCOL.md section 8, I13). It learns
// the configuration from the records of the nodes, whatever list it was started with. Each term counts by the
// configuration that was known when the term began. After a replacement, the node is asked at its new address.
import { clusterNamed, isRetired } from '../../format/chain/generation.js';
import type { NodePort } from '../../ports/ports.js';
import {
  compareVersions,
  contradicts,
  configurationText,
  memberOf,
  incarnationNamed,
  newest,
  parseVersion,
  quorumFor,
  whyStray,
  type Configuration,
  type Version,
} from '../../protocol/configuration.js';
import { shownAsOther, showsIncarnation } from '../../nodes/discovery/node-address.js';
import { quorumOf } from '../../protocol/quorum.js';
import type { ProbeResult } from '../../nodes/probe.js';
import type { NodeView } from '../../protocol/types.js';

export interface MembershipOptions {
  /** Grows when a member is opened. The index of a node never changes. */
  nodes: NodePort[];
  cluster: string;
  /** Opens a node that is not in this process's node list. */
  open?: (member: { id: string; url: string }) => Promise<NodePort>;
  /** Another set of ids counts now. */
  changed?(): void;
  /** Called with the configuration in force, whether or not it is new. */
  took?(configuration: Configuration | null): void;
  /** A member was opened. */
  opened?(id: string): void;
}

export class Membership {
  /** The newest configuration that any node has shown. Null when no node has shown one. */
  configuration: Configuration | null = null;
  /** Per replaced node: the configuration version by which this process changed the node's address. */
  private readonly followed = new Map<string, Version>();

  /** The ids of the members, as one text. It changes when the set of members changes. */
  members: string;
  /** Members that are being opened. */
  private readonly opening = new Set<string>();

  constructor(private readonly options: MembershipOptions) {
    this.members = idsOf(options.nodes);
  }

  get quorum(): number {
    return this.configuration === null ? quorumOf(this.options.nodes.length) : quorumFor(this.configuration);
  }

  /** Whether the node with this index counts. A node that was removed keeps its index, and is asked for nothing. */
  readonly asks = (node: number): boolean =>
    this.configuration === null || memberOf(this.configuration, this.options.nodes[node]!.id) !== undefined;

  /** The nodes that count. */
  get nodes(): NodePort[] {
    return this.options.nodes.filter((_, node) => this.asks(node));
  }

  /** The index of the node with this id, which is opened if need be. The index of a node never changes. */
  async indexOf(id: string, url: string): Promise<number> {
    const { nodes, open } = this.options;
    const known = nodes.findIndex((one) => one.id === id);
    if (known >= 0 || !open) {
      if (known >= 0 && nodes[known]!.url !== url) nodes[known]!.moveTo?.(url);
      return known;
    }
    const port = await open({ id, url });
    const meanwhile = nodes.findIndex((one) => one.id === id);
    if (meanwhile < 0) return nodes.push(port) - 1;
    await port.close();
    return meanwhile;
  }

  /** Returns the ids of nodes whose address has changed. */
  learn(seen: ProbeResult): string[] {
    const shown = seen.replies.map((reply) =>
      reply?.outcome === 'accepted' && mayShowConfiguration(reply.value, this.options.cluster)
        ? reply.value.config
        : '',
    );
    const moved = this.take(this.chosen(shown), seen);
    return moved.length > 0 ? moved : this.followSwapped(seen);
  }

  /** A member that answers at the address of another node is asked there. Returns as `learn` does. */
  private followSwapped({ replies }: ProbeResult): string[] {
    const { nodes, cluster } = this.options;
    const moves: { port: NodePort; url: string }[] = [];
    nodes.forEach((port, at) => {
      const member = memberOf(this.configuration, port.id);
      const url = member && nodes[shownAsOther(member, cluster, replies)]?.url;
      if (url && url !== port.url && !showsIncarnation(replies[at] ?? null, member, cluster)) moves.push({ port, url });
    });
    for (const { port, url } of moves) port.moveTo?.(url);
    return moves.map(({ port }) => port.id);
  }

  /**
   * The newest of what the nodes show and what this process knows. A text of the version that it knows, and of other
   * content, was written by hand, or another operator has adopted another list: what two nodes show then counts.
   */
  private chosen(shown: readonly string[]): Configuration | null {
    const own = this.configuration;
    const found = newest(...shown);
    if (own === null || found === null) return own ?? found;
    const { text } = this;
    if (!contradicts(configurationText(found), text)) return newest(own, found);
    const others = shown.filter((one) => contradicts(one, text)).length;
    return others > 1 ? found : own;
  }

  /** Takes a configuration that a term of this process has made or learnt. Returns as `learn` does. */
  take(configuration: Configuration | null, seen: ProbeResult | null = null): string[] {
    this.configuration = configuration;
    this.options.took?.(configuration);
    const members = configuration === null ? this.members : idsOf(configuration.members);
    if (members !== this.members) {
      this.members = members;
      this.options.changed?.();
    }
    void this.openMissing();
    return (configuration?.members ?? []).flatMap(({ id, url, since }) => {
      const version = parseVersion(since ?? '');
      const last = this.followed.get(id);
      if (version === null || (last !== undefined && compareVersions(version, last) <= 0)) return [];
      this.followed.set(id, version);
      const at = this.options.nodes.findIndex((one) => one.id === id);
      const port = this.options.nodes[at];
      if (!port?.moveTo || port.url === url) return [];
      // The address of the list may be another name of the same server.
      if (showsIncarnation(seen?.replies[at] ?? null, memberOf(configuration, id)!, this.options.cluster)) return [];
      port.moveTo(url);
      return [id];
    });
  }

  /**
   * Whether this incarnation of the node is the one that counts. Without a configuration, nobody compares incarnations.
   */
  counts(id: string, incarnation: string): boolean {
    return this.configuration === null || incarnationNamed(this.configuration, id) === incarnation;
  }

  /** A member that is not in this process's node list is opened at the address in the configuration. */
  private async openMissing(): Promise<void> {
    const { nodes, open, opened } = this.options;
    if (!open) return;
    for (const { id, url } of this.configuration?.members ?? []) {
      if (this.opening.has(id) || nodes.some((one) => one.id === id)) continue;
      this.opening.add(id);
      try {
        await this.indexOf(id, url);
        opened?.(id);
      } catch {
        // It cannot be opened (its credentials cannot be read): the next probe tries again.
      } finally {
        this.opening.delete(id);
      }
    }
  }

  /** A claim of this process carries this text. Two texts of one version name the same ids. */
  get text(): string {
    return this.configuration === null ? '' : configurationText(this.configuration);
  }
}

/** A removed server may be the only listed one that knows the new members. */
function mayShowConfiguration(view: NodeView, cluster: string): boolean {
  if (isRetired(view)) return clusterNamed(view.cluster) === cluster && whyStray(view.config, view.epoch) === '';
  return view.cluster === cluster && view.admission !== 'foreign';
}

function idsOf(nodes: readonly { id: string }[]): string {
  return nodes
    .map(({ id }) => id)
    .sort()
    .join(' ');
}
