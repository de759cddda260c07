// Can a default replace what an operator asked for (docs/PROTOCOL.md section 10)? Settings that nobody has chosen are
// open, and the first leader closes them.
import { describe, expect, it } from 'vitest';
import {
  configurationText,
  DEFAULT_AGREED,
  parseConfiguration,
  type AgreedSettings,
} from '../../../src/core/protocol/configuration.js';
import { settingsFrom, workingSettings, type ChosenSettings } from '../../../src/core/protocol/open-settings.js';
import { FORMAT_LEVEL } from '../../../src/core/format/versions/level.js';
import { AGREED_PRODUCERS } from '../../../src/core/protocol/producers.js';
import { MAX_NUMBER } from '../../../src/core/protocol/types.js';
import { memoryIdentity } from '../../support/memory/memory-node.js';
import { IDENTITY, VirtualCluster, type VirtualSequencer } from '../../support/memory/virtual-cluster.js';

const WEEK = { dedupMs: 7 * 86_400_000 };
const LARGE = { maxBlockBytes: 4 * 1024 * 1024 };

class Lane extends VirtualCluster {
  /** null: the nodes know no configuration. */
  constructor(settings: AgreedSettings | null) {
    super();
    for (const { state } of this.servers) {
      const first = parseConfiguration(state.record!.config)!;
      state.record!.config =
        settings === null ? '' : configurationText({ ...first, settings: { ...settings, level: FORMAT_LEVEL } });
    }
  }

  async pass(ms: number): Promise<void> {
    const endAt = this.clock.now() + ms;
    await this.until(() => this.clock.now() >= endAt, ms + 5000);
  }

  /** As `seq cluster set` does, it asks again if the term was renewed first. */
  async set(settings: ChosenSettings): Promise<void> {
    const isSet = () =>
      parseConfiguration(this.servers[0]!.state.record!.config)!.settings.dedupItems === settings.dedupItems;
    for (let attempt = 1; attempt <= 3 && !isSet(); attempt++) {
      const { epoch } = this.leader()!.sequencer.status();
      const request = {
        id: `q${attempt}`,
        kind: 'set',
        to: '',
        plan: JSON.stringify({ settings }),
        by: 'ops',
        reason: '',
        epoch,
      };
      for (const server of this.servers)
        server.apply({ script: 'request_leader', request, ttlMs: 2000 }, memoryIdentity(IDENTITY), server.id);
      await this.pass(3000);
    }
  }

  async agreed(): Promise<AgreedSettings> {
    const shown = () => this.servers.map(({ state }) => parseConfiguration(state.record!.config)?.settings);
    await this.until(() => shown().every((one) => one && one.open === undefined), 5000, 'closed settings');
    return shown()[0]!;
  }
}

const failureOf = ({ events }: VirtualSequencer): string =>
  events.flatMap((event) => (event.type === 'fatal-error' ? [`${event.code}: ${event.reason}`] : []))[0] ?? '';

describe('open settings', () => {
  it.each<[string, AgreedSettings | null, ChosenSettings, ChosenSettings]>([
    ['nothing was chosen', settingsFrom({}), LARGE, LARGE],
    ['another setting was chosen', settingsFrom(WEEK), LARGE, { ...WEEK, ...LARGE }],
    ['the leader names nothing', settingsFrom(WEEK), {}, WEEK],
    ['release 0.1.0 set a value and kept the mark', { ...settingsFrom({}), ...WEEK }, LARGE, { ...WEEK, ...LARGE }],
  ])('%s → the lane agrees on every explicit value', async (_name, before, chosen, after) => {
    const lane = new Lane(before);
    const a = lane.start('a', undefined, { chosen });
    expect(await lane.agreed()).toEqual({ ...DEFAULT_AGREED, level: FORMAT_LEVEL, ...after });
    const { height } = a.store.head();
    await lane.until(() => a.store.head().height > height + 3, 3000, 'more blocks');
    expect(failureOf(a)).toBe('');
  });

  it('two sequencers name two values → the one that does not lead first ends, and names both', async () => {
    const lane = new Lane(settingsFrom({}));
    lane.start('a', undefined, { chosen: { dedupItems: 5 } });
    const b = lane.start('b', undefined, { chosen: { dedupItems: 7 }, priority: 1 });
    await lane.until(() => failureOf(b) !== '', 5000, 'the end of b');
    expect(failureOf(b)).toBe(
      'SETTINGS_DIFFER: the number of remembered keys is 5 in this lane, but this sequencer was started with 7',
    );
  });

  const ALL = { dedupItems: 9, ...WEEK, ...LARGE };
  it.each([0, 3, 10, 100, 900, 1100].flatMap((afterMs) => [{ dedupItems: 9 }, ALL].map((set) => ({ afterMs, set }))))(
    'an operator sets $set $afterMs ms into the first term → the leader and its standby follow',
    async ({ afterMs, set }) => {
      const lane = new Lane(settingsFrom({}));
      const options = { chosen: { dedupItems: 5 }, agreedProducer: { own: AGREED_PRODUCERS.batch, adopts: false } };
      const both = ['a', 'b'].map((id, priority) => lane.start(id, undefined, { ...options, priority }));
      await lane.until(() => both[0]!.sequencer.status().role === 'leader', 5000, 'a leader');
      await lane.pass(afterMs);
      await lane.set(set);
      const { height } = both[0]!.store.head();
      await lane.until(() => both.every(({ store }) => store.head().height > height + 3), 9000, 'more blocks');
      expect(await lane.agreed()).toMatchObject(set);
      expect(both.map(failureOf)).toEqual(['', '']);
    },
  );

  it.each([
    ['is open', settingsFrom({}), 7],
    ['has another value', settingsFrom({ dedupItems: 5 }), 5],
  ])('--again repeats a setting that %s → the sequencer leads', async (_name, before, dedupItems) => {
    const lane = new Lane(before);
    const a = lane.start('a', undefined, { chosen: { dedupItems: 7, repeated: ['dedupItems'] } });
    expect(await lane.agreed()).toMatchObject({ dedupItems });
    expect(failureOf(a)).toBe('');
  });

  it.each<[string, AgreedSettings | null, ChosenSettings, number]>([
    ['no configuration', null, {}, MAX_NUMBER],
    ['an open window', settingsFrom({}), {}, MAX_NUMBER],
    ['an open window and its own value', settingsFrom({}), WEEK, WEEK.dedupMs],
    ['an agreed window', DEFAULT_AGREED, {}, DEFAULT_AGREED.dedupMs],
  ])('%s → a store forgets no key that the agreed window may still hold', (_name, settings, chosen, dedupMs) => {
    expect(workingSettings(settings, chosen).dedupMs).toBe(dedupMs);
  });

  it('nodes without a configuration → the follower is not ready, and names the flag', async () => {
    const lane = new Lane(null);
    const { sequencer } = lane.start('a');
    const announced = () => sequencer.status();
    await lane.until(() => announced().why.includes('--adopt-nodes'), 3000, 'its reason');
    expect(announced().ready).toBe(false);
  });
});
