// The child's side of exec protocol 2 (docs/EXEC.md): one state for each lane, and the reply to each message. An error
// of the application may have left a state half changed, so that lane is given up. The other lanes go on.
import { stringifyExact, stringifyWithBigInts } from '../core/format/json/exact-json.js';
import type { CanonicalHash } from './canonical.js';
import { LOSSY, lostOrder } from './round-trip.js';
import { Digests, readSnapshot, writeNotes, writeSnapshot } from './state.js';
import { tell } from './stderr.js';
import type { Application, Block } from './types.js';
import { withUnawaited } from './unawaited.js';

interface Open {
  type: 'open';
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
  digest?: boolean;
  items?: { key?: string; data: string }[];
}

export type Message = { lane: string } & (
  Open | Committed | { type: 'query'; id: number; query: unknown } | Snapshot | { type: 'digest' | 'produce' | 'close' }
);

interface Lane {
  state: object;
  digests: Digests;
}

const NEEDS_APPLY =
  'this child process (built with serve()) applies items but does not produce blocks; run it with ' +
  '--apply, on a lane that uses the batch producer';
/** The same words on every Node version, because results are compared with history. */
const NOT_JSON = '{"error":"the value is not JSON"}';

export class Lanes {
  private readonly lanes = new Map<string, Lane>();

  constructor(private readonly app: Application<object, unknown>) {}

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
        throw new Error(NEEDS_APPLY);
      case 'close':
        this.lanes.delete(name);
    }
    return undefined;
  }

  private async open(lane: string, { snapshot }: Open): Promise<string> {
    const { app } = this;
    this.lanes.delete(lane);
    const state = snapshot ? await readSnapshot(app, lane, snapshot) : app.initial(lane);
    if (state === undefined) return JSON.stringify({ type: 'opened', lane, height: 0, declined: true });
    this.lanes.set(lane, { state, digests: new Digests() });
    const height = snapshot?.height ?? 0;
    const digest = snapshot && this.digestNow(state);
    return JSON.stringify({ type: 'opened', lane, height, state: digest, wakeAt: this.wakeAt(state) });
  }

  /** The lane survives a failure, unless the digest shows that `save` or `load` has changed the state. */
  private async snapshot(lane: string, { state }: Lane, request: Snapshot): Promise<string> {
    const { app } = this;
    const hashed = app.digest ? undefined : new Digests().hash(state);
    const digest = await withUnawaited(async () => (app.digest ? app.digest(state) : hashed?.digest));
    try {
      const outcome = await withUnawaited(() => this.saveAndCheck(lane, state, request, hashed));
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
    hashed: CanonicalHash | undefined,
  ): Promise<{ declined?: true }> {
    const { app } = this;
    const gaps = await writeSnapshot(app, state, path, hashed);
    if ((app.save || (trial === true && app.load)) && hashed !== undefined) {
      const loaded = await readSnapshot(app, lane, { height, path, version: app.version });
      if (loaded === undefined && !app.save) return { declined: true };
      if (loaded === undefined || this.digestNow(loaded) !== hashed.digest) throw new Error(LOSSY);
      const order = lostOrder(state, loaded);
      if (order) writeNotes({ ...order, gaps }, path);
    }
    return {};
  }

  /** Of a state of any size, so that `seq` can compare what is loaded with what was saved. */
  private digestNow(state: object): string | undefined {
    return this.app.digest ? this.app.digest(state) : new Digests().now(state);
  }

  private async apply(lane: string, { state, digests }: Lane, message: Committed): Promise<string> {
    const { app } = this;
    const { height, timestamp, items } = message;
    if (items === undefined) throw new Error(NEEDS_APPLY);
    const block = { height, timestamp };
    if (app.tick) await app.tick(state, block);
    const results: string[] = [];
    for (const { key, data } of items) {
      const bytes = Buffer.from(data, 'base64');
      const result = app.apply(state, { key, bytes, text: bytes.toString() }, block);
      // Written at once: a result may be a part of the state, which the next item changes.
      // History keeps a hash of the results, so the text of a number can never change.
      results.push(jsonOf(result instanceof Promise ? await result : result, stringifyWithBigInts));
    }
    const isDue = message.digest === true || digests.isDue(height);
    const digest = app.digest ? app.digest(state) : isDue ? digests.now(state) : undefined;
    return lineOf({ type: 'ack', lane, state: digest, wakeAt: this.wakeAt(state) }, 'results', `[${results.join()}]`);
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

/** The large field comes last, so that `seq` can use the start of a line that is too long. */
function lineOf(fields: object, name: 'results' | 'answer', json: string): string {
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
