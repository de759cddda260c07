// The clients of a story: they submit items, take a lock, and keep what they were given. Conditions 1, 6 and 7.
import type { Receipt } from '../../src/core/ports/ports.js';
import type { DataLoss } from '../../src/core/change/recovery/data-loss.js';
import { keysOf } from '../../src/core/format/chain/items.js';
import { parsePost } from '../../src/core/format/node-records/roster-text.js';
import type { Block } from '../../src/core/protocol/types.js';
import { Failure, NODE_LIMIT_MS, type Service, type Site } from './site.js';

interface Kept extends Receipt {
  key: string;
  /** Nothing that could be had held its block when a recovery may have happened. */
  mayBeLost: boolean;
  /** A plan that was confirmed since has stated that it could be lost. */
  isStated: boolean;
}

const OBSERVE_MS = 100;

export const nameOf = (lane: string): string => (lane === '' ? 'the default lane' : `lane ${lane}`);

export class Ledger {
  /** Stores that a person has done without. While they are away, they hold nothing that counts. */
  readonly givenUp = new Set<string>();
  /** Those of them that a recovery did without in favour of a store that was given up before. */
  readonly rivals = new Set<string>();
  private readonly receipts = new Map<string, Kept[]>();
  /** The highest fence of each lane, and the process that gave it. */
  private readonly fences = new Map<string, { fence: bigint; by: unknown }>();
  private lockFence: bigint | undefined;
  private keys = 0;
  /** By lane: receipts that are not on the chain that forgotten stores have recovered. A FORKED must follow. */
  readonly displaced = new Map<string, Kept[]>();
  /** The identity and round of each forgotten store at the last boot. */
  private watched = new Map<Service, { id: string; round: number }>();
  private hasLed = false;

  constructor(
    private readonly site: Site,
    private readonly keyPrefix = 'k',
  ) {
    site.beforeStart = () => void this.hasForgottenLed();
  }

  get hasLocked(): boolean {
    return this.lockFence !== undefined;
  }

  /** False: the lane gave no receipt within that time. `verifies`: all earlier receipts are checked, too. */
  async submit(lane: string, patienceMs: number, verifies = false): Promise<boolean> {
    const key = `${this.keyPrefix}${++this.keys}`;
    const given = await this.send(lane, key, patienceMs);
    if (given === undefined) return false;
    const { receipt, by } = given;
    const kept = this.receipts.get(lane) ?? [];
    const before = this.fences.get(lane);
    const fence = BigInt(receipt.fence!);
    const isNewTerm = before?.fence !== fence || before.by !== by.running;
    const standing = verifies || isNewTerm ? await this.verified(lane, kept, by) : kept;
    standing.push({ ...receipt, key, mayBeLost: false, isStated: false });
    this.receipts.set(lane, standing);
    if (isNewTerm && before !== undefined && fence <= before.fence && !this.hasForgottenLed())
      throw new Failure(6, "a lane's fence does not grow", `${before.fence}, then ${fence} in ${nameOf(lane)}`);
    this.fences.set(lane, { fence, by: by.running });
    return true;
  }

  /** A client that has not heard the answer sends the newest item again. False: it gets no receipt. */
  async repeat(lane: string, patienceMs: number): Promise<boolean> {
    const last = this.receipts.get(lane)?.at(-1);
    if (last === undefined || last.mayBeLost || this.hasForgottenLed()) return true;
    const again = (await this.send(lane, last.key, patienceMs))?.receipt;
    if (again === undefined) return false;
    if (again.height === last.height && again.index === last.index) return true;
    const detail = `${last.key} in ${nameOf(lane)} moves from height ${last.height} to ${again.height}`;
    throw new Failure(1, 'an acknowledged item is lost or doubled', detail);
  }

  /** False: the lock was not granted. */
  async lock(wait: string): Promise<boolean> {
    const { exit, text } = await this.site.type(['lock', 'job', '--wait', wait, '--', 'printenv', 'SEQUENCER_FENCE']);
    if (exit !== 0) return false;
    const fence = BigInt(/^\d+$/m.exec(text)![0]);
    if (this.lockFence !== undefined && fence <= this.lockFence)
      throw new Failure(6, "a lock's fence does not grow", `${this.lockFence}, then ${fence}`);
    this.lockFence = fence;
    return true;
  }

  /** With the clocks set back, only the stores know how high the fences were. */
  forgetFences(): void {
    this.fences.clear();
    this.lockFence = undefined;
  }

  /**
   * The receipts whose blocks no node and no store holds that can be had. Returns the function that notes that they may
   * be lost. `withoutAway`: no store that is away can be had.
   */
  async review(withoutAway = false): Promise<() => void> {
    const unheld: Kept[] = [];
    const holders = this.site.services.filter(
      ({ state, dir }) => state === 'enabled' || (state !== 'lost' && !withoutAway && !this.givenUp.has(dir)),
    );
    for (const [lane, kept] of this.receipts) {
      // A chain that holds a block vouches for those below it, which `--keep` may have removed.
      let held = kept.length;
      while (held > 0 && !(await this.isHeld(lane, kept[held - 1]!, holders))) held -= 1;
      unheld.push(...kept.slice(held));
    }
    return () => unheld.forEach((one) => (one.mayBeLost = true));
  }

  /** An operator confirms a plan with this statement. A plan that said `none` excuses nothing. */
  state({ risk, holders }: DataLoss): void {
    for (const [lane, kept] of this.receipts) {
      const above = Math.min(...holders.flatMap((one) => (one.lane === lane ? one.aboveHeight : [])));
      for (const one of kept) one.isStated ||= risk === 'unknown' || (risk === 'possible' && one.height > above);
    }
  }

  /** Whether clients rely on a chain that this plan drops. */
  async reliesOnDropped({ chains = [] }: DataLoss): Promise<boolean> {
    const storesOf = (ids: readonly string[]) => this.site.services.filter(({ id }) => ids.includes(id));
    for (const { lane, kept, dropped } of chains) {
      const keeping = storesOf(kept.sequencers);
      const dropping = storesOf(dropped.sequencers);
      // A plan that prefers an earlier generation is wrong, and the operator must not hide that.
      if (this.generationIn(keeping, lane) < this.generationIn(dropping, lane)) continue;
      const receipts = this.receipts.get(lane)?.filter(({ mayBeLost }) => !mayBeLost) ?? [];
      for (const one of receipts.toReversed()) {
        // The older receipts are on the same chain, even if `--keep` has removed their blocks.
        if (await this.isHeld(lane, one, keeping)) break;
        if (await this.isHeld(lane, one, dropping)) return true;
      }
    }
    return false;
  }

  private generationIn(stores: readonly Service[], lane: string): number {
    const generations = stores.map(({ dir }) => {
      const folder = this.site.stage.readStore(dir);
      const generation = folder?.chainOf(lane)?.provenance?.().generation ?? 0;
      void folder?.close();
      return generation;
    });
    return Math.max(0, ...generations);
  }

  /** An operator starts a new chain in these lanes. */
  abandon(lanes: readonly string[]): void {
    for (const one of lanes.flatMap((lane) => this.receipts.get(lane) ?? [])) one.isStated = true;
  }

  /**
   * `seq status` has said FORKED, and the operator chooses a side. The receipts of the other side are lost although a
   * store has them, so only the statement of the plan excuses them. `keepsStore`: the displaced receipts must return.
   */
  chooseSide(keepsStore: boolean): void {
    if (!this.hasForgottenLed()) throw new Failure(7, 'a store that merely returns stops a lane');
    for (const [lane, kept] of this.receipts) {
      for (const one of kept) one.mayBeLost = true;
      if (keepsStore) kept.push(...(this.displaced.get(lane) ?? []));
    }
    this.displaced.clear();
    this.forgetFences();
  }

  /** Whether any store that still exists, in use or not, holds a displaced receipt, and so could reveal the fork. */
  async hasForkWitness(): Promise<boolean> {
    const stores = [...this.site.services, ...this.site.storesAside.map((dir) => ({ dir }))];
    for (const [lane, displaced] of this.displaced)
      for (const one of displaced) if (await this.isHeld(lane, one, stores)) return true;
    return false;
  }

  /** Call it before the sequencers boot. */
  watchForgotten(): void {
    this.hasForgottenLed();
    const forgotten = this.site.services.filter(({ dir }) => this.givenUp.has(dir));
    this.watched = new Map(
      forgotten.flatMap((service) => {
        const post = this.postOf(service);
        return post?.joined && !post.roster.gone.has(post.id) ? [[service, post] as const] : [];
      }),
    );
  }

  /** A store that has led may learn within a second that it is forgotten, and then its record no longer shows that. */
  async observeForgotten(forMs: number): Promise<void> {
    for (
      let leftMs = forMs;
      this.watched.size > 0 && leftMs > OBSERVE_MS && !this.hasForgottenLed();
      leftMs -= OBSERVE_MS
    )
      await this.site.stage.sleep(OBSERVE_MS);
  }

  /** Whether a forgotten store has answered a round as a member, and so may have recovered its own chain. */
  hasForgottenLed(): boolean {
    return (this.hasLed ||= [...this.watched].some(([service, before]) => {
      const post = this.postOf(service);
      return post?.id === before.id && post.joined && !post.roster.gone.has(post.id) && post.round > before.round;
    }));
  }

  private postOf({ dir }: Service) {
    const folder = this.site.stage.readStore(dir);
    const said = parsePost(folder?.roster ?? '');
    void folder?.close();
    return said === 'newer' ? undefined : said?.post;
  }

  private async send(lane: string, key: string, patienceMs: number) {
    const { site } = this;
    const { stage } = site;
    const data = Buffer.alloc(site.deployment.itemBytes, key);
    const until = stage.now() + patienceMs * stage.slowness;
    for (let pauseMs = 20; ; pauseMs = Math.min(2 * pauseMs, 500)) {
      for (const service of site.services) {
        const by = { ...service };
        // A fleet runs whatever is on the list of lanes, also a name that a printed step has added again.
        const mayRun = 'lanes' in by.duty ? lane !== '' : by.duty.lane === lane;
        if (by.running === undefined || !mayRun) continue;
        const receipt = await stage.submit(by.address, lane, { key, data });
        if (receipt !== undefined) return { receipt, by };
      }
      if (stage.now() >= until) return undefined;
      await stage.sleep(pauseMs);
    }
  }

  /** The receipts that the chain of the leader's store bears out. Throws for one that it should, and does not. */
  private async verified(lane: string, kept: readonly Kept[], { dir }: Service): Promise<Kept[]> {
    const folder = this.site.stage.readStore(dir)!;
    const chain = folder.chainOf(lane)!;
    try {
      const places = new Map<string, string>();
      for (let height = chain.head().height, block; (block = chain.get(height)); height--)
        for (const { key, index } of keysOf(block.data)) {
          if (places.has(key)) throw new Failure(1, 'a key is doubled', `${key} in ${nameOf(lane)}`);
          places.set(key, `${height}.${index}`);
        }
      const first = chain.first();
      const stands = ({ key, height, index }: Kept) => places.get(key) === `${height}.${index}`;
      for (const one of kept.filter((other) => other.height >= first && !stands(other))) this.noteLoss(lane, one);
      return kept.filter(stands).map((one) => ({ ...one, mayBeLost: false, isStated: false }));
    } finally {
      await folder.close();
    }
  }

  private noteLoss(lane: string, lost: Kept): void {
    if (lost.mayBeLost && lost.isStated) return void this.site.tally.push('receipts are lost as a plan has stated');
    if (this.hasForgottenLed()) return void this.displaced.set(lane, [...(this.displaced.get(lane) ?? []), lost]);
    const kind = lost.mayBeLost
      ? 'an item is lost, and no plan has stated that'
      : 'an acknowledged item is lost or doubled';
    throw new Failure(1, kind, `${lost.key} was at height ${lost.height} of ${nameOf(lane)}`);
  }

  private async isHeld(
    lane: string,
    { key, height, index }: Kept,
    holders: readonly { dir: string }[],
  ): Promise<boolean> {
    const { stage } = this.site;
    const bears = (block: Pick<Block, 'data'> | undefined) =>
      block !== undefined && keysOf(block.data).some((one) => one.key === key && one.index === index);
    for (const { dir } of holders) {
      const folder = stage.readStore(dir);
      const holds = bears(folder?.chainOf(lane)?.get(height));
      await folder?.close();
      if (holds) return true;
    }
    for (const name of this.site.members()) {
      const node = stage.openNode(name, lane);
      const reply = await node.read({ from: height, to: height, limit: 1, data: true }, NODE_LIMIT_MS);
      await node.close();
      if (reply.outcome === 'accepted' && reply.value.entries.some(({ data }) => data && bears({ data }))) return true;
    }
    return false;
  }
}
