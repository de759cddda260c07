// One sequencer's copy of the lane's term log or event log, and its exchange with the nodes (docs/PROTOCOL.md section
// 2). The copy is in the store, so it can refill a node that lost its data, or all nodes after a power cut. Nothing
// waits for these logs, and no decision of the protocol depends on them.
import type { ChainStore, ClusterIdentity, NodePort } from '../../ports/ports.js';
import { maxLogRecords, mergeTermLogs, termLogDigest } from '../../format/node-records/term-record.js';
import { tellAll } from '../../nodes/ask-all.js';
import type { LogName } from '../../protocol/types.js';

/** Enough to cover the records since the last exchange, as a rule. */
const RECENT_RECORDS = 6;

export interface ReplicatedLogOptions {
  identity: ClusterIdentity;
  store: Pick<ChainStore, 'savedLog' | 'saveLog'>;
  nodes(): readonly NodePort[];
  timeoutMs: number;
}

/** What one node has returned. */
interface NodeLog {
  node: NodePort;
  digest: string;
  records: readonly string[];
}

export class ReplicatedLog {
  private readonly maxRecords: number;
  /** This process's records. The store may not show them yet. Every exchange sends the newest ones. */
  private own: string[] = [];

  constructor(
    private readonly name: LogName,
    private readonly options: ReplicatedLogOptions,
  ) {
    this.maxRecords = maxLogRecords(options.identity.lane);
  }

  add(text: string): void {
    this.own = mergeTermLogs(this.maxRecords, this.own, [text]);
  }

  /** Sends this process's records to the nodes and saves them, without reading anything back. */
  async publish(timeoutMs: number): Promise<void> {
    const add = this.own.slice(-RECENT_RECORDS);
    const call = { script: 'term_log', log: this.name, add, maxRecords: this.maxRecords, read: 0 } as const;
    const sent = tellAll(this.options.nodes(), (node) => node.call(call, timeoutMs));
    this.merge([]);
    await sent;
  }

  /** Merges the store's log with the nodes' logs. If they differ only in recent records, it costs one call per node. */
  async exchange(): Promise<{ texts: string[]; reachedAll: boolean }> {
    const nodes = this.options.nodes();
    const recent = this.own.slice(-RECENT_RECORDS);
    let logs = await this.callEach(nodes.map((node) => ({ node, add: recent, read: RECENT_RECORDS })));
    let texts = this.merge(logs);
    const differing = (): NodeLog[] => {
      const digest = termLogDigest(texts);
      return logs.filter((log) => log.digest !== digest);
    };
    if (differing().length > 0) {
      logs = await this.callEach(logs.map(({ node }) => ({ node, add: [], read: this.maxRecords })));
      texts = this.merge(logs);
    }
    const refills = differing().flatMap(({ node, records }) => {
      const held = new Set(records);
      const add = texts.filter((text) => !held.has(text));
      return add.length === 0 ? [] : [{ node, add, read: 0 }];
    });
    const refilled = await this.callEach(refills);
    return {
      texts,
      reachedAll: logs.length === nodes.length && refilled.length === refills.length,
    };
  }

  /** Returns the logs of the nodes that accepted the call. */
  private async callEach(calls: { node: NodePort; add: readonly string[]; read: number }[]): Promise<NodeLog[]> {
    const { maxRecords } = this;
    const replies = await tellAll(calls, ({ node, add, read }) =>
      node.call({ script: 'term_log', log: this.name, add, maxRecords, read }, this.options.timeoutMs),
    );
    return replies.flatMap((reply, i) =>
      reply.outcome === 'accepted' ? { node: calls[i]!.node, ...reply.value } : [],
    );
  }

  private merge(logs: readonly NodeLog[]): string[] {
    const { store } = this.options;
    const saved = store.savedLog?.(this.name) ?? '';
    const texts = mergeTermLogs(this.maxRecords, saved.split('\n'), this.own, ...logs.map(({ records }) => records));
    if (texts.join('\n') !== saved) store.saveLog?.(this.name, texts.join('\n'));
    return texts;
  }
}
