// Chooses the address of a node whose listed and agreed addresses differ. An address is a hint. A list may be older
// than the cluster, and an agreed address may not be reached from here. So both are asked from time to time, and the
// port moves to the server that is the node (nodes/discovery/node-address.ts).
import { closing } from '../../base/disposable.js';
import type { EmitEvent } from '../../ports/events.js';
import { showsIncarnation, whichAddress } from '../../nodes/discovery/node-address.js';
import type { NodePort } from '../../ports/ports.js';
import { memberOf, type Configuration, type Member } from '../../protocol/configuration.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';
import type { Schedule } from '../../ports/schedule.js';

export interface NodeAddressesOptions {
  /** Grows when a member is opened. */
  nodes: readonly NodePort[];
  schedule: Schedule;
  /** False: every node is known to be where it is asked, so this turn is left out. */
  inDoubt(): boolean;
  cluster: string;
  nodeTimeoutMs: number;
  configuration(): Configuration | null;
  emit: EmitEvent;
}

export class NodeAddresses {
  /** The address that each node was listed with. A node that was not listed has the agreed one alone. */
  private readonly listed: ReadonlyMap<string, string>;
  private readonly told = new Set<string>();
  private cancel: () => void = () => {};
  private stopped = false;

  constructor(private readonly options: NodeAddressesOptions) {
    this.listed = new Map(options.nodes.map(({ id, url, listedUrl }) => [id, listedUrl ?? url]));
  }

  start(): void {
    const { schedule } = this.options;
    this.cancel = schedule.beat(() => void this.turn(), schedule.times.addressCheckMs);
  }

  stop(): void {
    this.stopped = true;
    this.cancel();
  }

  private async turn(): Promise<void> {
    const { nodes } = this.options;
    if (this.options.inDoubt()) await Promise.all(nodes.map((port) => this.check(port)));
    if (!this.stopped) this.start();
  }

  private async check(port: NodePort): Promise<void> {
    const member = memberOf(this.options.configuration(), port.id);
    const listed = this.listed.get(port.id);
    if (member === undefined || listed === undefined || listed === member.url || !port.elsewhere) return;
    const { url } = port;
    const isListed = url === listed;
    const here = await this.ask(port);
    if (showsIncarnation(here, member, this.options.cluster)) return;
    const there = await this.askAt(port, isListed ? member.url : listed);
    const shown = isListed ? { listed: here, agreed: there } : { listed: there, agreed: here };
    if (!isListed) this.told.delete(port.id);
    else if (here.outcome !== 'accepted') this.tell(port.id, there, { listed, agreed: member.url });
    const better = whichAddress(member, this.options.cluster, shown) === 'listed' ? listed : member.url;
    // It was moved meanwhile, or another address was agreed: the answers are out of date.
    if (this.stopped || better === url || port.url !== url || this.isPast(member)) return;
    port.moveTo?.(better);
    const why = `using ${better}, because the server at ${url} is not the one that was admitted as ${port.id}`;
    this.options.emit({ type: 'node', node: port.id, state: 'moved', why });
  }

  /** Nobody answers at the listed address, and an empty server at the agreed one may be anybody's: a person decides. */
  private tell(id: string, there: NodeReply<NodeView>, { listed, agreed }: { listed: string; agreed: string }): void {
    if (there.outcome !== 'accepted' || there.value.cluster !== '' || this.told.has(id)) return;
    this.told.add(id);
    const reason =
      `${id} does not respond at its configured address ${listed}, and the server at its recorded ` +
      `address ${agreed} is empty; to have the empty server re-admitted, put its address in --node`;
    this.options.emit({ type: 'alarm', code: 'NODE_ADDRESS', node: id, reason });
  }

  private isPast({ id, incarnation, url }: Member): boolean {
    const now = memberOf(this.options.configuration(), id);
    return now === undefined || now.url !== url || now.incarnation !== incarnation;
  }

  private ask(port: NodePort): Promise<NodeReply<NodeView>> {
    return port.call({ script: 'inspect', brief: true }, this.options.nodeTimeoutMs);
  }

  private async askAt(port: NodePort, url: string): Promise<NodeReply<NodeView>> {
    await using other = closing(port.elsewhere!(url));
    return await this.ask(other);
  }
}
