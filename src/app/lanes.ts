// The child's side of exec protocol 2 (docs/EXEC.md): one state for each lane, and the reply to each message. An error
// of the application may have left a state half changed, so that lane is given up. The other lanes go on.
import { stringifyExact, stringifyWithBigInts } from '../core/format/json/exact-json.js';
import type { Availability } from './availability.js';
import { decodeItem, type EncodedItem } from './items.js';
import { buildBlock, type ProduceMessage, type ProducingLane } from './produce.js';
import { CHANGED_STATE, StateGuard } from './read-only.js';
import { LOSSY, lostOrder } from './round-trip.js';
import { Digests, readSnapshot, writeNotes, writeSnapshot, type Pause } from './state.js';
import { tell } from './stderr.js';
import type { Application, Block, CommonOptions, Producer } from './types.js';
import { Unavailable } from './unavailable.js';
import { withUnawaited } from './unawaited.js';

export type App = CommonOptions<object, unknown> & Partial<Application<object, unknown> & Producer<object, unknown>>;

interface Open {
  type: 'open';
  /** Of the sequencer. */
  id: string;
  snapshot?: { height: number; path: string; version?: string };
}

interface Snapshot {
  type: 'snapshot';
  height: number;
  path: string;
  trial?: boolean;
  /** The sequencer understands `snapshot-failed`. */
  mayFail?: boolean;
}

interface Committed extends Block {
  type: 'committed';
  hash: string;
  parent: string;
  digest?: boolean;
  /** With `--apply`. A producer gets `data`. */
  items?: EncodedItem[];
  data?: string;
}

export type Message = { lane: string } & (
  | Open
  | Committed
  | { type: 'query'; id: number; query: unknown }
  | Snapshot
  | ProduceMessage
  | { type: 'digest' | 'close' }
);

interface Lane extends ProducingLane {
  digests: Digests;
  /** What the application's `digest` returned after the last block. */
  ownDigest?: string | undefined;
}

const NEEDS_APPLY =
  'this child process has no "produce" function; add one, or run it with --apply, on a lane that uses the ' +
  'batch producer';
const NEEDS_PRODUCER = 'this child process has no "apply" function; run it with --producer exec instead of --apply';
/** The same words on every Node version, because results are compared with history. */
const NOT_JSON = '{"error":"the value is not JSON"}';

export class Lanes {
  private readonly lanes = new Map<string, Lane>();

  constructor(
    private readonly app: App,
    private readonly availability: Availability,
    private readonly createPause: (lane: string) => Pause,
  ) {}

  /** One line, or undefined where no reply is owed. */
  async replyTo(message: Message): Promise<string | undefined> {
    try {
      return await this.handle(message);
    } catch (error) {
      tell(error);
      this.lanes.delete(message.lane);
      return JSON.stringify({ type: 'failed', lane: message.lane, reason: String(error) });
    }
  }

  private async handle(message: Message): Promise<string | undefined> {
    const { lane: name } = message;
    if (message.type === 'open') return withUnawaited(() => this.open(name, message));
    if (message.type === 'close') this.availability.forget(name);
    const lane = this.lanes.get(name);
    // Messages that were under way when the lane failed.
    if (lane === undefined) return undefined;
    switch (message.type) {
      case 'committed':
        return withUnawaited(() => this.apply(name, lane, message));
      case 'query':
        return lineOf({ type: 'answer', lane: name, id: message.id }, 'answer', await this.answer(lane, message.query));
      case 'snapshot':
        return this.snapshot(name, lane, message);
      case 'digest':
        return JSON.stringify({ type: 'digested', lane: name, state: lane.digests.now(lane.state) });
      case 'produce':
        return withUnawaited(() => this.produce(lane, message));
      case 'close':
        this.lanes.delete(name);
    }
    return undefined;
  }

  private async open(lane: string, { id, snapshot }: Open): Promise<string> {
    const { app } = this;
    if (app.health) void this.availability.monitor(() => app.health!(id));
    this.lanes.delete(lane);
    const state = snapshot ? await readSnapshot(app, lane, snapshot) : initialState(app, lane);
    if (state === undefined) return JSON.stringify({ type: 'opened', lane, height: 0, declined: true });
    this.lanes.set(lane, { state, sequencer: id, digests: new Digests(), guard: new StateGuard() });
    const height = snapshot?.height ?? 0;
    const digest = snapshot && this.digestNow(state);
    return JSON.stringify({ type: 'opened', lane, height, state: digest, wakeAt: this.wakeAt(state) });
  }

  /** The lane survives a failure, unless the digest shows that `save` or `load` has changed the state. */
  private async snapshot(lane: string, { state }: Lane, request: Snapshot): Promise<string> {
    const pause = this.lanes.size > 1 ? this.createPause(lane) : async (): Promise<void> => {};
    const digest = await withUnawaited(async () => this.digestNow(state));
    try {
      const outcome = await withUnawaited(() => this.saveAndCheck(lane, state, request, digest, pause));
      return JSON.stringify({ type: 'snapshotted', lane, state: digest, ...outcome });
    } catch (error) {
      if (request.mayFail !== true || this.digestNow(state) !== digest) throw error;
      tell(error);
      return JSON.stringify({ type: 'snapshot-failed', lane, reason: String(error) });
    }
  }

  /**
   * A `save` that loses data would show only at the next start, when `--keep` may have removed the blocks. So the
   * snapshot is loaded once. A state with a `digest` of its own may live elsewhere, where `load` would change it.
   * A `load` without `save` is only checked for `seq replay`, because its snapshots are intact whatever it does.
   */
  private async saveAndCheck(
    lane: string,
    state: object,
    { height, path, trial }: Snapshot,
    digest: string | undefined,
    pause: Pause,
  ): Promise<{ declined?: true }> {
    const { app } = this;
    await pause();
    const survey = await writeSnapshot(app, state, path, pause);
    if ((app.save || (trial === true && app.load)) && !app.digest && digest !== undefined) {
      await pause();
      const loaded = await readSnapshot(app, lane, { height, path, version: app.version }, pause);
      if (loaded === undefined && !app.save) return { declined: true };
      if (loaded === undefined) throw new Error(LOSSY);
      await pause();
      const order = lostOrder(state, loaded, () => this.digestNow(loaded) === digest, survey?.objects);
      if (order) writeNotes({ ...order, gaps: survey?.gaps }, path);
    }
    return {};
  }

  /** Of a state of any size, so that `seq` can compare what is loaded with what was saved. */
  private digestNow(state: object): string | undefined {
    return this.app.digest ? this.app.digest(state) : new Digests().now(state);
  }

  private async produce(lane: Lane, message: ProduceMessage & { lane: string }): Promise<string> {
    const { app, availability } = this;
    if (!app.produce) throw new Error(NEEDS_APPLY);
    const head = { lane: message.lane, height: message.height };
    let reply: string;
    try {
      const { data, taken, refused } = await buildBlock(app.produce.bind(app), lane, message);
      reply = lineOf({ type: 'block', ...head, taken, refused }, 'data', `"${data.toString('base64')}"`);
    } catch (error) {
      if (!(error instanceof Unavailable) || !availability.isSupported) throw error;
      availability.pause(message.lane, error.message);
      reply = JSON.stringify({ type: 'unavailable', ...head, reason: error.message });
    }
    // A state with a digest of its own may live elsewhere, out of the guard's reach.
    if (lane.ownDigest !== undefined && (app.digest?.(lane.state) ?? lane.ownDigest) !== lane.ownDigest)
      throw new TypeError(`"produce" has changed the digest of the state: ${CHANGED_STATE}`);
    return reply;
  }

  private async apply(name: string, lane: Lane, message: Committed): Promise<string> {
    const { app } = this;
    const { state, digests } = lane;
    const { height, timestamp, items } = message;
    const block = { height, timestamp };
    if (app.tick) await app.tick(state, block);
    const results = await (items ? this.applyItems(state, items, block) : this.applyBlock(name, state, message));
    const isDue = message.digest === true || digests.isDue(height);
    lane.ownDigest = app.digest?.(state);
    const digest = !app.digest && isDue ? digests.now(state) : lane.ownDigest;
    const ack = { type: 'ack', lane: name, state: digest, wakeAt: this.wakeAt(state) };
    return results === undefined ? JSON.stringify(ack) : lineOf(ack, 'results', results);
  }

  /** Returns the results as JSON. */
  private async applyItems(state: object, items: EncodedItem[], block: Block): Promise<string> {
    const { app } = this;
    if (!app.apply) throw new Error(NEEDS_PRODUCER);
    const results: string[] = [];
    for (const item of items) {
      const result = app.apply(state, decodeItem(item), block);
      // Written at once: a result may be a part of the state, which the next item changes.
      results.push(resultOf(result instanceof Promise ? await result : result));
    }
    return `[${results.join()}]`;
  }

  /** Returns the results as JSON, if there are any. `seq` warns of results that are not a list. */
  private async applyBlock(lane: string, state: object, message: Committed): Promise<string | undefined> {
    const { app } = this;
    if (!app.applyBlock) throw new Error(NEEDS_APPLY);
    const { height, timestamp, hash, parent, data = '' } = message;
    const bytes = Buffer.from(data, 'base64');
    const block = { lane, height, timestamp, hash, parent, bytes, text: bytes.toString() };
    const results = await app.applyBlock(state, block);
    if (results === undefined) return undefined;
    if (Array.isArray(results)) return `[${Array.from(results, resultOf).join()}]`;
    // A generator applies the block only as it is read.
    return isIterator(results) ? `[${(await Array.fromAsync(results, resultOf)).join()}]` : resultOf(results);
  }

  /** Anybody may ask anything, and a query changes nothing. So its error does not cost the lane its leader. */
  private async answer({ state }: Lane, question: unknown): Promise<string> {
    try {
      return await withUnawaited(async () => jsonOf(await this.app.query?.(state, question), stringifyExact));
    } catch (error) {
      tell(error);
      return JSON.stringify({ error: String(error) });
    }
  }

  /**
   * Null says that no timer is set: `seq` warns of a child that never says anything. `Math.min()` of no timers is
   * Infinity, which also cancels the timer.
   */
  private wakeAt(state: object): number | null | undefined {
    if (!this.app.wakeAt) return undefined;
    const at = this.app.wakeAt(state);
    return Number.isFinite(at) ? Math.max(0, Math.ceil(at!)) : null;
  }
}

export function initialState(app: App, lane: string): object {
  const state: unknown = app.initial(lane);
  if (typeof state === 'object' && state !== null) return state;
  throw new TypeError('"initial" must return an object, because blocks change the state in place');
}

function isIterator(value: unknown): value is Iterable<unknown> | AsyncIterable<unknown> {
  return value instanceof Iterator || (typeof value === 'object' && value !== null && Symbol.asyncIterator in value);
}

/** History keeps a hash of the results, so the text of a number can never change. */
function resultOf(value: unknown): string {
  return jsonOf(value, stringifyWithBigInts);
}

/** The large field comes last, so that `seq` can use the start of a line that is too long. */
function lineOf(fields: object, name: 'results' | 'answer' | 'data', json: string): string {
  return `${JSON.stringify(fields).slice(0, -1)},"${name}":${json}}`;
}

function jsonOf(value: unknown, stringify: typeof stringifyExact): string {
  try {
    return stringify(value) ?? 'null';
  } catch (error) {
    tell(error);
    return NOT_JSON;
  }
}
