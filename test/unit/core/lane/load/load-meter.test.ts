import { describe, expect, test } from 'vitest';
import { EventLoopMonitor } from '../../../../../src/cli/run/event-loop-monitor.js';
import { isDiskLow } from '../../../../../src/cli/support/process/disk-room.js';
import { DEFAULT_TIMING, MIB, type Timing } from '../../../../../src/core/timings/config.js';
import type { ErrorCode } from '../../../../../src/core/errors/error-codes.js';
import { IDLE_LOAD } from '../../../../../src/core/ports/load.js';
import { currentLoad, readLoad, writeLoad } from '../../../../../src/core/format/heartbeat/load-summary.js';
import { LoadMeter } from '../../../../../src/core/lane/load/load-meter.js';

interface Setup extends Partial<Timing> {
  eager?: boolean;
  isInFleet?: boolean;
}

/** Milliseconds in each stage. `pause` is a pause of the whole process during the sync. */
type Stages = Partial<Record<'queue' | 'child' | 'nodes' | 'disk' | 'pause', number>>;

class Lane {
  now = 1_000_000;
  waiting = { items: 0, oldestAt: Infinity, oldestQueuedAt: Infinity };
  syncingSince = Infinity;
  isLeader = true;
  childWorkMs = 0;
  readonly meter: LoadMeter;
  private height = 0;
  private timer = { at: Infinity, run: (): void => {} };

  constructor({ eager = false, isInFleet = false, ...timing }: Setup = {}) {
    const after = (ms: number, run: () => void) => {
      this.timer = { at: this.now + ms, run };
      return () => {};
    };
    const clock = { now: () => this.now, wall: () => this.now, after };
    this.meter = new LoadMeter({
      clock,
      timing: { ...DEFAULT_TIMING, ...timing },
      eager,
      isInFleet,
      hasChild: true,
      inbox: { waiting: () => this.waiting },
      eventLoop: new EventLoopMonitor(clock),
      isLeader: () => this.isLeader,
      chainTime: (now) => now,
      childWorkMs: () => this.childWorkMs,
      pendingSyncMs: () => Math.max(0, this.now - this.syncingSince),
      changed: () => {},
    });
  }

  pass(ms: number): void {
    const end = this.now + ms;
    while (this.timer.at <= end) {
      this.now = Math.max(this.now, this.timer.at);
      this.timer.run();
    }
    this.now = end;
  }

  block({ queue = 0, child = 0, nodes = 1, disk = 1, pause = 0 }: Stages, items = 10, isFull = false): void {
    const block = { height: ++this.height, hash: 'h', timestamp: this.now };
    const arrivals = [this.now];
    this.pass(queue + child);
    this.meter.proposed({ ...block, items, arrivals, offeredAt: this.now - child, isFull });
    this.pass(nodes);
    this.meter.committed(block, items, 'leader');
    this.pass(disk);
    this.now += pause;
    this.meter.synced(block.height, disk + pause);
    this.meter.acknowledged(block.height);
  }

  /** Repeats `step` with a heartbeat after each, and returns the symptoms that were sustained at any time. */
  repeat(seconds: number, step: () => void): string[] {
    const seen = new Set<string>();
    for (const end = this.now + 1000 * seconds; this.now < end;) {
      step();
      for (const symptom of Object.keys(this.meter.summary().sustained)) seen.add(symptom);
    }
    return [...seen].sort();
  }
}

describe('load summary', () => {
  test.each([
    [2000, 100, 50],
    [2000, 3000, 0],
    [60_000, 3000, 20],
    [60_000, 30_000, 0],
  ])('after %i ms, a follower copies a block that is %i ms old → %i items/s', (upMs, ageMs, rate) => {
    const lane = new Lane();
    lane.pass(upMs);
    lane.meter.committed({ height: 1, hash: 'h', timestamp: lane.now - ageMs }, 100, 'follower');
    expect(lane.meter.summary().itemsPerSecond).toBe(rate);
  });

  test("counts a follower's unanswered submissions, and the child's share of the window", () => {
    const lane = new Lane({ isInFleet: true });
    lane.meter.beginSubmission(1, 'shop');
    lane.isLeader = false;
    const end = lane.meter.beginSubmission(3, 'shop');
    expect(lane.meter.news).toBe(0);
    lane.pass(4000);
    lane.childWorkMs = 1000;
    expect(lane.meter.news).not.toBe(0);
    expect(lane.meter.summary()).toMatchObject({ forwardingItems: 3, oldestForwardingMs: 4000, childPercent: 25 });
    end();
    expect(lane.meter.summary()).toMatchObject({ forwardingItems: 0, oldestForwardingMs: 0 });
  });

  test.each([
    ['one caller dominates', { importer: 900, shop: 100 }, 1000, { name: 'importer', percent: 90 }],
    ['the callers are alike', { importer: 500, shop: 500 }, 1000, undefined],
    ['the submissions of the flood have timed out', { shop: 100 }, 1000, undefined],
    ['an older follower forwards the flood', { '': 900, shop: 100 }, 1000, undefined],
  ])('the flooding caller when %s', (_, unanswered, items, expected) => {
    const lane = new Lane();
    for (const [caller, own] of Object.entries(unanswered)) lane.meter.beginSubmission(own, caller);
    lane.meter.beginSubmission(5000, 'answered')();
    lane.waiting = { ...lane.waiting, items, oldestAt: lane.now };
    expect(lane.meter.summary().floodingCaller).toBeUndefined();
    lane.repeat(12, () => {
      lane.pass(500);
      lane.meter.recordFailure('BUSY', 1);
    });
    expect(readLoad(writeLoad(lane.meter.published()))!.summary.floodingCaller).toEqual(expected);
  });

  test('splits the receipt time into stages, weighted by items', () => {
    const lane = new Lane();
    lane.block({ queue: 400, child: 40, nodes: 20, disk: 10 }, 98);
    lane.block({ queue: 400, child: 40, nodes: 20, disk: 2000 }, 2);
    const { latency, itemsPerSecond } = lane.meter.summary();
    const expected = { receipt: [470, 2460], queue: [400, 400], child: [40, 40], nodes: [20, 20], disk: [10, 2000] };
    for (const [name, [p50Ms, p99Ms]] of Object.entries(expected)) {
      expect(latency[name as 'queue']!.p50Ms / p50Ms!, name).toBeCloseTo(1, 1);
      expect(latency[name as 'queue']!.p99Ms / p99Ms!, name).toBeCloseTo(1, 1);
    }
    expect(itemsPerSecond).toBeCloseTo(100 / 2.93, 1);
    lane.pass(10_000);
    expect([lane.meter.summary().latency, lane.meter.summary().itemsPerSecond]).toEqual([{}, 0]);
  });

  test('an idle lane of a fleet measures nothing, and needs no heartbeat when its work ends', () => {
    const lane = new Lane({ isInFleet: true });
    lane.block({ disk: 500 }, 0);
    expect(writeLoad(lane.meter.published())).toBe('{}');
    const { news } = lane.meter;
    lane.block({});
    const published = readLoad(writeLoad(lane.meter.published()))!;
    expect(currentLoad(published, lane.now)).toEqual(lane.meter.summary());
    expect(lane.meter.news).toBe(news);
    lane.pass(11_000);
    expect([lane.meter.news, lane.meter.summary(), currentLoad(published, lane.now)]).toEqual([
      news,
      IDLE_LOAD,
      IDLE_LOAD,
    ]);
  });

  test.each([
    ['not json', undefined],
    ['{"refused":"\\u001b[2J"}', undefined],
    ['{"waitingItems":-1}', undefined],
    [
      '{"later":1,"latency":{"receipt":null},"sustained":{"gpu":{"forMs":1,"delayMs":1}},"bottleneck":"gpu"}',
      IDLE_LOAD,
    ],
  ])('reads only what it knows from %s', (text, expected) => {
    expect(readLoad(text)?.summary).toEqual(expected);
  });
});

describe('sustained symptoms', () => {
  test.each<[string, Setup, Stages, string[]]>([
    ['the default block time', {}, { queue: 1000 }, []],
    ['a child that uses half of a long block time', { blockTimeMs: 12_000 }, { queue: 6000, child: 6000 }, []],
    ['distant nodes with a fitting timeout', { nodeTimeoutMs: 1200, eager: true }, { nodes: 300 }, []],
    ['slow nodes', { nodeTimeoutMs: 1000 }, { queue: 500, nodes: 500 }, ['nodes']],
    ['a slow disk', { eager: true }, { disk: 2000 }, ['disk']],
    ['a slow child', { eager: true }, { child: 600 }, ['child']],
    ['two faults', { eager: true }, { child: 600, disk: 600 }, ['child', 'disk']],
    ['a starved process, whose syncs only look slow', { eager: true }, { pause: 600 }, ['cpu']],
    ['a starved process with a slow disk', { eager: true }, { pause: 600, disk: 1000 }, ['cpu', 'disk']],
    ['one slow sync every five seconds', {}, { queue: 4600, disk: 400 }, []],
    ['one long pause', {}, { pause: 60_000 }, []],
  ])('%s', (_, setup, stages, expected) => {
    const lane = new Lane(setup);
    expect(lane.repeat(expected.length > 0 ? 20 : 60, () => lane.block(stages))).toEqual(expected);
    lane.repeat(7, () => lane.block({ queue: 500 }));
    expect(lane.meter.summary().sustained).toEqual({});
  });

  test('a child that is applying a block is slow only while items wait for it', () => {
    const lane = new Lane({ eager: true });
    lane.block({});
    lane.meter.applying(new Promise(() => {}));
    expect(lane.repeat(20, () => lane.pass(500))).toEqual([]);
    lane.waiting = { items: 1, oldestAt: lane.now, oldestQueuedAt: lane.now };
    expect(lane.repeat(12, () => lane.pass(500))).toEqual(['child']);
  });

  test('one slow node is named, although the commits are fast', () => {
    const lane = new Lane();
    const symptoms = lane.repeat(12, () => {
      lane.block({ queue: 1000 });
      lane.meter.written('r1', 1);
      lane.meter.written('r3', 400);
    });
    expect([symptoms, lane.meter.summary().slowNodes]).toEqual([[], ['r3']]);
  });

  test('a sync that never ends counts, and is news for the heartbeat', () => {
    const lane = new Lane({ isInFleet: true });
    const { news } = lane.meter;
    lane.syncingSince = lane.now;
    lane.waiting = { items: 3, oldestAt: lane.now, oldestQueuedAt: lane.now };
    expect(lane.repeat(12, () => lane.pass(500))).toEqual(['disk']);
    expect(lane.meter.summary()).toMatchObject({ waitingItems: 3, oldestWaitingMs: 12_000 });
    expect(lane.meter.news).not.toBe(news);
  });

  test.each<[string, Stages, boolean]>([
    ['block-size', { queue: 1000 }, true],
    ['child', { child: 100 }, false],
  ])('a backlog names its bottleneck: %s', (bottleneck, stages, isFull) => {
    const lane = new Lane();
    lane.waiting = { items: 500, oldestAt: lane.now, oldestQueuedAt: lane.now };
    expect(lane.repeat(15, () => lane.block(stages, 10, isFull))).toEqual(['queue']);
    expect(lane.meter.summary().bottleneck).toBe(bottleneck);
  });

  test.each([
    ['BUSY', ['busy'], 'busy'],
    ['OUTCOME_UNKNOWN', ['unknown'], 'unknown'],
    ['KEY_CONFLICT', [], 'refused'],
    ['LANE_FROZEN', [], 'refused'],
  ] as const)('callers keep getting %s', (code, symptoms, counter) => {
    const lane = new Lane();
    const fail = (): void => {
      lane.pass(1000);
      lane.meter.recordFailure(code, 2);
    };
    expect(lane.repeat(3, fail)).toEqual([]);
    expect(lane.meter.summary()[counter]).toBe(6);
    expect(lane.repeat(10, fail)).toEqual(symptoms);
  });
});

test.each([
  [2, 64, true],
  [40, 64, false],
  [200, 100_000, true],
  [300, 100_000, false],
])('%i of %i MiB are free: the disk is low is %s', (free, total, isLow) => {
  expect(isDiskLow({ freeBytes: free * MIB, totalBytes: total * MIB })).toBe(isLow);
});

describe('for how long submissions have failed', () => {
  const fail = (code: ErrorCode) => (lane: Lane) => lane.meter.recordFailure(code, 1);
  const abandon = (waitedMs: number) => (lane: Lane) => lane.meter.recordAbandoned('OUTCOME_UNKNOWN', waitedMs);
  const withBlock = (items: number) => (lane: Lane) => {
    lane.block({ nodes: 0, disk: 0 }, items);
    fail('BUSY')(lane);
  };

  test.each<[string, (lane: Lane, second: number) => unknown, number | undefined]>([
    ['no leader is reached', fail('NO_LEADER'), 20_000],
    ['empty blocks are committed', withBlock(0), 20_000],
    ['items are committed', withBlock(1), 0],
    ['callers give up', abandon(1000), 20_000],
    ['callers disconnect at once', abandon(5), undefined],
    ['one submission hangs', (lane, second) => second === 0 && lane.meter.beginSubmission(1, ''), 19_000],
    [
      'a committed submission waits for its result',
      (lane, second) => (second === 0 ? lane.meter.beginSubmission(1, '') : second === 1 && lane.block({})),
      undefined,
    ],
    ['two failures are far apart', (lane, second) => second % 20 === 0 && fail('BUSY')(lane), 0],
    ['the failures have ended', (lane, second) => second < 5 && fail('BUSY')(lane), undefined],
    ...(['MALFORMED', 'TOKEN_NEEDED', 'ITEM_REFUSED', 'ITEM_SET_ASIDE', 'KEY_CONFLICT', 'LANE_FROZEN'] as const).map(
      (code): [string, (lane: Lane) => void, undefined] => [code, fail(code), undefined],
    ),
  ])('%s', (_, eachSecond, failingForMs) => {
    for (const isInFleet of [false, true]) {
      const lane = new Lane({ isInFleet });
      lane.isLeader = false;
      for (let second = 0; second <= 20; second++) {
        eachSecond(lane, second);
        lane.pass(1000);
      }
      expect(readLoad(writeLoad(lane.meter.published()))?.summary.failingForMs).toBe(failingForMs);
    }
  });
});
