// One child serves two lanes, and an item of one of them is an endless loop (docs/EXEC.md, "Version 2"). Virtual time.
import { expect, test } from 'vitest';
import { applyProducer } from '../../../src/core/child/apply.js';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { stepsAfter } from '../../../src/core/format/heartbeat/child-report.js';
import { ChainMaker, text } from '../../support/states/blocks.js';
import { ManualClock } from '../../support/memory/manual-clock.js';
import { MemoryStore } from '../../support/memory/memory-store.js';
import { virtualChild } from '../../support/memory/virtual-child.js';

test.each([
  ['has items', true],
  ['rests', false],
])(
  'the sound lane %s → none of its blocks is blamed, and the other is opened ever more rarely',
  async (_, hasItems) => {
    const clock = new ManualClock();
    const shared = { clock, maxBlockBytes: 4096 };
    const host = new ChildHost({ ...shared, id: 'a', spawn: virtualChild(clock, () => ({})), manyLanes: true });
    const open = (lane: string) => {
      const chain = new MemoryStore({ cluster: 'c1', lane, clock });
      const maker = new ChainMaker('c1', lane);
      const producer = applyProducer({ ...shared, host, chain, identity: { cluster: 'c1.1', lane } });
      const failures: string[] = [];
      producer.onFailure((why) => failures.push(why));
      const add = (item: string) => {
        const block = maker.block([{ data: text(item) }]);
        void chain.append(block).then(() => producer.committed(block));
      };
      return { producer, failures, add };
    };
    const sound = open('sound');
    const hanging = open('hanging');
    await clock.advance(100);
    hanging.add('hang');
    for (let second = 0; second < 600; second++) {
      await clock.advance(1000);
      if (hasItems) sound.add('1');
    }
    // At once, and after pauses of 30 s and 2 minutes. The next pause is 8 minutes. From the second attempt on, the
    // timeout is longer than the 10 s after which a waiting lane hands over.
    const failed = expect.stringMatching(/it was serving another lane, hanging$/);
    const delayed = hasItems ? [expect.stringMatching(/^the child process is busy/)] : [];
    expect(sound.failures).toEqual([failed, ...delayed, failed, ...delayed, failed]);
    const { failure } = sound.producer.machine.replica.report();
    expect(stepsAfter('sound', failure)).toMatchObject([{ command: 'status', lane: 'hanging' }]);
    const timeouts = hanging.failures.flatMap((why) => /within (\d+) ms/.exec(why)?.[1] ?? []);
    expect([...new Set(timeouts)]).toEqual(['10000', '20000', '40000']);
    for (const why of hanging.failures) expect(why).toContain('it was applying block 1');
    expect([sound.producer.ready(), hanging.producer.ready()]).toEqual([
      { ready: true },
      { ready: false, why: expect.stringMatching(/applying block 1 .*is suspended on this sequencer for 4\d\d s/) },
    ]);
    expect(hanging.producer.machine.replica.report().failure?.restartDelayMs).toBeGreaterThan(400_000);
  },
);
