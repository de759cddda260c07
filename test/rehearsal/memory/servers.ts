// The Redis servers of a story, and the ports to them. Each lane of a server is an in-memory node, which the contract
// suite compares with Redis. This adds what belongs to the whole server: its process, disk, clock and `maxmemory`.
import type { BackfillBatch, ClusterIdentity, NodeHint, NodePort } from '../../../src/core/ports/ports.js';
import { PROCESS_LANE } from '../../../src/core/format/heartbeat/process-lane.js';
import type { EntriesRead, NodeCall, NodeReply, NodeView, ReplyTo } from '../../../src/core/protocol/types.js';
import {
  applyRead,
  emptyNodeState,
  entriesAfter,
  memoryIdentity,
  MemoryServer,
  type MemoryIdentity,
  type MemoryNodeState,
} from '../../support/memory/memory-node.js';
import type { Deployment } from '../story.js';
import type { Life } from './time.js';

const DOWN = { outcome: 'unknown', step: 'connect', cause: 'ECONNREFUSED' } as const;
const FULL = { outcome: 'refused', reason: 'OOM', detail: { message: "OOM used memory > 'maxmemory'" } } as const;
const UNSAVED = {
  outcome: 'refused',
  reason: 'MISCONF',
  detail: { message: 'MISCONF Errors writing to disk' },
} as const;
/** A full server refuses only these (docs/PROTOCOL.md section 4). */
const NEED_ROOM = ['backfill', 'note_lanes', 'raise_format'];

type Keys = Map<string, MemoryNodeState>;

export class Server {
  /** Undefined while it does not run. */
  lanes: Map<string, MemoryServer> | undefined;
  starts = 0;
  /** It runs, but no process reaches it. */
  isCutOff = false;
  /** It cannot save, so it refuses every write. */
  isDiskFull = false;
  readonly listeners = new Set<{ lane: string; tell: (hint: NodeHint) => void }>();
  readonly onKill = new Set<() => void>();
  private saved: Keys = new Map();
  private syncs = true;

  constructor(
    readonly name: string,
    readonly latencyMs: number,
    private readonly wall: () => number,
    private readonly settings: Pick<Deployment, 'persistence' | 'maxmemory' | 'unsyncedItems'>,
  ) {}

  start(): void {
    if (this.lanes !== undefined) return;
    this.starts += 1;
    this.lanes = new Map();
    for (const lane of this.saved.keys()) this.lane(lane);
  }

  kill(): void {
    if (this.settings.persistence === 'append-only' && this.syncs) this.dump();
    this.syncs = true;
    this.lanes = undefined;
    for (const tell of [...this.onKill]) tell();
  }

  lastSync(): void {
    this.dump();
    this.syncs = false;
  }

  /** What CONFIG GET shows. */
  config(): Record<string, string> {
    const { persistence, unsyncedItems } = this.settings;
    return {
      appendonly: persistence === 'append-only' ? 'yes' : 'no',
      appendfsync: unsyncedItems === undefined ? 'always' : 'everysec',
    };
  }

  dump(): void {
    if (this.lanes) this.saved = new Map([...this.lanes].map(([lane, { state }]) => [lane, copyOf(state)]));
  }

  load(other: Server): void {
    this.kill();
    this.saved = new Map([...(other.lanes ?? [])].map(([lane, { state }]) => [lane, copyOf(state)]));
    this.start();
  }

  lane(name: string): MemoryServer {
    const known = this.lanes!.get(name);
    if (known !== undefined) return known;
    const state = copyOf(this.saved.get(name) ?? emptyNodeState(''));
    state.runId = `run-${this.name}-${this.starts}`;
    state.lives = this.starts;
    if (name !== PROCESS_LANE) state.processes = this.lane(PROCESS_LANE).state;
    const node = new MemoryServer(this.name, this.wall, state);
    node.onHint((hint) => this.listeners.forEach(({ lane, tell }) => lane === name && tell(hint)));
    this.lanes!.set(name, node);
    return node;
  }

  usedBytes(): number {
    let bytes = 0;
    for (const { state } of this.lanes!.values()) {
      for (const { data } of state.entries) bytes += data.length;
      for (const { data } of state.aside?.entries ?? []) bytes += data.length;
    }
    return bytes;
  }

  isFull(): boolean {
    return this.settings.maxmemory !== undefined && this.usedBytes() > this.settings.maxmemory;
  }

  /** What `inspect` reads from INFO. */
  info(): Record<string, string> {
    const { maxmemory, persistence } = this.settings;
    const room = maxmemory && { maxmemory: String(maxmemory), used_memory: String(this.usedBytes()) };
    const refusal = this.isDiskFull && { write_refusal: 'MISCONF' };
    return { aof_enabled: persistence === 'append-only' ? '1' : '0', ...(room || {}), ...refusal };
  }
}

function copyOf(state: MemoryNodeState): MemoryNodeState {
  return { ...state, record: state.record && { ...state.record }, entries: [...state.entries] };
}

export interface PortOptions {
  id: string;
  url: string;
  identity: ClusterIdentity;
  guessed?: boolean;
}

/** Calls of a process that has ended do not arrive. */
export class ServerPort implements NodePort {
  readonly id: string;
  readonly lane: string;
  url: string;
  private readonly identity: MemoryIdentity;
  private readonly endings = new Set<() => void>();
  private moves = 0;

  constructor(
    private readonly options: PortOptions,
    private readonly servers: Pick<ReadonlyMap<string, Server>, 'get'>,
    private readonly life: Life,
  ) {
    this.id = options.id;
    this.url = options.url;
    this.lane = options.identity.lane;
    this.identity = memoryIdentity(options.identity);
  }

  get connectionGeneration(): number {
    const server = this.servers.get(this.url);
    return 1000 * this.moves + 2 * (server?.starts ?? 0) + Number(server?.lanes === undefined || server.isCutOff);
  }

  call<C extends NodeCall>(call: C): Promise<ReplyTo<C>> {
    return this.ask((server) => this.run(server, call)) as Promise<ReplyTo<C>>;
  }

  async backfill({ blocks, owner, epoch, ttlMs, mode, nonce, challenge }: BackfillBatch) {
    const replies: ReplyTo<Extract<NodeCall, { script: 'write_block' }>>[] = [];
    const lost = await this.ask((server) => {
      for (const one of blocks) {
        const reply =
          nonce === undefined
            ? this.run(server, { script: 'write_block', owner, epoch, ttlMs, mode, ...one })
            : this.run(server, { script: 'backfill', owner, epoch, nonce, ...(challenge && { challenge }), ...one });
        replies.push(reply);
        if (reply.outcome !== 'accepted') return;
      }
    });
    return lost && blocks.length > 0 ? [lost] : replies;
  }

  read(range: Parameters<NodePort['read']>[0]): Promise<NodeReply<EntriesRead>> {
    return this.ask((server) => this.entries(server, (state) => applyRead(state, range)));
  }

  async tail(afterId: string, waitMs: number, limit: number): Promise<NodeReply<EntriesRead>> {
    const read = () => this.ask((server) => this.entries(server, (state) => entriesAfter(state, afterId, limit)));
    const server = this.servers.get(this.url);
    if (server?.lanes === undefined) return read();
    const node = server.lane(this.lane);
    if (entriesAfter(node.state, afterId, 1).lastId !== '') return read();
    await new Promise<void>((resolve) => {
      const wake = () => {
        for (const stop of stops) stop();
        server.onKill.delete(wake);
        this.endings.delete(wake);
        resolve();
      };
      const stops = [node.onceWoken(wake), this.life.after(waitMs, wake)];
      server.onKill.add(wake);
      this.endings.add(wake);
    });
    return read();
  }

  readAudit(limit: number): ReturnType<NonNullable<NodePort['readAudit']>> {
    return this.ask((server) => {
      const value = server.lane(this.lane).state.audit.slice(-limit).reverse();
      return { outcome: 'accepted', incarnation: '', value } as const;
    });
  }

  checkup(): ReturnType<NonNullable<NodePort['checkup']>> {
    return this.ask((server) => {
      const rights = { user: 'default', denied: [], grant: '', scriptsOnly: [], aclRule: '' };
      const value = { ...rights, info: server.info(), config: server.config(), roundTripsMs: [1], clockMs: 0 };
      return { outcome: 'accepted', incarnation: '', value } as const;
    });
  }

  scanLanes(): ReturnType<NonNullable<NodePort['scanLanes']>> {
    return this.ask((server) => {
      const held = [...server.lanes!].filter(([, { state }]) => state.record !== null || state.seen.length > 0);
      const names = held.map(([lane]) => lane).filter((lane) => /^[a-z0-9-]+$/.test(lane));
      const listed = [...server.lane('').state.lanes].map(([name, text]) => ({ name, text }));
      return { outcome: 'accepted', incarnation: '', value: { names, listed } } as const;
    });
  }

  onHint(listener: (hint: NodeHint) => void): () => void {
    const server = this.servers.get(this.url);
    const tell = (hint: NodeHint) => void this.life.after(server!.latencyMs, () => listener(hint));
    const entry = { lane: this.lane, tell };
    const stop = () => void server?.listeners.delete(entry);
    server?.listeners.add(entry);
    this.endings.add(stop);
    return stop;
  }

  moveTo(url: string): void {
    this.url = url;
    this.moves += 1;
  }

  elsewhere(url: string): NodePort {
    return new ServerPort({ ...this.options, url }, this.servers, this.life);
  }

  inLane(lane: string): NodePort {
    const identity = { ...this.options.identity, lane };
    return new ServerPort({ ...this.options, url: this.url, identity }, this.servers, this.life);
  }

  async close(): Promise<void> {
    for (const end of [...this.endings]) end();
  }

  private ask<T>(answer: (server: Server) => T): Promise<T | typeof DOWN> {
    this.life.contacted.add(this.url);
    const server = this.servers.get(this.url);
    return new Promise((resolve) =>
      this.life.after(server?.latencyMs ?? 1, () => resolve(server?.lanes && !server.isCutOff ? answer(server) : DOWN)),
    );
  }

  private run<C extends NodeCall>(server: Server, call: C): ReplyTo<C> {
    const endsLanes =
      call.script === 'note_lanes' && !call.fills && !call.entries.some(({ text }) => / open /.test(text));
    if (NEED_ROOM.includes(call.script) && !endsLanes && server.isFull()) return FULL as ReplyTo<C>;
    if (server.isDiskFull && !/^(inspect$|read_)/.test(call.script)) return UNSAVED as ReplyTo<C>;
    const id = call.script === 'inspect' && this.options.guessed ? '' : this.id;
    const reply = server.lane(this.lane).apply(call, this.identity, id);
    if (call.script === 'inspect' && reply.outcome === 'accepted') (reply.value as NodeView).info = server.info();
    return reply;
  }

  private entries(server: Server, read: (state: MemoryNodeState) => EntriesRead): NodeReply<EntriesRead> {
    const { state } = server.lane(this.lane);
    const { record, runId } = state;
    if (record !== null && ![record.cluster, ''].includes(this.identity.cluster))
      return { outcome: 'refused', reason: 'WRONG_CLUSTER', detail: { why: 'cluster', actual: record.cluster } };
    const isAdmitted = record !== null && record.pending === '' && record.run === runId;
    return { outcome: 'accepted', incarnation: isAdmitted ? record.incarnation : '', value: read(state) };
  }
}
