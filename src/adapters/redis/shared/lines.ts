// The connections to one server that many lanes of one process share (docs/decisions/0015): calls, blocks, bulk, two
// tails and hints, six for all lanes. No lane watches a key on them: the transaction of one lane would end the WATCH of
// another.
import type { ScriptName } from '../../../core/protocol/types.js';
import { Connection, type ConnectionSettings } from '../connection.js';
import { BatchedCalls } from './batched-calls.js';
import { Hints } from '../hints.js';
import { parseNodeUrl, type NodeUrl } from '../url.js';
import { ServerWatch } from './server-watch.js';
import { SharedTail } from './tail.js';

/**
 * A call waits behind those of other lanes, and two silences in a row cost all lanes the connection. With the limit of
 * one lane, a burst of takeovers would look like a server that hangs.
 */
const LEAST_LIMIT_MS = 500;
/** Calls that keep a lease alive do not wait behind probes. */
const LEASE_SCRIPTS: ReadonlySet<ScriptName> = new Set([
  'promote_leader',
  'claim',
  'write_block',
  'extend_lock',
  'release_lock',
]);
const PREPARED_MS = 1000;

export class SharedLines {
  readonly calls: Connection;
  readonly writes: Connection;
  readonly bulk: Connection;
  readonly tail: SharedTail;
  readonly hints: Hints;
  readonly dataWatch: ServerWatch;
  private readonly all: Connection[];
  private readonly batches: { calls: BatchedCalls; writes: BatchedCalls };
  private preparedAt = -Infinity;

  constructor(settings: ConnectionSettings) {
    const tagged = { ...settings, tagged: true };
    const shared = { ...tagged, gathers: true, leastLimitMs: LEAST_LIMIT_MS };
    const busy = new Connection(tagged);
    const quiet = new Connection(tagged);
    this.calls = new Connection(shared);
    this.writes = new Connection(shared);
    this.bulk = new Connection(shared);
    this.all = [this.calls, this.writes, this.bulk, busy, quiet];
    this.batches = { calls: new BatchedCalls(this.calls), writes: new BatchedCalls(this.writes) };
    this.tail = new SharedTail(busy, quiet);
    this.hints = new Hints(settings);
    this.dataWatch = new ServerWatch(this.calls);
  }

  get generation(): number {
    return this.all.reduce((sum, line) => sum + line.generation, 0);
  }

  batchesFor(script: ScriptName): BatchedCalls {
    return LEASE_SCRIPTS.has(script) ? this.batches.writes : this.batches.calls;
  }

  /** Whether another lane has just prepared this server. If not, the caller does it now. */
  wasPrepared(): boolean {
    if (performance.now() - this.preparedAt < PREPARED_MS) return true;
    this.preparedAt = performance.now();
    return false;
  }

  close(): void {
    for (const line of [...this.all, this.hints]) line.close();
  }
}

/** The shared connections of a process, by server. They stay open until the process closes the pool. */
export class LinePool {
  private readonly servers = new Map<string, SharedLines>();
  private readonly addresses = new Map<string, NodeUrl>();

  /** As parseNodeUrl: thousands of lanes have the same few addresses. */
  address(url: string): NodeUrl {
    const known = this.addresses.get(url) ?? parseNodeUrl(url);
    this.addresses.set(url, known);
    return known;
  }

  at(settings: ConnectionSettings): SharedLines {
    const { address, username, sentinel } = settings;
    const server = JSON.stringify([address.redacted, username ?? '', sentinel?.name ?? '']);
    let lines = this.servers.get(server);
    if (lines === undefined) this.servers.set(server, (lines = new SharedLines(settings)));
    return lines;
  }

  close(): void {
    for (const lines of this.servers.values()) lines.close();
    this.servers.clear();
  }
}
