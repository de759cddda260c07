// One lane in a host: its sequencer, joined with its nodes, chain, inbox and producer. Every sequencer is made here, so
// a lane has the same parts and its own agreed settings wherever it runs.
import { DEFAULT_LANE } from '../text/default-lane.js';
import { NO_PEERS } from '../ports/peer-port.js';
import { DEFAULT_MAX_QUEUE_MS, MIB } from '../timings/config.js';
import type { SeqError } from '../errors/errors.js';
import type { EmitEvent, StopCode } from '../ports/events.js';
import type { ChainStore, ClusterIdentity, NodePort, Producer } from '../ports/ports.js';
import { largestItem } from '../format/chain/items.js';
import type { SequencerFacts } from '../format/heartbeat/presence.js';
import { HELD_LANE, PROCESS_LANE } from '../format/heartbeat/process-lane.js';
import { configurationText, firstConfiguration, type AgreedSettings } from '../protocol/configuration.js';
import type { Schedule } from '../ports/schedule.js';
import { TIMES } from '../timings/times.js';
import { generationOf } from '../format/chain/generation.js';
import { whyNotMigrated } from '../format/versions/level.js';
import { withLanePorts } from '../nodes/discovery/mistaken-init.js';
import { Inbox } from '../lane/lead/inbox.js';
import { QueueTimeLimit } from '../lane/lead/queue-time-limit.js';
import { Sequencer, type SequencerOptions } from '../lane/sequencer.js';
import { EventRecorder } from './events/event-recorder.js';
import { forgetFormerIds } from './former-ids.js';
import type { RunningLane } from './lane-set.js';
import { PeerBackups } from '../lane/copies/peer-backups.js';
import { NeededBlocks } from './trim/needed-blocks.js';
import type { HostCluster, HostPorts, LanePorts, LaneSettings } from './ports.js';

const INBOX_ITEMS = 200_000;
const INBOX_BYTES = 64 * MIB;
/** An item whose block was proposed is answered as unknown when nothing has decided it within this many leases. */
const UNKNOWN_AFTER_LEASES = 4;

const HELD_PATH = `/lanes/${HELD_LANE}`;

/** Where a lane is, and how this host runs it. */
export interface LaneSeat {
  identity: ClusterIdentity;
  agreed: AgreedSettings;
  nodes: NodePort[];
  openNode: HostCluster['openNode'];
  schedule: Schedule;
  /**
   * The lane's address below that of any host. Null: the lane is only held, so it takes no items and says nothing
   * about its producer.
   */
  path: string | null;
  /** Overrides the host's setting. */
  rests?: boolean;
  /** Former ids are also deleted from the fleet's index of processes. */
  clearsProcessIndex?: boolean;
  /** For its presence record. */
  facts?: SequencerFacts;
}

export interface HostedLaneOptions extends Pick<SequencerOptions, 'backfillBudget' | 'uncopied'> {
  settings: LaneSettings;
  ports: LanePorts & Pick<HostPorts, 'summary'>;
  seat: LaneSeat;
  store: ChainStore;
  emit: EmitEvent;
  /** Identifies the process. Without it, a duplicate id is not detected. */
  instance?: string;
  chosenConfirmed?: () => void;
  /** Runs while the store and the nodes are still open. The lane fails with the error that it returns. */
  beforeFailing?: (error: SeqError) => Promise<SeqError>;
  roster?:
    | { whyBarred(lane: string, generation: number, settings: AgreedSettings, members: readonly NodePort[]): string }
    | undefined;
}

export class HostedLane implements RunningLane {
  readonly sequencer: Sequencer;
  readonly store: ChainStore;
  readonly needed: NeededBlocks;
  readonly events: EventRecorder;
  readonly maxBlockBytes: number;
  readonly failure: Promise<SeqError>;
  readonly name: string;
  readonly generation: number;
  /** It has stopped, and waits to be started again in a later generation. */
  isGivenUp = false;
  private readonly parts: SequencerOptions;
  private started = false;
  private readonly stopping = new AbortController();
  private cancelPrepare = (): void => undefined;

  constructor(private readonly options: HostedLaneOptions) {
    this.maxBlockBytes = options.seat.agreed.maxBlockBytes;
    const { seat, roster } = options;
    this.name = seat.identity.lane;
    this.generation = generationOf(seat.identity.cluster);
    this.parts = partsOf(options);
    this.parts.lossless = seat.agreed.lossless;
    const members = seat.nodes.map(({ id, url }) => ({ id, url, incarnation: '' }));
    if (seat.agreed.autoRecover)
      this.parts.rememberedConfig = configurationText(firstConfiguration(members, seat.agreed));
    this.parts.whyBarred = (settings) =>
      whyNotMigrated(settings) ||
      roster?.whyBarred(this.name, this.generation, settings, seat.nodes) ||
      (options.ports.whyBarred?.() ?? '');
    try {
      this.sequencer = new Sequencer(this.parts);
    } catch (error) {
      // Nobody gets a lane to close, and its producer would keep the lane's place in the child.
      this.parts.producer.close().catch(() => undefined);
      throw error;
    }
    this.failure = this.sequencer.failure.then(options.beforeFailing);
    this.store = options.store;
    this.needed = new NeededBlocks(this.parts, () => this.sequencer.status());
    this.events = eventRecorderOf(this.parts, this.sequencer);
  }

  get isRunning(): boolean {
    return this.started && !this.stopping.signal.aborted;
  }

  /** `hostUrl`: where others reach the host; '' when they cannot. */
  start(hostUrl: string): void {
    const { seat, settings, ports } = this.options;
    const { ttlMs } = settings.timing;
    this.parts.url = hostUrl === '' || seat.path === null ? '' : below(hostUrl, seat.path);
    if (hostUrl !== '' && seat.path === null)
      this.parts.facts = { ...this.parts.facts, feed: below(hostUrl, HELD_PATH) };
    this.started = true;
    this.sequencer.start();
    // Over a slow link, a later takeover would otherwise spend several round trips on opening connections. In a
    // rolling restart it comes as soon as this sequencer is ready.
    const prepare = (): void => seat.nodes.forEach((node) => void node.prepare?.(ttlMs));
    this.cancelPrepare = ports.clock.after(TIMES.takeoverMs, prepare);
    void this.forgetFormerIds();
  }

  private async forgetFormerIds(): Promise<void> {
    const { seat, settings, ports } = this.options;
    const formerIds = ports.summary?.formerIds ?? [];
    if (formerIds.length === 0) return;
    const options = { clock: ports.clock, limitMs: settings.timing.nodeTimeoutMs };
    await withLanePorts({ nodes: seat.clearsProcessIndex ? seat.nodes : [] }, PROCESS_LANE, (ofProcesses) =>
      forgetFormerIds(formerIds, [...seat.nodes, ...ofProcesses], options, this.stopping.signal),
    );
  }

  /** A lane that never started writes no last record: it would replace that of a running process with the same id. */
  async stop(code: StopCode, reason: string): Promise<void> {
    this.cancelPrepare();
    this.stopping.abort();
    if (this.started) await this.sequencer.stop(code, reason);
  }

  /** Resolves when every block that it has taken is synced. It takes no other one. */
  async giveUp(): Promise<void> {
    this.isGivenUp = true;
    await this.stop(
      'STOPPED',
      `a cluster recovery is in progress, which ends generation ${this.generation} of this lane`,
    );
    // A stop does not wait for a disk that hangs.
    await this.sequencer.synced();
  }

  /** Closes all but the chain. A process that ends closes its store once, within a time limit. */
  async release(): Promise<void> {
    await this.parts.producer.close();
    await Promise.all(this.parts.nodes.map((node) => node.close()));
  }

  async close(): Promise<void> {
    await this.release();
    await this.parts.store.close();
  }
}

function partsOf(options: HostedLaneOptions): SequencerOptions {
  const { settings, ports, seat, store, emit, instance, chosenConfirmed, uncopied } = options;
  const { id, version, pid, timing, eager, priority, readmit, seeksNodes, chosen } = settings;
  const { clock, random, peerPort = NO_PEERS, catchUp } = ports;
  const { identity, nodes, openNode, schedule, path, rests = settings.rests } = seat;
  const { maxBlockBytes } = seat.agreed;
  const { retainBlocks, retainBytes } = settings.retention;
  const limits = { maxBlockBytes, retainBlocks, retainBytes };
  const backup = ports.backedBlocks?.(identity);
  const producer = ports.makeProducer({ identity, store, backup, maxBlockBytes, emit });
  const comparesProducer = path !== null && settings.producer !== '';
  const { ttlMs, blockTimeMs, nodeTimeoutMs } = timing;
  return {
    id,
    version,
    pid,
    timing,
    eager,
    rests,
    priority,
    readmit,
    seeksNodes,
    chosen,
    chosenConfirmed,
    identity,
    nodes,
    openNode,
    schedule,
    clock,
    random,
    store,
    producer,
    limits,
    emit,
    inbox: inboxOf(settings, { store, clock, producer, maxBlockBytes }),
    maxItemsBytes: largestItem(maxBlockBytes),
    snapshots: producer.machine && ports.snapshots?.(identity),
    trustsState: settings.trustsState,
    backup,
    isBackupDropped: ports.isBackupDropped,
    keep: settings.keep,
    peerBackups: settings.keep && !backup ? uncopied && new PeerBackups(id, store, uncopied) : undefined,
    backfillBudget: options.backfillBudget,
    uncopied,
    url: '',
    facts: { ttlMs, blockTimeMs, nodeTimeoutMs, ...limits, ...seat.facts },
    hostFacts: ports.facts,
    eventLoop: ports.eventLoop,
    peers: peersOf(settings, seat),
    ...(comparesProducer && { agreedProducer: { own: settings.producer, adopts: settings.adoptProducer } }),
    ...(instance !== undefined && { instance }),
    peerPort,
    ...(catchUp && { catchUp: (wanted) => catchUp(wanted, identity.lane) }),
  };
}

function eventRecorderOf(parts: SequencerOptions, sequencer: Sequencer): EventRecorder {
  const { id, identity, store, clock, schedule, facts } = parts;
  return new EventRecorder({
    id,
    identity,
    store,
    clock,
    timeoutMs: schedule.times.termCallMs,
    nodes() {
      const members = sequencer.status().nodes;
      return parts.nodes.filter((node) => members.some((member) => member.id === node.id));
    },
    load: sequencer.load,
    status: () => sequencer.status(),
    hostFacts: parts.hostFacts,
    eventLoop: parts.eventLoop,
    isFleetLane: facts.lanes === 'many' && identity.lane !== DEFAULT_LANE,
  });
}

function inboxOf(
  { timing, maxQueueMs = DEFAULT_MAX_QUEUE_MS }: LaneSettings,
  lane: Pick<LanePorts, 'clock'> & { store: ChainStore; producer: Producer; maxBlockBytes: number },
): Inbox {
  const { store, clock, producer, maxBlockBytes } = lane;
  return new Inbox({
    store,
    clock,
    maxItems: INBOX_ITEMS,
    maxBytes: Math.max(INBOX_BYTES, 4 * maxBlockBytes),
    maxItemBytes: largestItem(maxBlockBytes),
    ...(producer.refusal && { refusal: (item) => producer.refusal!(item) }),
    queueTime: new QueueTimeLimit(maxQueueMs, producer.machine?.pace),
    retryAfterMs: timing.blockTimeMs,
    unknownAfterMs: UNKNOWN_AFTER_LEASES * timing.ttlMs,
  });
}

/** The addresses of the lane at the hosts of `--peer`. */
export function peersOf({ peers }: LaneSettings, { path }: LaneSeat): string[] {
  return path === null ? [] : peers.map((peer) => below(peer, path));
}

function below(url: string, path: string): string {
  return path === '' ? url : url.replace(/\/+$/, '') + path;
}
