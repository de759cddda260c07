// A stage in memory and in virtual time. One seed gives one history.
import { setImmediate } from 'node:timers';
import type { RunMachine } from '../../../src/cli/compose/run-machine.js';
import { snapshotsOf } from '../../../src/cli/compose/run-snapshots.js';
import { Interrupted } from '../../../src/cli/support/process/interrupt.js';
import type { BundleLine } from '../../../src/adapters/bundle/format.js';
import { lineOf } from '../../../src/adapters/log/lines.js';
import type { SeqLog } from '../../../src/adapters/log/log.js';
import type { StoredRunRecord } from '../../../src/adapters/store/records/run-record-file.js';
import type { SeqEvent } from '../../../src/core/ports/events.js';
import type { Item, NodePort, Receipt, SequencerApi } from '../../../src/core/ports/ports.js';
import { familyOf } from '../../../src/core/format/chain/generation.js';
import { Prng } from '../../sim/random.js';
import { SimClock } from '../../sim/sim-clock.js';
import { virtualChild, type Build } from '../../support/memory/virtual-child.js';
import type { CopyKind, Running, Stage } from '../stage.js';
import type { Story } from '../story.js';
import { Backups } from './backups.js';
import { runCommand, type Commands } from './commands.js';
import { Disks } from './disks.js';
import { Server, ServerPort } from './servers.js';
import { Life, useVirtualTime } from './time.js';
import { Web } from './web.js';

const SUBMIT_LIMIT_MS = 3000;
const idIn = (words: readonly string[]): string => words[words.indexOf('--id') + 1]!;
const urlOf = (name: string): string => `redis://${name}.test:6379`;

export class MemoryStage implements Stage {
  readonly slowness = 1;
  /** The blocks of each finished bundle, by its path. */
  readonly bundles = new Map<string, BundleLine[]>();
  /** The build of a sequencer's next child. Without it, children take no snapshots. */
  buildOf: ((id: string) => Build) | undefined;
  /** For the processes that start from now on. */
  acceptsSingleCopy = true;
  scrubs = false;
  private readonly time = new SimClock();
  private readonly world = new Life(this.time);
  private readonly web = new Web(this.world);
  private readonly disks = new Disks();
  readonly backups = new Backups(this.disks);
  /** By sequencer, the URL of a server that it cannot reach. */
  private readonly blocked = new Map<string, string>();
  private readonly servers = new Map<string, Server>();
  private readonly runRecords = new Map<string, StoredRunRecord>();
  private readonly lives = new Set<Life>();
  private readonly random: Prng;
  private ports = 7070;
  private clockBackMs = 0;

  /** `tell` gets the logs of the sequencers. */
  constructor(
    private readonly story: Story,
    private readonly commands: Commands,
    private readonly tell?: (line: string) => void,
  ) {
    this.random = new Prng(story.seed, 'stage');
    useVirtualTime(this.world, this.random);
  }

  /** Lets the time pass until `work` is done. Throws what a timer or a promise of any process has thrown. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    let isDone = false;
    let fail: (error: unknown) => void = () => undefined;
    const result = new Promise<T>((resolve, reject) => {
      fail = reject;
      work().then(resolve, reject);
    }).finally(() => (isDone = true));
    result.catch(() => undefined);
    this.time.onError = fail;
    process.on('unhandledRejection', fail);
    await this.time.runUntil(Infinity, () => isDone);
    for (const life of this.lives) life.end();
    await new Promise(setImmediate);
    process.off('unhandledRejection', fail);
    fail(new Error('the story waits, and no timer is left'));
    return result;
  }

  now(): number {
    return this.time.now();
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.time.after(ms, resolve));
  }

  seq(words: readonly string[], nodes: string): Running {
    const life = new Life(this.time);
    const stop = new AbortController();
    const { isSpread } = this.story.deployment;
    const own = {
      life,
      isSpread,
      machine: this.machineOf(life, idIn(words)),
      log: this.logOf(words, life),
      signal: stop.signal,
    };
    process.env['SEQ_NODE'] = nodes;
    process.env['SEQ_ACCEPT_SINGLE_COPY'] = String(this.acceptsSingleCopy);
    this.lives.add(life);
    return {
      ended: runCommand(this.commands, words, own).finally(() => {
        life.end();
        this.lives.delete(life);
      }),
      contacted: life.contacted,
      alarms: life.alarms,
      signal: (name) => {
        if (name === 'SIGKILL') life.end();
        else if (name === 'SIGSTOP') life.pause();
        else if (name === 'SIGCONT') life.resume();
        else stop.abort(new Interrupted(name, 143));
      },
    };
  }

  submit(address: string, lane: string, item: Item): Promise<Receipt | undefined> {
    const listener = this.web.at(address);
    const api = listener?.lanes.get(lane);
    if (api?.status().role !== 'leader') return Promise.resolve(undefined);
    const { life } = listener!;
    return new Promise((resolve) => {
      const stops = [this.time.after(SUBMIT_LIMIT_MS, () => resolve(undefined)), life.onEnd(() => resolve(undefined))];
      void api.submit([item]).then(([answer]) => {
        for (const stop of stops) stop();
        resolve(answer?.outcome === 'committed' ? answer.receipt : undefined);
      });
    });
  }

  async newAddress(): Promise<string> {
    return `127.0.0.1:${++this.ports}`;
  }

  async startServer(name: string): Promise<string> {
    const url = urlOf(name);
    const wall = () => this.world.wall() - this.clockBackMs;
    if (!this.servers.has(url))
      this.servers.set(url, new Server(name, this.random.between(0.2, 1), wall, this.story.deployment));
    this.servers.get(url)!.start();
    return url;
  }

  async killServer(name: string): Promise<void> {
    this.servers.get(urlOf(name))!.kill();
  }

  serverOf(name: string): Server {
    return this.servers.get(urlOf(name))!;
  }

  /** Undefined if no process at this address has opened the lane. */
  laneAt(address: string, lane: string): SequencerApi | undefined {
    return this.web.at(address)?.lanes.get(lane);
  }

  roleOf(address: string, lane: string): string | undefined {
    return this.laneAt(address, lane)?.status().role;
  }

  backedUpTo(lane: string): Promise<number> {
    return this.backups.heightOf(lane);
  }

  /** As a firewall would. Without `name`, the sequencer reaches every server again. */
  block(id: string, name?: string): void {
    this.blocked.set(id, name === undefined ? '' : urlOf(name));
  }

  setClocksBack(ms: number): void {
    this.clockBackMs = ms;
  }

  async dump(name: string): Promise<void> {
    this.servers.get(urlOf(name))!.dump();
  }

  loadDump(from: string, to: string): void {
    this.servers.get(urlOf(to))!.load(this.servers.get(urlOf(from))!);
  }

  lastSync(name: string): void {
    this.servers.get(urlOf(name))!.lastSync();
  }

  openNode(name: string, lane: string): NodePort {
    const options = { id: name, url: urlOf(name), identity: { cluster: '', lane }, guessed: true };
    return new ServerPort(options, this.servers, this.world);
  }

  dirOf(name: string): string {
    return `/rehearsal/${name}`;
  }

  readStore(dir: string) {
    return this.disks.has(dir) ? this.disks.read(dir) : undefined;
  }

  copyStore(from: string, to: string, kind: CopyKind = 'copy'): void {
    this.disks.copy(from, to, kind);
  }

  removeStore(dir: string): void {
    this.disks.remove(dir);
    this.runRecords.delete(dir);
  }

  private machineOf(life: Life, id: string): RunMachine {
    const servers = { get: (url: string) => (this.blocked.get(id) === url ? undefined : this.servers.get(url)) };
    return {
      clock: life,
      random: this.random,
      nodeOpener: async () => (options) => new ServerPort(options, servers, life),
      storeReader: async () => (dir) => this.disks.read(dir),
      createBundle: async (path) => {
        const lines: BundleLine[] = [];
        return {
          write: async (line) => void ('height' in line && lines.push(line)),
          finish: async () => {
            this.bundles.set(path, lines);
            return { bytes: 0, sha256: '' };
          },
          abandon: async () => undefined,
        };
      },
      openStores: (dir) => this.disks.open(dir, life),
      loadChildSpawner: async () => () => virtualChild(life, () => this.buildOf?.(id) ?? { adds: () => 1 }),
      snapshotsOf: this.buildOf && this.snapshotsInMemory,
      startBackup: this.backups.starterFor(life),
      runRecords: {
        read: (dir) => (this.disks.has(dir) ? this.runRecords.get(dir) : undefined),
        write: (dir, record) =>
          void this.runRecords.set(dir, { content: JSON.parse(JSON.stringify(record)), distrust: undefined }),
      },
      serve: async ({ settings, listen, lanes }) => {
        const close = this.web.listen(listen, lanes, life);
        return {
          url: settings.advertise || `http://${listen.host}:${listen.port}`,
          port: listen.port,
          adminUrl: '',
          useCertificate: () => undefined,
          observe: () => undefined,
          callers: () => ({ submissions: 0, readers: 0 }),
          quietMs: () => Infinity,
          close: async () => close(),
        };
      },
      scrubs: this.scrubs,
      utilization: () => 0,
      onUnexpected: () => () => undefined,
      onHangup: () => undefined,
    };
  }

  private readonly snapshotsInMemory: typeof snapshotsOf = (settings, host) => {
    const onDisk = snapshotsOf(settings, host);
    const target = settings.backup?.target;
    return (identity) => {
      const chain = { cluster: familyOf(identity.cluster), lane: identity.lane };
      const backup = target === undefined ? undefined : async () => this.backups.snapshotsIn(target, chain);
      return { ...onDisk(identity), folder: this.disks.snapshotsOf(host.dir, chain), backup };
    };
  };

  private logOf(words: readonly string[], life: Life): SeqLog {
    const who = idIn(words);
    const line = (level: string, message: string) => {
      if (!life.isOver && level !== 'debug' && level !== 'trace') this.tell?.(`${who}: ${message}`);
    };
    const laneEvent = (lane: string, event: SeqEvent) => {
      if (event.type === 'alarm') life.alarms.add(event.code);
      const said = this.tell && event.type !== 'committed' && lineOf(event);
      if (said) line(said.level, `${lane && `${lane}: `}${said.message}`);
    };
    return { line, laneEvent, event: (event) => laneEvent('', event), close: async () => true, lost: 0, hangs: false };
  }
}
