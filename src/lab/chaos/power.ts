// What a chaos run observes around its power cuts: who is on the roster, what the stores hold while nothing runs, and
// whether the cluster waits for a store that stays away.
import { appendFileSync } from 'node:fs';
import { closing } from '../../core/base/disposable.js';
import type { PrivateCluster } from '../private-cluster.js';
import type { Cut } from './history.js';
import type { Lane } from './lane.js';
import { CUT_EVENT } from './logs.js';
import type { OpenStore } from './outcome.js';

/** Other faults may keep the sequencers from the nodes for a while, and each question starts a process. */
const ASK_LIMIT_MS = 120_000;
const ASK_AGAIN_MS = 500;
const LIMITS = ['--node-timeout', '2s', '--timeout', '20s'];

type Head = Pick<Cut, 'height' | 'epoch'>;

export class Power {
  private cut = new AbortController();
  private storedAtLastCut: readonly Head[] = [];

  constructor(
    private readonly cluster: PrivateCluster,
    private readonly lanes: readonly Lane[],
    private readonly openStore: OpenStore,
  ) {}

  /** Aborts at the next cut. */
  get untilCut(): AbortSignal {
    return this.cut.signal;
  }

  /** A recovery waits only for the stores of the roster. */
  async allOnRoster(): Promise<void> {
    await this.askUntil(
      'every store to be registered for automatic recovery',
      ['store', 'forget', '--dry-run'],
      (data) => {
        const { stores } = data as { stores: { state: string }[] };
        return stores.filter(({ state }) => state === 'running').length === this.cluster.sequencers.length;
      },
    );
  }

  /**
   * Call it while no process runs. Records and returns what a recovery must keep of each lane. `mayBeRecovering`: a
   * lane has had no block since the last cut, so the round of that cut's recovery may be open.
   */
  async noteCut(): Promise<{ stored: Head[]; mayBeRecovering: boolean }> {
    const stored = await this.storedHeads();
    const mayBeRecovering = this.storedAtLastCut.some(({ height }, at) => stored[at]!.height <= height);
    this.storedAtLastCut = stored;
    for (const { name } of this.cluster.sequencers)
      appendFileSync(this.cluster.logFile(name), `\n${JSON.stringify({ event: CUT_EVENT })}\n`);
    this.cut.abort();
    this.cut = new AbortController();
    this.lanes.forEach(({ record }, at) => record.add({ is: 'cut', t: record.now(), ...stored[at]! }));
    return { stored, mayBeRecovering };
  }

  /** Throws unless the cluster stands still, and says that it waits for this sequencer's store. */
  async checkWaitsFor(away: string, stored: readonly Head[]): Promise<void> {
    const named = new RegExp(`the recovery waits for [^"]*store \\w+ of ${away}\\b`);
    await this.askUntil(`seq status to report that the recovery waits for the store of ${away}`, ['status'], (data) =>
      named.test(JSON.stringify((data as { findings: unknown }).findings)),
    );
    const now = await this.storedHeads();
    const at = now.findIndex(({ height }, lane) => height > stored[lane]!.height);
    if (at >= 0)
      throw new Error(
        `block ${now[at]!.height} of ${this.lanes[at]!.name || 'the default lane'} was committed ` +
          "although the recovery should still have been waiting for a stopped sequencer's store",
      );
  }

  /** For each lane, the highest height and epoch of the stores' heads. */
  private async storedHeads(): Promise<Head[]> {
    const heads = this.lanes.map(() => ({ height: 0, epoch: 0 }));
    for (const { name } of this.cluster.sequencers) {
      await using store = closing(this.openStore(this.cluster.dataDirectory(name)));
      this.lanes.forEach((lane, at) => {
        const chain = store.chainOf(lane.name);
        for (const { height, epoch } of chain?.range(Math.max(1, chain.head().height)) ?? [])
          heads[at] = { height: Math.max(heads[at]!.height, height), epoch: Math.max(heads[at]!.epoch, epoch) };
      });
    }
    return heads;
  }

  private async askUntil(what: string, command: string[], isDone: (data: unknown) => boolean): Promise<void> {
    let last = '';
    const ask = async (): Promise<true | undefined> => {
      try {
        const data = await this.cluster.ask([...command, ...LIMITS], 60_000);
        last = JSON.stringify((data as { reason?: string }).reason ?? data);
        return isDone(data) || undefined;
      } catch (error) {
        last = (error as Error).message;
        return undefined;
      }
    };
    await this.cluster.waitFor(what, ASK_LIMIT_MS, ask, ASK_AGAIN_MS).catch((error: unknown) => {
      throw new Error(`${(error as Error).message}; the last answer: ${last.slice(0, 500)}`, { cause: error });
    });
  }
}
