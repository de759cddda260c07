// The node addresses that a sequencer may use (docs/PROTOCOL.md section 8, "Finding the members"). Every node port of
// the process passes through here, because stores, dumps and requests can all name addresses. A copied store knows
// those of production, so it stays within its node list until a listed node is admitted in its cluster.
import type { HostLog } from '../../ports/log.js';
import type { NodePort } from '../../ports/ports.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import type { NodeCall, NodeView, ReplyTo } from '../../protocol/types.js';

export interface StoreAddresses {
  /** The store is a copy or was restored, and has not joined a cluster since. */
  isConfined: boolean;
  /** Its cluster id. Undefined: the nodes decide which store is used. */
  cluster?: string | undefined;
  /** The addresses of the members that it remembers. */
  urls: readonly string[];
}

const NOT_LISTED = { outcome: 'unknown', step: 'connect', cause: 'the address is not in the node list' } as const;
const notListed = (): Promise<typeof NOT_LISTED> => Promise.resolve(NOT_LISTED);

type Offline = 'id' | 'url' | 'listedUrl' | 'lane' | 'reading' | 'recordedRttMs' | 'connectionGeneration' | 'close';

/** Replaces every method that would connect. The member still counts, as one that does not respond. */
const DISCONNECTED: Required<Omit<NodePort, Offline | 'moveTo' | 'elsewhere' | 'inLane'>> = {
  call: notListed as NodePort['call'],
  read: notListed,
  tail: notListed,
  readAudit: notListed,
  scanLanes: notListed,
  readOrphans: notListed,
  readOrphan: notListed,
  readCopies: notListed,
  checkup: notListed,
  checkRights: notListed,
  isOpen: notListed,
  backfill: () => Promise.resolve([NOT_LISTED]),
  connect: () => Promise.resolve(false),
  prepare: () => Promise.resolve(),
  onHint: () => () => undefined,
  hintLeaving: () => undefined,
};

export class AddressScope {
  /** A listed node has been admitted in the store's cluster since the process started. */
  hasAdmittedNode = false;
  /** They stay closed until an admitted node names them, because a recovery on the listed nodes also admits those. */
  private readonly refused = new Set<string>();
  private readonly used = new Set<string>();
  /** By address: the first node whose configuration named it. */
  private readonly namedBy = new Map<string, string>();

  constructor(
    readonly listed: readonly string[],
    readonly store: StoreAddresses,
    private readonly log: Pick<HostLog, 'line'>,
  ) {}

  allows(url: string): boolean {
    return !this.store.isConfined || this.listed.includes(url) || (this.hasAdmittedNode && !this.refused.has(url));
  }

  /** Confines `port`, in place, to the allowed addresses. Call this before the port connects. */
  restrict(port: NodePort): NodePort {
    const moveTo = port.moveTo?.bind(port);
    const elsewhere = port.elsewhere?.bind(port);
    const inLane = port.inLane?.bind(port);
    if (moveTo) port.moveTo = (url) => void (this.request(port.id, url) && moveTo(url));
    if (elsewhere) port.elsewhere = (url) => this.restrict(elsewhere(url));
    if (inLane) port.inLane = (lane) => this.restrict(inLane(lane));
    if (!this.request(port.id, port.url)) this.disconnect(port);
    if (this.isLearning) this.observe(port);
    return port;
  }

  private get isLearning(): boolean {
    return !this.hasAdmittedNode || this.refused.size > 0;
  }

  /** Returns whether the address may be used, and logs that once for an unlisted one. */
  private request(node: string, url: string): boolean {
    const isAllowed = this.allows(url);
    const logged = isAllowed ? this.used : this.refused;
    if (this.listed.includes(url) || logged.has(url)) return isAllowed;
    logged.add(url);
    const source = this.sourceOf(url);
    const address = `${url} for ${node}, an address from ${source} that is not in the node list`;
    const fields = { event: 'address', node, url, source, used: isAllowed };
    const why =
      'This store is a copy or was restored, and no listed node is admitted in its cluster. If the sequencer should ' +
      'use that server, add it to the node list';
    if (isAllowed) this.log.line('info', `using ${address}`, fields);
    else this.log.line('warn', `not using ${address}. ${why}`, fields);
    return isAllowed;
  }

  private sourceOf(url: string): string {
    if (this.namedBy.has(url)) return `the membership record on ${this.namedBy.get(url)}`;
    return this.store.urls.includes(url) ? "this sequencer's store" : 'a membership change on the nodes';
  }

  private disconnect(port: NodePort): void {
    type Methods = Record<string, ((...args: unknown[]) => unknown) | undefined>;
    const methods = port as unknown as Methods;
    for (const [name, refuse] of Object.entries(DISCONNECTED as unknown as Methods)) {
      const method = methods[name]?.bind(port);
      if (method) methods[name] = (...args) => (this.request(port.id, port.url) ? method(...args) : refuse!());
    }
  }

  private observe(port: NodePort): void {
    const send = port.call.bind(port);
    port.call = <C extends NodeCall>(call: C, limitMs: number): Promise<ReplyTo<C>> => {
      if (call.script !== 'inspect' || !this.isLearning) return send(call, limitMs);
      return send(call, limitMs).then((reply) => {
        if (reply.outcome !== 'accepted') return reply;
        const view = reply.value as NodeView;
        this.learn(port.url, view);
        if (!this.store.isConfined || this.hasAdmittedNode) return reply;
        // A fresh dump also has the lease and the address of production's leader, to which items would be forwarded.
        const sequencers = view.sequencers.map((sequencer) => ({ ...sequencer, url: '' }));
        return { ...reply, value: { ...view, sequencers } } as ReplyTo<C>;
      });
    };
  }

  private learn(at: string, { admission, cluster, config }: NodeView): void {
    const urls = parseConfiguration(config)?.members.map(({ url }) => url) ?? [];
    for (const url of urls) if (!this.namedBy.has(url)) this.namedBy.set(url, at);
    const isOwnCluster = [clusterIdOf(cluster), undefined].includes(this.store.cluster);
    if (admission !== 'admitted' || !isOwnCluster || !this.listed.includes(at)) return;
    this.hasAdmittedNode = true;
    for (const url of urls) this.refused.delete(url);
  }
}
