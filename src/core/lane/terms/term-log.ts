// One sequencer's copy of the lane's term log, and its exchange with the nodes (docs/PROTOCOL.md section 2). The copy
// is in the store, so it can refill a node that lost its data, or all nodes after a power cut. Nothing waits for the
// log, and no decision of the protocol depends on it.
import { DEFAULT_LANE } from '../../base/default-lane.js';
import type { ChainStore, ClusterIdentity, NodePort } from '../../base/ports.js';
import {
  mergeTermLogs,
  readTermRecords,
  termLogDigest,
  writeTermRecord,
  type TermRecord,
} from '../../format/term-record.js';
import { tellAll } from '../../nodes/ask-all.js';

/** Two records per term. A fleet has thousands of named lanes, so these keep fewer. */
const MAX_RECORDS = { defaultLane: 512, namedLane: 96 };
/** Enough to cover the terms since the last exchange, as a rule. */
const RECENT_RECORDS = 6;

export interface TermLogOptions {
  identity: ClusterIdentity;
  store: Pick<ChainStore, 'termLog' | 'saveTermLog'>;
  nodes(): readonly NodePort[];
  timeoutMs: number;
}

/** What one node has returned. */
interface NodeLog {
  node: NodePort;
  digest: string;
  records: readonly string[];
}

export class TermLog {
  private readonly maxRecords: number;
  /** This process's newest records. Every exchange sends them. */
  private own: string[] = [];

  constructor(private readonly options: TermLogOptions) {
    this.maxRecords = options.identity.lane === DEFAULT_LANE ? MAX_RECORDS.defaultLane : MAX_RECORDS.namedLane;
  }

  add(record: TermRecord): void {
    this.own = mergeTermLogs(RECENT_RECORDS, this.own, [writeTermRecord(record)]);
  }

  /** Sends this process's records to the nodes and saves them, without reading anything back. */
  async publish(timeoutMs: number): Promise<void> {
    const call = { script: 'term_log', add: this.own, maxRecords: this.maxRecords, read: 0 } as const;
    const sent = tellAll(this.options.nodes(), (node) => node.call(call, timeoutMs));
    this.merge([]);
    await sent;
  }

  /** Merges the store's log with the nodes' logs. If they differ only in recent records, it costs one call per node. */
  async exchange(): Promise<{ records: TermRecord[]; reachedAll: boolean }> {
    const nodes = this.options.nodes();
    let logs = await this.callEach(nodes.map((node) => ({ node, add: this.own, read: RECENT_RECORDS })));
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
      records: readTermRecords(texts, this.options.identity.cluster),
      reachedAll: logs.length === nodes.length && refilled.length === refills.length,
    };
  }

  /** Returns the logs of the nodes that accepted the call. */
  private async callEach(calls: { node: NodePort; add: readonly string[]; read: number }[]): Promise<NodeLog[]> {
    const { maxRecords } = this;
    const replies = await tellAll(calls, ({ node, add, read }) =>
      node.call({ script: 'term_log', add, maxRecords, read }, this.options.timeoutMs),
    );
    return replies.flatMap((reply, i) =>
      reply.outcome === 'accepted' ? { node: calls[i]!.node, ...reply.value } : [],
    );
  }

  private merge(logs: readonly NodeLog[]): string[] {
    const { store } = this.options;
    const saved = store.termLog?.() ?? '';
    const texts = mergeTermLogs(this.maxRecords, saved.split('\n'), this.own, ...logs.map(({ records }) => records));
    if (texts.join('\n') !== saved) store.saveTermLog?.(texts.join('\n'));
    return texts;
  }
}
