// The connections to one server (docs/decisions/0004). A lane has a set of its own, or shares one with the other named
// lanes of its process. Both use the same code, and `Sharing` has all that differs.
import type { ScriptName } from '../../../core/protocol/types.js';
import { Connection, type ConnectionSettings } from '../connection.js';
import { BatchedCalls } from './batched-calls.js';
import { Hints } from '../hints.js';
import { parseNodeUrl, type NodeUrl } from '../url.js';
import { DataWatch } from '../data-watch.js';
import { keysOf } from '../keys.js';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { Tails } from './tail.js';

interface Sharing {
  /** Calls and reads wait a moment for those of other lanes, and each reply must prove which call it belongs to. */
  isShared: boolean;
  /** The shortest timeout of a call. */
  minTimeoutMs: number;
  /** The scripts that use the connection for blocks. */
  writeScripts: ReadonlySet<ScriptName>;
}

/** A large block on a slow link must not delay the renewal of the lease. */
const ONE_LANE: Sharing = { isShared: false, minTimeoutMs: 0, writeScripts: new Set(['write_block']) };
const MANY_LANES: Sharing = {
  isShared: true,
  // A call waits behind those of other lanes, and two silences in a row cost all lanes the connection. With the timeout
  // of one lane, a burst of takeovers would look like a server that hangs.
  minTimeoutMs: 500,
  // Calls that keep a lease alive must not wait behind the probes of all lanes.
  writeScripts: new Set(['promote_leader', 'claim', 'write_block', 'extend_lock', 'release_lock']),
};
const PREPARED_MS = 1000;

export class ServerConnections {
  readonly calls: Connection;
  readonly writes: Connection;
  readonly bulk: Connection;
  readonly tails: Tails;
  readonly hints: Hints;
  readonly dataWatch: DataWatch;
  private readonly sharing: Sharing;
  private readonly all: Connection[];
  private readonly batches: { calls: BatchedCalls; writes: BatchedCalls };
  private preparedAt = -Infinity;

  /** With `onlyLane`, no other lane uses these connections. They then need no key outside that lane's ACL rule. */
  constructor(settings: ConnectionSettings, onlyLane?: string) {
    this.sharing = onlyLane === undefined ? MANY_LANES : ONE_LANE;
    const { isShared, minTimeoutMs } = this.sharing;
    const forTails = { ...settings, tagged: isShared };
    const forCalls = { ...forTails, gathers: isShared, leastLimitMs: minTimeoutMs };
    const busy = new Connection(forTails);
    const quiet = new Connection(forTails);
    this.calls = new Connection(forCalls);
    this.writes = new Connection(forCalls);
    this.bulk = new Connection(forCalls);
    this.all = [this.calls, this.writes, this.bulk, busy, quiet];
    this.batches = { calls: new BatchedCalls(this.calls, isShared), writes: new BatchedCalls(this.writes, isShared) };
    this.tails = new Tails(busy, quiet, isShared);
    this.hints = new Hints(settings);
    this.dataWatch = new DataWatch(this.calls, keysOf(onlyLane ?? DEFAULT_LANE).witness);
  }

  get generation(): number {
    return this.all.reduce((sum, line) => sum + line.generation, 0);
  }

  batchesFor(script: ScriptName): BatchedCalls {
    return this.sharing.writeScripts.has(script) ? this.batches.writes : this.batches.calls;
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
  private readonly servers = new Map<string, ServerConnections>();
  private readonly addresses = new Map<string, NodeUrl>();

  /** As parseNodeUrl: thousands of lanes have the same few addresses. */
  address(url: string): NodeUrl {
    const known = this.addresses.get(url) ?? parseNodeUrl(url);
    this.addresses.set(url, known);
    return known;
  }

  at(settings: ConnectionSettings): ServerConnections {
    const { address, username, sentinel } = settings;
    const server = JSON.stringify([address.redacted, username ?? '', sentinel?.name ?? '']);
    let lines = this.servers.get(server);
    if (lines === undefined) this.servers.set(server, (lines = new ServerConnections(settings)));
    return lines;
  }

  close(): void {
    for (const lines of this.servers.values()) lines.close();
    this.servers.clear();
  }
}
