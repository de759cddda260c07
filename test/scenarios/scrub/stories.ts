// `npm run rehearse -- --scrub`: the background scrub and remembered damage, with the shipped commands and hosts in
// virtual time.
import assert from 'node:assert/strict';
import { OpenFiles } from '../../../src/adapters/store/integrity/open-files.js';
import { NodeScrub } from '../../../src/core/host/scrub/node-scrub.js';
import { wordsOf, type Answer } from '../../rehearsal/answer.js';
import { CopiesSite, LAYOUTS } from '../../rehearsal/copies/site.js';
import { editInMemory } from '../../rehearsal/damage/editors.js';
import type { Commands } from '../../rehearsal/memory/commands.js';
import { playStories, type ScriptedStory } from '../../rehearsal/scripted.js';
import type { Service } from '../../rehearsal/site.js';

const MINUTE_MS = 60_000;
const DAMAGE_CODES = /NODE_BLOCK_DAMAGED|STORE_CHECK_FAILED|STORE_DAMAGED|BACKUP_CHECK_FAILED|SINGLE_COPY/;

class ScrubSite extends CopiesSite {
  override setUp(): Promise<void> {
    this.stage.scrubs = true;
    this.stage.acceptsSingleCopy = false;
    return super.setUp();
  }

  status(): Promise<Answer> {
    return this.ask(['status', ...this.scope, '-o', 'json']);
  }

  get laneFlags(): string[] {
    return this.lane === '' ? [] : ['--lane', this.lane];
  }

  stateOf(node: string) {
    return this.stage.serverOf(node).lane(this.lane).state;
  }

  corrupt(node: string, index: number): void {
    editInMemory(this.stateOf(node), { is: 'corrupt', index, field: 'data' });
  }

  async fillLarge(lane: string, blocks: number): Promise<void> {
    for (let count = 0; count < blocks; count++)
      await this.until(`a receipt in ${lane}`, async () => {
        const leader = this.services.find(({ address }) => this.stage.roleOf(address, lane) === 'leader');
        const item = { key: `large-${count}`, data: Buffer.alloc(50_000) };
        return Boolean(leader && (await this.stage.submit(leader.address, lane, item)));
      });
  }

  override groupOf(service: Service): string {
    return this.deployment.sequencers.length > 4 ? service.id : super.groupOf(service);
  }

  async untilStatus(code: string, withinMs: number): Promise<Answer> {
    for (const endAt = this.stage.now() + withinMs; ; await this.stage.sleep(5000)) {
      const status = await this.status();
      if (status.code === code) return status;
      assert(this.stage.now() < endAt, `status says ${status.code} (${status.says}), and not ${code}`);
    }
  }

  /** The oldest time at which the lane's copies were verified, as an age. Infinity if one was not. */
  async verifiedAgeMs(): Promise<number> {
    const { data } = await this.ask(['status', ...this.laneFlags, '-o', 'json']);
    const rows = data!['sequencers'] as { storeVerifiedAgeMs?: number; nodesVerifiedAgeMs?: number }[];
    const ofNodes = Math.min(...rows.map(({ nodesVerifiedAgeMs = Infinity }) => nodesVerifiedAgeMs));
    return Math.max(ofNodes, ...rows.map(({ storeVerifiedAgeMs = Infinity }) => storeVerifiedAgeMs));
  }

  assertNothingRecorded(): void {
    for (const node of this.members())
      for (const [lane, { state }] of this.stage.serverOf(node).lanes ?? [])
        assert.deepEqual([...state.checks.values()], [], `${node} has a record in lane '${lane}'`);
  }
}

async function findsAndCures(site: ScrubSite): Promise<void> {
  await site.fill(990);
  await site.stage.sleep(3 * MINUTE_MS);
  site.corrupt('r2', 40);
  site.corrupt('r2', 900);
  const before = site.members().map((node) => site.stateOf(node).entries.length);
  await site.untilStatus('NODE_BLOCK_DAMAGED', 5 * MINUTE_MS);
  assert.deepEqual(
    site.members().map((node) => site.stateOf(node).entries.length),
    before,
    'the scrub has woken the lane',
  );

  // Neither the next passes nor the loss of the sequencer that found it withdraw the finding.
  const leader = site.withRole('leader')!;
  await site.end(leader, 'SIGKILL');
  await site.stage.sleep(5000);
  site.start(leader);
  await site.untilStatus('NODE_BLOCK_DAMAGED', MINUTE_MS / 2);
  for (let round = 0; round < 12; round++, await site.stage.sleep(20_000))
    assert.equal((await site.status()).code, 'NODE_BLOCK_DAMAGED');
  for (const check of ['all', 'stream']) assert.equal((await site.type(['check', check, ...site.laneFlags])).exit, 1);
  await site.succeed('wait', '--for', 'healthy', ...site.laneFlags);

  const { steps } = await site.type(['status', ...site.scope]);
  const cure = wordsOf(steps[0]!.text).slice(1);
  assert.equal(cure[0], 'repair');
  await site.succeed(...(await site.confirmed(...cure)));
  await site.untilStatus('OK', 5000);
  await site.succeed('stream', 'verify', ...site.laneFlags);
}

async function remembersForCommand(site: ScrubSite): Promise<void> {
  await site.fill(30);
  const intact = [...site.stateOf('r2').entries];
  site.corrupt('r2', 10);
  assert.equal((await site.type(['stream', 'verify', ...site.laneFlags])).exit, 1);
  assert.equal((await site.status()).code, 'NODE_BLOCK_DAMAGED');
  // Checks of other heights and other nodes say nothing about it.
  await site.succeed('stream', 'verify', '--from', '20', ...site.laneFlags);
  await site.succeed('stream', 'verify', '--on', 'r1', ...site.laneFlags);
  assert.equal((await site.status()).code, 'NODE_BLOCK_DAMAGED');
  site.stateOf('r2').entries.splice(10, 1, intact[10]!);
  await site.succeed('stream', 'verify', ...site.laneFlags);
  assert.equal((await site.status()).code, 'OK');

  site.corrupt('r3', 10);
  await site.type(['repair', 'verify', ...site.laneFlags]);
  assert.equal((await site.status()).code, 'NODE_BLOCK_DAMAGED');
  await site.fill(1020);
  await site.stage.sleep(10_000);
  assert.equal((await site.status()).code, 'OK', 'the nodes have trimmed the block');
}

async function raisesNoAlarm(site: ScrubSite): Promise<void> {
  const runUnderLoad = async (): Promise<void> => {
    for (let round = 0; round < 10; round++) {
      await site.fill(60, 100);
      const { text, says } = await site.status();
      assert.equal(DAMAGE_CODES.exec(text)?.[0], undefined, says);
    }
    site.assertNothingRecorded();
  };
  await runUnderLoad();
  await runUnderLoad();
  if (site.deployment.lanes.length > 0) {
    await site.succeed(...(await site.confirmed('lane', 'rm', 'l2', '--purge')));
    const to = site.groupOf(site.withRole('leader')!) === 'one' ? 'two' : 'one';
    await site.succeed('lane', 'move', site.lane, '--to', to, '--across-groups');
  } else await site.succeed('stepdown', '--yes');
  await runUnderLoad();
  await site.cutPower();
  site.startAll();
  await site.stage.sleep(MINUTE_MS / 2);
  await runUnderLoad();
  await runUnderLoad();
  await site.stage.sleep(2 * MINUTE_MS);
  assert((await site.verifiedAgeMs()) < 3 * MINUTE_MS, 'a copy was not verified after the recovery');
  if (site.deployment.lanes.length > 0) {
    const { nodesAgeMs, storesAgeMs } = (await site.ask(['status', '--lanes', '*', '-o', 'json'])).data![
      'verified'
    ] as any;
    assert(nodesAgeMs > 0 && storesAgeMs > 0, 'status --lanes does not say when the copies were verified');
  }
  site.assertNothingRecorded();
}

async function countsOnlyReachedNodes(site: ScrubSite): Promise<void> {
  await site.fill(10);
  await site.killServer('r3');
  await site.stage.sleep(5 * MINUTE_MS);
  assert.equal(await site.verifiedAgeMs(), Infinity);
  await site.startServer('r3');
  await site.stage.sleep(2 * MINUTE_MS);
  assert((await site.verifiedAgeMs()) < 2 * MINUTE_MS);
  site.assertNothingRecorded();
}

async function warnsOfSoleCopy(site: ScrubSite): Promise<void> {
  const [lone] = site.services;
  await site.fill(40);
  await site.untilStatus('SINGLE_COPY', 20_000);
  await site.succeed('wait', '--for', 'healthy', ...site.laneFlags);
  const restart = async (acceptsSingleCopy: boolean, ...flags: string[]): Promise<void> => {
    await site.end(lone!, 'SIGTERM');
    site.stage.acceptsSingleCopy = acceptsSingleCopy;
    site.flags.set(lone!.id, flags);
    site.start(lone!);
    await site.stage.sleep(20_000);
  };
  await restart(true);
  assert.equal((await site.status()).code, 'OK');
  await restart(false);
  assert.equal((await site.status()).code, 'SINGLE_COPY');
  site.start(await site.add(lone!.duty));
  await site.untilStatus('OK', MINUTE_MS);
}

/** Calls `onSlice` with the first height of each slice that the scrub reads from the nodes. */
function watchSlices(onSlice: (lane: string, from: number, bytes: number) => void): Disposable {
  const scrub = NodeScrub.prototype as any;
  const { verify } = scrub;
  scrub.verify = function (lane: { name: string }, slice: { from: number; bytes: number }) {
    onSlice(lane.name, slice.from, slice.bytes);
    return verify.call(this, lane, slice);
  };
  return { [Symbol.dispose]: () => (scrub.verify = verify) };
}

/** A killed process has saved its position at the end of its last turn. */
const resumesPass = (signal: 'SIGTERM' | 'SIGKILL') => async (site: ScrubSite) => {
  const starts: number[] = [];
  using _ = watchSlices((_lane, from) => starts.push(from));
  const [lone] = site.services;
  await site.fillLarge(site.lane, 60);
  await site.stage.sleep(2 * MINUTE_MS);
  await site.until('a part of the pass', () => starts.length > 12);
  await site.end(lone!, signal);
  const before = starts.splice(0);
  site.start(lone!);
  await site.stage.sleep(MINUTE_MS / 2);
  await site.until('the next slice', () => starts.length > 0);
  assert(starts[0]! >= (signal === 'SIGTERM' ? before.at(-1)! : before[5]!), `${before} went on at ${starts[0]}`);
  assert.equal(await site.verifiedAgeMs(), Infinity);
  await site.stage.sleep(6 * MINUTE_MS);
  assert((await site.verifiedAgeMs()) < Infinity, 'the resumed pass has not ended');
};

async function sharesRate(site: ScrubSite): Promise<void> {
  for (const lane of FIVE.filter((one) => !site.deployment.lanes.includes(one))) {
    await site.succeed('cluster', 'init', '--lane', lane, '--no-auto-recover');
    site.start(await site.add({ lane }));
  }
  for (const lane of FIVE) await site.fillLarge(lane, 40);
  await site.stage.sleep(MINUTE_MS);
  const read = new Map<string, number>();
  using _ = watchSlices((lane, _from, bytes) => read.set(lane, (read.get(lane) ?? 0) + bytes));
  await site.stage.sleep(MINUTE_MS);
  const bytesPerMs = [...read.values()].reduce((a, b) => a + b, 0) / MINUTE_MS;
  assert(read.size >= 4 && bytesPerMs <= 100, `${read.size} lanes read ${bytesPerMs} kB/s`);
}

const RESTS = ['--rest'];
const FIVE = ['l1', 'l2', 'l3', 'l4', 'l5'];
const TRIMS = ['--rest', '--retain-blocks', '10', '--retain-uncopied', '0'];

const STORIES: ScriptedStory<ScrubSite>[] = [
  ...(['one lane', 'own lane', 'groups'] as const).flatMap((name): ScriptedStory<ScrubSite>[] => [
    [`${name}: the scrub finds a corrupt block`, { ...LAYOUTS[name], runFlags: RESTS }, findsAndCures],
    [`${name}: damage that a command has found`, { ...LAYOUTS[name], runFlags: RESTS }, remembersForCommand],
  ]),
  ...(['one lane', 'groups'] as const).map((name): ScriptedStory<ScrubSite> => [
    `${name}: load, trimming, a purge, a move and a recovery raise no alarm`,
    {
      ...LAYOUTS[name],
      runFlags: ['--rest', '--retain-blocks', '200', '--backup', '/backup', '--keep', '500', '--dedup-items', '100'],
    },
    raisesNoAlarm,
  ]),
  ['a node that is down is not verified', LAYOUTS['one lane'], countsOnlyReachedNodes],
  ['a lone sequencer', { sequencers: [{ lane: '' }], runFlags: TRIMS }, warnsOfSoleCopy],
  ['a lone process of a fleet', { sequencers: [{ lanes: '*' }], lanes: ['l1'], runFlags: TRIMS }, warnsOfSoleCopy],
  ...(['SIGTERM', 'SIGKILL'] as const).map((signal): ScriptedStory<ScrubSite> => [
    `pace: a pass resumes after ${signal}`,
    { sequencers: [{ lane: '' }], runFlags: RESTS },
    resumesPass(signal),
  ]),
  ['pace: five groups', { sequencers: FIVE.map(() => ({ lanes: '*' })), lanes: FIVE, runFlags: RESTS }, sharesRate],
  ['pace: five separate lanes', { sequencers: [{ lane: '' }], runFlags: RESTS }, sharesRate],
];

/** Returns the exit code. */
export function rehearse(args: string[], commands: Commands): Promise<number> {
  // The stores of a story have no files. every-copy.test.ts damages real ones.
  OpenFiles.prototype.check = async () => ({ bytes: 0, faults: [] });
  return playStories(STORIES, ScrubSite, args, commands);
}
