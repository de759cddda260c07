// The machines of a story as their owner knows them: servers, and sequencers under a service manager. It keeps the
// transcript, in which each line is something that a person could type or do.
import { shellWord } from '../../src/core/errors/step-lines.js';
import { lanePattern } from '../../src/core/fleet/pattern.js';
import type { NodeView } from '../../src/core/protocol/types.js';
import { answerOf, type Answer } from './answer.js';
import type { Running, Stage } from './stage.js';
import type { Deployment, Duty } from './story.js';

/** As in the unit that release 0.3.0 printed. It leaves the most to the operator, who must restart after exit 76. */
const NO_RESTART = [64, 76, 78];
const RESTART_MS = 1000;
const COMMAND_LIMIT_MS = 180_000;
export const NODE_LIMIT_MS = 2000;

export interface Service {
  id: string;
  duty: Duty;
  address: string;
  dir: string;
  /** `stopped`: by its owner. `away`: its host is down, and its disk is whole. `lost`: so is not even its disk. */
  state: 'enabled' | 'stopped' | 'away' | 'lost';
  running?: Running | undefined;
  /** How it last ended by itself. */
  last?: Answer | undefined;
  /** It is to be started again. Whoever ends it takes this away. */
  restart?: object | undefined;
}

/** One of the conditions in run.ts does not hold. 0: a process met a bug, or the story could not begin. */
export class Failure extends Error {
  constructor(
    readonly condition: number,
    /** The same for failures of one kind. */
    readonly kind: string,
    detail = '',
  ) {
    super(`${condition}: ${kind}${detail && `: ${detail}`}`);
  }
}

/** No step could help: a chain is lost for good, or its owner cannot tell which lanes or members the cluster has. */
export class EndsEarly extends Error {}

/** Receipts are lost under the conditions of a limit in docs/RECOVERY.md. The story neither passes nor fails. */
export class StatedLimit extends Error {}

export class Site {
  readonly transcript: string[] = [];
  /** One entry for each confirmed plan, lost receipt and fork. The run counts them. */
  readonly tally: string[] = [];
  readonly services: Service[] = [];
  /** Every server by its name, with its URL. */
  readonly servers = new Map<string, string>();
  readonly down = new Set<string>();
  /** The nodes that commands and sequencers are given, by id. */
  listed = new Map<string, string>();
  /** The lanes that exist, without the default lane. */
  lanes: string[] = [];
  /** The de-duplication window that the sequencers of the default lane name. */
  window: string | undefined;
  clockBackMs = 0;
  /** Fences keep the lead over the clocks that they got then, and only stores remember it. */
  wereClocksBack = false;
  /** The former directories of sequencers that were given an empty store. */
  readonly storesAside: string[] = [];
  beforeStart = (): void => undefined;
  /** A sequencer ended with this bug. */
  bug: Answer | undefined;
  /** When a sequencer was last killed. */
  killedAt = -Infinity;
  /** When a sequencer was last started by its owner or by a boot. */
  startedAt = -Infinity;
  private stores = 0;

  constructor(
    readonly stage: Stage,
    readonly deployment: Deployment,
    private readonly tell?: (line: string) => void,
  ) {}

  note(line: string): void {
    this.transcript.push(line);
    this.tell?.(line);
  }

  /** Starts a command without a line in the transcript. */
  launch(words: readonly string[]): Running {
    return this.stage.seq(words, [...this.listed].map(([id, url]) => `${id}=${url}`).join(' '));
  }

  async ask(words: readonly string[], killedAfterMs = COMMAND_LIMIT_MS): Promise<Answer> {
    const running = this.launch(words);
    void this.stage.sleep(killedAfterMs).then(() => running.signal('SIGKILL'));
    const answer = answerOf(await running.ended);
    if (answer.exit === 70) throw new Failure(0, `seq ${words[0]} meets a bug`, answer.says);
    if (answer.exit === 64) throw new Failure(0, `seq ${words[0]} is not understood`, answer.says);
    if (answer.exit === undefined && killedAfterMs === COMMAND_LIMIT_MS)
      throw new Failure(2, `seq ${words[0]} does not end`, words.join(' '));
    return answer;
  }

  /** Runs a command, and notes it with its outcome. */
  async type(words: readonly string[], killedAfterMs?: number): Promise<Answer> {
    this.note(lineOf(words));
    const answer = await this.ask(words, killedAfterMs);
    this.noteAnswer(answer);
    return answer;
  }

  noteAnswer({ exit, code, says, steps }: Answer): void {
    if (exit === undefined) this.note('#   killed');
    else if (code !== undefined) this.note(`#   ${exit === 0 ? '' : `exit ${exit}, `}${code}: ${says}`);
    for (const { label, text } of steps) this.tell?.(`#     ${label}: ${text}`);
  }

  async startServer(name: string): Promise<string> {
    const url = await this.stage.startServer(name);
    this.servers.set(name, url);
    this.down.delete(name);
    return url;
  }

  async killServer(name: string): Promise<void> {
    this.down.add(name);
    await this.stage.killServer(name);
  }

  setClocksBack(ms: number): void {
    this.clockBackMs = ms;
    this.wereClocksBack ||= ms > 0;
    this.stage.setClocksBack(ms);
  }

  /** The names of the servers that are nodes. */
  members(): string[] {
    const urls = [...this.listed.values()];
    return [...this.servers].filter(([, url]) => urls.includes(url)).map(([name]) => name);
  }

  /** What the nodes that run hold of a lane. */
  async views(lane: string): Promise<NodeView[]> {
    const nodes = this.members().map((name) => this.stage.openNode(name, lane));
    const replies = await Promise.all(nodes.map((node) => node.call({ script: 'inspect' }, NODE_LIMIT_MS)));
    await Promise.all(nodes.map((node) => node.close()));
    return replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : []));
  }

  /** The head of a lane in the store of a sequencer. Undefined: it has no such chain. */
  headOf({ dir }: Service, lane: string): number | undefined {
    const folder = this.stage.readStore(dir);
    const head = folder?.chainOf(lane)?.head().height;
    void folder?.close();
    return head;
  }

  firstOf({ dir }: Service, lane: string): number {
    const folder = this.stage.readStore(dir);
    const first = folder?.chainOf(lane)?.first() ?? 0;
    void folder?.close();
    return first;
  }

  newDir(id: string): string {
    return this.stage.dirOf(`${id}-${++this.stores}`);
  }

  async add(duty: Duty, id = String.fromCharCode(97 + this.services.length)): Promise<Service> {
    const service: Service = {
      id,
      duty,
      address: await this.stage.newAddress(),
      dir: this.newDir(id),
      state: 'stopped',
    };
    this.services.push(service);
    return service;
  }

  runWords({ id, duty, address, dir }: Omit<Service, 'state'>): string[] {
    const own = 'lanes' in duty ? ['--lanes', duty.lanes] : duty.lane === '' ? [] : ['--lane', duty.lane];
    const window = own.length === 0 && this.window !== undefined ? ['--dedup-window', this.window] : [];
    return ['run', '--id', id, ...own, '--store', dir, '--http', address, ...this.deployment.runFlags, ...window];
  }

  start(service: Service): void {
    if (service.running !== undefined) return;
    this.beforeStart();
    this.startedAt = this.stage.now();
    this.note(`${lineOf(this.runWords(service))} &`);
    service.state = 'enabled';
    service.last = undefined;
    this.supervise(service);
  }

  async end(service: Service, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const { running } = service;
    service.restart = undefined;
    if (running !== undefined && signal === 'SIGKILL') this.killedAt = this.stage.now();
    running?.signal(signal);
    await running?.ended;
  }

  /** The lanes that should take items. A fleet holds the default lane without taking any. */
  servedLanes(): string[] {
    const isServed = this.services.some((service) => service.state === 'enabled' && this.runs(service, ''));
    return isServed ? ['', ...this.lanes] : this.lanes;
  }

  runs({ duty }: Service, lane: string): boolean {
    if ('lane' in duty) return duty.lane === lane;
    return lane !== '' && !this.deployment.ownLanes.includes(lane) && lanePattern(duty.lanes)(lane);
  }

  private supervise(service: Service): void {
    const life = {};
    service.restart = life;
    service.running = this.launch(this.runWords(service));
    void service.running.ended.then(async (ended) => {
      service.running = undefined;
      if (service.restart !== life) return;
      const answer = answerOf(ended);
      if (answer.code !== service.last?.code) this.note(`#   ${service.id} ends with ${answer.code}: ${answer.says}`);
      service.last = answer;
      if (answer.exit === 70) this.bug = answer;
      const isFinal = NO_RESTART.includes(answer.exit!) || (answer.exit === 0 && 'lanes' in service.duty);
      if (isFinal) return void (service.restart = undefined);
      await this.stage.sleep(RESTART_MS);
      if (service.restart === life && service.running === undefined) this.supervise(service);
    });
  }
}

export function lineOf(words: readonly string[]): string {
  return ['seq', ...words.map(shellWord)].join(' ');
}
