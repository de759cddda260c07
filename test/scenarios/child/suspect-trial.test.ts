// When the trial of a suspect item counts against it (docs/EXEC.md, "Failures and restarts"). Virtual time.
import { expect, test } from 'vitest';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { execProducer } from '../../../src/core/child/exec.js';
import type { ChildEvents } from '../../../src/core/ports/child-process.js';
import { runToCompletion } from '../../../src/core/ports/interruptible.js';
import { SimClock } from '../../sim/sim-clock.js';
import { keyed } from '../../support/states/blocks.js';

const USUAL_MS = 900;
const items = keyed('item');

/** A producer whose item is a suspect, and whose child has built a block without it since. */
async function withSuspect() {
  const clock = new SimClock();
  const child = { itemMs: 2 * USUAL_MS };
  let pausedUntil = 0;
  // The timers of a paused process fire when it resumes, and before it reads its pipes.
  const afterPause = (run: () => void, ms: number) =>
    clock.now() < pausedUntil ? clock.after(pausedUntil + ms - clock.now(), run) : void run();
  const after = (ms: number, run: () => void) => {
    let cancelLate: (() => void) | undefined;
    const cancel = clock.after(ms, () => void (cancelLate = afterPause(run, 0)));
    return () => [cancel, cancelLate].forEach((stop) => stop?.());
  };
  const spawn = (_: unknown, events: ChildEvents) => {
    let isEnded = false;
    const say = (ms: number, message: object) =>
      clock.after(ms, () => afterPause(() => isEnded || runToCompletion(events.line(JSON.stringify(message))), 1));
    say(0, { type: 'hello', protocol: 1, height: 0 });
    const send = (line: string) => {
      const { type, height, items: offered } = JSON.parse(line);
      if (type === 'produce')
        say(offered.length * child.itemMs, { type: 'block', height, data: '', taken: offered.length });
      return true;
    };
    const end = async () => {
      isEnded = true;
      clock.after(0, () => events.ended('was killed'));
    };
    return { send, stderrTail: undefined, allowMore() {}, onDrain() {}, end };
  };
  const shared = { clock: { now: () => clock.now(), wall: () => clock.wall(), after }, maxBlockBytes: 4096 };
  const host = new ChildHost({ ...shared, spawn, id: 'a', manyLanes: false });
  const chain = { head: () => ({ height: 0 }), get: () => undefined };
  const producer = execProducer({ ...shared, host, chain, identity: { cluster: 'c1.1', lane: 'l0' } });
  const offer = async (deadlineMs: number, pauseMs = 0) => {
    await clock.runUntil(clock.now() + 10_000, () => producer.ready().ready);
    const made = producer.produce({ height: 1, parent: '', epoch: 1, deadlineMs, items }).catch(() => undefined);
    // The leader ends its term at the deadline.
    void made.then(after(deadlineMs, () => producer.revoked('the deadline has passed')));
    pausedUntil = clock.now() + pauseMs;
    await clock.runUntil(clock.now() + 3 * USUAL_MS);
    if (producer.refusal!(items[0]!) !== null) return 'set aside';
    return ['left out', 'taken'][(await made)?.taken ?? -1] ?? 'failed';
  };
  expect([await offer(USUAL_MS), await offer(USUAL_MS)]).toEqual(['failed', 'left out']);
  return { child, offer };
}

test.each([
  { itemMs: 20, deadlines: [1, 900], last: 'taken' },
  { itemMs: 420, deadlines: [354, 1, 900], last: 'taken' },
  { itemMs: 2000, deadlines: [450], last: 'set aside' },
  { itemMs: 2000, deadlines: [1, 900], last: 'set aside' },
  { itemMs: 20, deadlines: [300, 300, 300, 300, 300], last: 'taken' },
  { itemMs: 2000, deadlines: [300, 300, 300, 300, 300], last: 'set aside' },
])('a suspect needs $itemMs ms, deadlines $deadlines → left out until the last, then $last', async (row) => {
  const { child, offer } = await withSuspect();
  child.itemMs = row.itemMs;
  const outcomes = [];
  for (const deadlineMs of row.deadlines) outcomes.push(await offer(deadlineMs));
  expect(outcomes).toEqual([...row.deadlines.slice(1).map(() => 'left out'), row.last]);
});

test.each([
  { itemMs: 20, outcomes: ['failed', 'taken'] },
  { itemMs: 5000, outcomes: ['set aside', 'set aside'] },
])('the sequencer pauses past the deadline of a trial of $itemMs ms → $outcomes', async ({ itemMs, outcomes }) => {
  const { child, offer } = await withSuspect();
  child.itemMs = itemMs;
  expect([await offer(USUAL_MS, 2 * USUAL_MS), await offer(USUAL_MS)]).toEqual(outcomes);
});
