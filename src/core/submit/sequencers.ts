// Tracks a caller's sequencers, and picks the one that gets its items. All must belong to one cluster and one lane:
// what the caller named, or what the first answer said. Another generation of the same cluster is another cluster,
// because a recovery may have left out blocks. Only a recovery that is recorded as lossless is crossed.
import { setMaxListeners } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { seq, type NextStep } from '../errors/steps.js';
import { clusterIdOf, continues, familyOf, generationOf } from '../format/chain/generation.js';
import { STREAM_FEATURE } from '../format/http/frames.js';
import type { Gateway } from '../net/gateway.js';
import { ForwardingAddresses } from '../sequencer-api/forwarding-addresses.js';
import { hostOf, SequencerProbes, type SequencerProbeResult } from '../sequencer-api/sequencer-probes.js';
import {
  chooseSequencer,
  type RemoteStatus,
  type SequencerAccess,
  type StatusAnswer,
} from '../sequencer-api/sequencer-client.js';
import {
  accessFault,
  laneRemovedFault,
  otherLanesFault,
  unknownLaneFault,
  wrongClusterFault,
  type Fault,
} from './faults.js';
import { Transport, type Credentials, type Pools, type TransportOptions } from './transport.js';
import { BalancerRotation } from './balancer-rotation.js';
import type { LaneStream } from './submission-streams.js';
import type { Uplink } from './uplink.js';

export type { Credentials };

export interface SequencersOptions extends TransportOptions {
  /** Addresses of sequencers. They are asked for again before each search. */
  urls(): Promise<readonly string[]>;
  /**
   * The cluster and lane that are meant, as far as they are known. Addresses may be stale, or belong to another lane on
   * the same nodes.
   */
  wanted?: { cluster?: string; lane?: string };
  /** The caller gave the addresses, so no others will come. */
  onlyThese?: boolean;
  /** That of a client with several lanes. It replaces the options of a transport. */
  transport?: Transport;
  /** A lane handle shares its connections and its cluster with the others, and has the registry confirm its lane. */
  isHandle?: boolean;
}

export interface Target {
  url: string;
  status: RemoteStatus;
}

/** The least time limit on each step of a request for a status. */
export const STATUS_MS = 1000;

export class Sequencers {
  readonly forwarding = new ForwardingAddresses();
  readonly probes = new SequencerProbes();
  readonly uplink: Uplink;
  readonly turns = new BalancerRotation();
  readonly gateway: Gateway;
  /** By address. Each can replace one probe after a 429. */
  readonly #lastStatuses = new Map<string, StatusAnswer>();
  readonly #transport: Transport;
  readonly #sharedPools: Pools | undefined;
  readonly #checks = new Map<string, Promise<SequencerProbeResult>>();
  /** The addresses of the last search. Asking for them again may need the nodes. */
  #lastUrls: readonly string[] = [];
  #wanted: { cluster?: string; lane?: string };
  #pinned = false;
  #isLaneMissing = false;
  /** The record of lossless recoveries that led to the wanted generation. */
  #lossless: string | undefined;

  constructor(
    private readonly options: SequencersOptions,
    private readonly statusMs = STATUS_MS,
  ) {
    this.#transport = options.transport ?? new Transport(options);
    this.#sharedPools = options.isHandle ? this.#transport.sharePools() : undefined;
    this.gateway = this.#transport.gateway;
    this.uplink = this.#transport.uplink;
    this.#wanted = options.wanted ?? {};
  }

  get access(): SequencerAccess {
    const { token, tls } = this.credentials;
    const { wanted, isHandle } = this.options;
    // A lane that has answered once exists, even while the nodes have lost its entry.
    const checksRegistry = isHandle && !this.#pinned;
    return { token, tls, agents: this.#pools.requests, gateway: this.gateway, lane: wanted?.lane, checksRegistry };
  }

  /** The lane that the caller has named, or else that of the first sequencer that answered. */
  get lane(): string | undefined {
    return this.#wanted.lane;
  }

  /** The lane that the caller has named, if the last search found only processes that do not run it. */
  get missingLane(): string | undefined {
    return this.#isLaneMissing ? this.options.wanted?.lane : undefined;
  }

  get #pools(): Pools {
    return this.#sharedPools ?? this.#transport.pools;
  }

  /** The cluster that the caller has named, or that the first answer has pinned. */
  get cluster(): string | undefined {
    return this.#wanted.cluster;
  }

  get onlyThese(): boolean {
    return this.options.onlyThese ?? false;
  }

  /** `seq status` needs a cluster. Where only addresses of sequencers were given, it has none to ask. */
  get statusSteps(): NextStep[] {
    return this.options.wanted?.cluster === undefined ? [] : [seq('status')];
  }

  /** Undefined if this sequencer or this caller submits only by POST. */
  streamTo({ url, status: { features } }: Target): LaneStream | undefined {
    const isOffered = Array.isArray(features) && features.includes(STREAM_FEATURE);
    return isOffered ? this.#transport.streams?.forAddress(url, () => this.access) : undefined;
  }

  /** Those with which a request is sent now. */
  get credentials(): Credentials {
    return this.#transport.credentials;
  }

  /** Ends all connections. A later request opens a new one. */
  close(): void {
    this.#transport.close();
  }

  /** Asks all addresses at once, and waits for all. */
  async ask(signal: AbortSignal): Promise<StatusAnswer[]> {
    const given = await this.options.urls();
    setMaxListeners(0, signal);
    this.#lastUrls = this.forwarding.besides(given);
    const probeAll = () => Promise.all(this.#lastUrls.map((url) => this.#probeBeforeRequest(url, signal)));
    const used = this.credentials;
    let raw = await probeAll();
    if (raw.some(({ answered }) => !answered) && this.hasNewerCredentials(used)) raw = await probeAll();
    const answers = raw.map((answer) => this.#admit(answer));
    if (!signal.aborted) this.#noteAnswers(answers);
    // Where all given addresses lead to other clusters, a silent forwarding address is no reason to wait.
    const allStrange = answers.slice(0, given.length).every(isStranger);
    return allStrange ? answers.filter((one) => one.answered || one.stranger) : answers;
  }

  /** A sequencer of another cluster or lane counts as one that gave no answer. */
  async askOne(url: string, signal: AbortSignal): Promise<StatusAnswer> {
    return this.#admit(await this.#probeBeforeRequest(url, signal));
  }

  /** What the address answers, of whichever cluster it is. */
  probe(url: string, signal: AbortSignal): Promise<StatusAnswer> {
    return this.probes.ask(url, this.access, this.statusMs, signal);
  }

  /** Whether a sequencer lives, while requests wait for it. They share one probe. */
  check(url: string): Promise<SequencerProbeResult> {
    const running = this.#checks.get(url);
    if (running) return running;
    const access = { ...this.access, agents: this.#pools.probes };
    const probe = this.probes.ask(url, access, this.statusMs).finally(() => this.#checks.delete(url));
    this.#checks.set(url, probe);
    return probe;
  }

  /** True as soon as a sequencer at another address has answered in time. */
  anotherAnswers(url: string): Promise<boolean> {
    const others = this.#lastUrls.filter((other) => hostOf(other) !== hostOf(url));
    return new Promise((resolve) => {
      const asked = others.map(async (other) => (await this.check(other)).answered && resolve(true));
      void Promise.all(asked).then(() => resolve(false));
    });
  }

  /** The best sequencer to send to. A leader is chosen as soon as it answers. */
  async search(signal: AbortSignal): Promise<{ target?: Target; answers: StatusAnswer[] }> {
    this.#transport.readCredentialsAgain();
    const urls = this.forwarding.besides(await this.options.urls());
    this.#lastUrls = urls;
    setMaxListeners(0, signal);
    const { target, answers } = await chooseSequencer(urls, this.access, this.statusMs, signal, async (url) =>
      this.#unlessStranger(await this.#probeBeforeRequest(url, signal)),
    );
    if (!signal.aborted) this.#noteAnswers(answers);
    // Another call may have pinned another cluster meanwhile.
    return target && this.#admit({ ...target, answered: true }).answered ? { target, answers } : { answers };
  }

  /** Reads the credentials again. True when they differ from `used`, also if another call has read them first. */
  hasNewerCredentials({ token, tls }: Credentials): boolean {
    this.#transport.readCredentialsAgain();
    return !isDeepStrictEqual({ token, tls }, this.credentials);
  }

  #noteAnswers(answers: readonly StatusAnswer[]): void {
    this.forwarding.skipSilent(answers);
    this.#isLaneMissing = answers.length > 0 && answers.every((one) => !one.answered && one.code === 'LANE_NOT_FOUND');
  }

  /** Why waiting is useless: the lane is removed or unknown, or the addresses are of another cluster or refuse us. */
  hopeless(answers: readonly StatusAnswer[]): Fault | undefined {
    const silent = answers.filter((answer) => !answer.answered);
    if (silent.length === 0 || silent.length < answers.length) return undefined;
    if (this.gateway.headerError) {
      const { code, exit, message, why, steps } = this.gateway.headerError;
      return { code, exit, message, why, next: steps };
    }
    // That sequencer crosses the recovery in a moment, too.
    const ours = { cluster: this.#wanted.cluster ?? '', lossless: this.#lossless };
    if (
      silent.some(
        ({ stranger }) => stranger?.lane === this.#wanted.lane && stranger && continues(ours, stranger.cluster),
      )
    )
      return undefined;
    const removed = silent.find(({ code }) => code === 'LANE_REMOVED');
    if (removed) return laneRemovedFault(removed.url);
    const unregistered = silent.find((answer) => answer.unregistered);
    if (unregistered) return unknownLaneFault(this.#wanted.lane!, unregistered.url);
    const noOthersCome = this.onlyThese || this.#pinned;
    if ((noOthersCome && silent.every(isStranger)) || silent.some(({ stranger }) => this.#succeedsOurs(stranger)))
      return wrongClusterFault(whyNobody(answers), this.statusSteps);
    const { code, why } = silent[0]!;
    if (!silent.every((answer) => answer.code === code)) return undefined;
    if (code === 'TOKEN_SCOPE') return otherLanesFault(silent, this.#wanted.lane);
    if (code === 'CERTIFICATE_NEEDED' && this.credentials.tls?.cert) return accessFault(code, silent, why);
    const isRefused = code === 'TOKEN_NEEDED' && this.credentials.token !== undefined;
    return accessFault(code, silent, isRefused ? "the token is not in the sequencers' --http-token-file" : undefined);
  }

  async #probeBeforeRequest(url: string, signal: AbortSignal): Promise<StatusAnswer> {
    const last = this.#lastStatuses.get(url);
    if (last && this.gateway.isRetryDue(hostOf(url))) {
      this.#lastStatuses.delete(url);
      return last;
    }
    const answer = await this.probe(url, signal);
    if (answer.answered) this.#lastStatuses.set(url, answer);
    const length = answer.answered ? this.turns.extraProbeCount(url) : 0;
    await Promise.all(Array.from({ length }, () => this.probe(answer.url, signal)));
    return answer;
  }

  /** A recovery has ended the generation that this caller has used. */
  #succeedsOurs(other: RemoteStatus | undefined): boolean {
    const { cluster = '', lane } = this.#wanted;
    if (!this.#pinned || other === undefined || other.lane !== lane) return false;
    return familyOf(other.cluster) === familyOf(cluster) && generationOf(other.cluster) > generationOf(cluster);
  }

  /** The first sequencer that is admitted pins cluster and lane for good. */
  #admit(given: StatusAnswer): StatusAnswer {
    const answer = this.#unlessStranger(given);
    if (!answer.answered) return answer;
    const { status } = answer;
    this.#wanted = { cluster: status.cluster, lane: status.lane };
    this.#pinned = true;
    this.#transport.clusterId ??= clusterIdOf(status.cluster);
    this.#lossless = status.lossless;
    return answer;
  }

  #unlessStranger(answer: StatusAnswer): StatusAnswer {
    if (!answer.answered) return answer;
    const why = this.#whyStranger(answer.status);
    return why === '' ? answer : { url: answer.url, answered: false, why, stranger: answer.status };
  }

  /** '' for a sequencer of the wanted cluster and lane. */
  #whyStranger({ id, cluster, lane, lossless }: RemoteStatus): string {
    const wanted = this.#wanted;
    if (wanted.lane !== undefined && wanted.lane !== lane)
      return `${id} serves lane ${JSON.stringify(lane)}, not ${JSON.stringify(wanted.lane)}`;
    const { clusterId } = this.#transport;
    if (this.options.isHandle && clusterId !== undefined && clusterId !== clusterIdOf(cluster))
      return `${id} belongs to cluster ${cluster}, but the client's other lanes belong to ${clusterId}`;
    return wanted.cluster === undefined || continues({ cluster, lossless }, wanted.cluster)
      ? ''
      : `${id} belongs to cluster ${cluster}, not ${wanted.cluster}`;
  }
}

function isStranger(answer: StatusAnswer): boolean {
  return !answer.answered && answer.stranger !== undefined;
}

/** One clause for each address. */
export function whyNobody(answers: readonly StatusAnswer[]): string {
  if (answers.length === 0) return 'no sequencer advertises an HTTP address (a sequencer needs --http to accept items)';
  const clauses = answers.map((answer) => `${answer.url}: ${answer.answered ? describe(answer.status) : answer.why}`);
  return [...new Set(clauses)].join('; ');
}

function describe({ id, role, leader, ready, why }: RemoteStatus): string {
  const reason = !ready && typeof why === 'string' && why ? ` (${why.slice(0, 300).replace(/\p{C}/gu, ' ')})` : '';
  if (leader === null || leader.id === id)
    return role === 'leader' ? `${id} is leader` : `${id} is ${role} and sees no leader${reason}`;
  return leader.url === '' ? `the leader ${leader.id} advertises no HTTP address (--http)` : `${id} is ${role}`;
}
