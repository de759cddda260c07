// A cluster whose nodes trim and whose stores get lost, with every receipt of the one lane that a story fills.
import assert from 'node:assert/strict';
import { keysOf } from '../../../src/core/format/chain/items.js';
import { wordsOf, type Answer } from '../answer.js';
import type { MemoryStage } from '../memory/stage.js';
import { ScriptedSite } from '../scripted.js';
import type { Service } from '../site.js';
import type { Deployment } from '../story.js';

const FLEET = { lanes: '*' };
/** The heartbeats of a killed process have expired by then, and its lease too. */
const SETTLE_MS = 20_000;

export const LAYOUTS = {
  'one lane': { sequencers: [{ lane: '' }, { lane: '' }] },
  'own lane': { sequencers: [{ lane: 'l1' }, { lane: 'l1' }], ownLanes: ['l1'], autoRecover: false },
  fleet: { sequencers: [FLEET, FLEET], lanes: ['l1', 'l2'] },
  groups: { sequencers: [FLEET, FLEET, FLEET, FLEET], lanes: ['l1', 'l2'] },
} satisfies Record<string, Partial<Deployment>>;

export class CopiesSite extends ScriptedSite {
  declare readonly stage: MemoryStage;
  readonly lane = [...this.deployment.ownLanes, ...this.deployment.lanes][0] ?? '';
  /** What a command needs to reach a lane of `cluster init --lane`. */
  readonly scope = this.deployment.ownLanes.flatMap((lane) => ['--lane', lane]);
  /** The height of each acknowledged key. */
  readonly receipts = new Map<string, number>();
  /** More flags of `seq run`, by the id of the sequencer. */
  readonly flags = new Map<string, string[]>();
  private keys = 0;

  async setUp(): Promise<void> {
    const { nodes, lanes, sequencers, autoRecover } = this.deployment;
    for (let at = 1; at <= nodes; at++) this.listed.set(`r${at}`, await this.startServer(`r${at}`));
    await this.succeed('cluster', 'init', ...this.scope, ...(autoRecover ? [] : ['--no-auto-recover']));
    for (const duty of sequencers) await this.add(duty);
    this.startAll();
    // A new lane is assigned to one of the groups that are running.
    await this.stage.sleep(500);
    if (lanes.length > 0) await this.succeed('lane', 'add', ...lanes);
    await this.fill(3);
    // A fleet has taken the default lane by then.
    await this.stage.sleep(lanes.length > 0 ? 8000 : 3000);
  }

  override runWords(service: Service): string[] {
    const group = this.deployment.sequencers.length > 2 ? ['--group', this.groupOf(service)] : [];
    return super.runWords(service).toSpliced(1, 0, ...group, ...(this.flags.get(service.id) ?? []));
  }

  groupOf(service: Service): string {
    return this.services.indexOf(service) < 2 ? 'one' : 'two';
  }

  withRole(role: 'leader' | 'follower'): Service | undefined {
    return this.services.find(({ running, address }) => running && this.stage.roleOf(address, this.lane) === role);
  }

  /** Commits one block for each item. */
  async fill(blocks: number, pauseMs = 0): Promise<void> {
    for (let count = 0; count < blocks; count++) {
      const key = `item-${++this.keys}`;
      await this.until(`a receipt for ${key}`, async () => {
        const address = this.withRole('leader')?.address;
        const receipt = address && (await this.stage.submit(address, this.lane, { key, data: Buffer.from(key) }));
        if (receipt) this.receipts.set(key, receipt.height);
        return Boolean(receipt);
      });
      await this.stage.sleep(pauseMs);
    }
  }

  /** Its store stays on the stage, so that a story can let it return. */
  async lose(service: Service): Promise<void> {
    this.note(`# the machine of ${service.id} is lost`);
    await this.end(service, 'SIGKILL');
    service.state = 'lost';
  }

  startSurvivors(): void {
    for (const service of this.services) if (service.state !== 'lost') this.start(service);
  }

  settle(): Promise<void> {
    return this.stage.sleep(SETTLE_MS);
  }

  plan(...flags: string[]): Promise<Answer> {
    return this.succeed('cluster', 'recover', ...this.scope, ...flags, '--dry-run');
  }

  /** Runs the last step as it is printed. No step that abandons a gap may be `next`. */
  takeLastStep({ steps }: Answer): Promise<Answer> {
    for (const { label, text } of steps) assert(label === 'advice' || !text.includes('--abandon-gap'), text);
    const { text } = steps.at(-1)!;
    return this.type(wordsOf(text.slice(text.indexOf('seq cluster recover'))).slice(1));
  }

  /** Follows the printed steps, and checks the bundle. Returns the height above which the plan gave blocks up. */
  async abandonGap(...flags: string[]): Promise<number> {
    const done = await this.takeLastStep(await this.takeLastStep(await this.plan(...flags)));
    assert.equal(done.exit, 0, done.text);
    const { storedHeight, floor, bundle } = done.dataLoss!.gaps!.find(({ lane }) => lane === this.lane)!;
    const blocks = this.stage.bundles.get(bundle!)!.flatMap((line) => line.blocks);
    const exported = blocks.flatMap(({ data }) => keysOf(Buffer.from(data!, 'base64'))).map(({ key }) => key);
    assert.deepEqual(
      this.keysAbove(floor).filter((key) => !exported.includes(key)),
      [],
      'the bundle lacks items',
    );
    this.forgetReceiptsAbove(storedHeight);
    return storedHeight;
  }

  forgetReceiptsAbove(height: number): void {
    for (const key of this.keysAbove(height)) this.receipts.delete(key);
  }

  /** The lane commits, and its leader's store has exactly the items of `receipts`, each at its height. */
  async checkReceipts(): Promise<void> {
    await this.fill(1);
    const chain = this.stage.readStore(this.withRole('leader')!.dir)!.chainOf(this.lane)!;
    const stored = [...chain.range(chain.first())].flatMap(({ height, data }) =>
      keysOf(data).map(({ key }) => [key, height]),
    );
    assert.deepEqual(stored, [...this.receipts], 'the chain differs from the receipts');
  }

  private keysAbove(height: number): string[] {
    return [...this.receipts].flatMap(([key, at]) => (at > height ? key : []));
  }
}
