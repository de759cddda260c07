// A process joins a fleet while its child is still opening the lanes. The real engine, in virtual time.
import { expect, test } from 'vitest';
import type { ChildEvents } from '../../../src/core/ports/child-process.js';
import { runToCompletion } from '../../../src/core/ports/interruptible.js';
import type { CommittedBlock } from '../../../src/core/ports/ports.js';
import { applyProducer } from '../../../src/core/child/apply.js';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { IDENTITY } from '../../support/memory/virtual-cluster.js';
import { VirtualFleet } from '../../support/memory/virtual-fleet.js';

const LANES = Array.from({ length: 12 }, (_, at) => `tile-${at}`);
const OPEN_MS = 4000;

/** Its child opens one lane after the other. */
function slowProducers({ clock }: VirtualFleet) {
  const spawn = (_: unknown, events: ChildEvents) => {
    let freeAt = 0;
    const say = (afterMs: number, message: object) => {
      freeAt = Math.max(freeAt, clock.now()) + afterMs;
      clock.after(freeAt - clock.now(), () => runToCompletion(events.line(JSON.stringify(message))));
    };
    say(0, { type: 'hello', protocol: 2, features: [] });
    const send = (line: string) => {
      const { type, lane } = JSON.parse(line);
      if (type === 'open') say(OPEN_MS, { type: 'opened', lane, height: 0 });
      if (type === 'committed') say(0, { type: 'ack', lane });
      return true;
    };
    return { send, stderrTail: undefined, allowMore() {}, onDrain() {}, end: async () => {} };
  };
  const shared = { clock, maxBlockBytes: 4096 };
  const host = new ChildHost({ ...shared, spawn, id: 'b', manyLanes: true });
  return (lane: string) => {
    const blocks: CommittedBlock[] = [];
    const chain = { head: () => ({ height: blocks.length }), get: (height: number) => blocks[height - 1] };
    const producer = applyProducer({ ...shared, host, chain, identity: { ...IDENTITY, lane } });
    const committed = producer.committed.bind(producer);
    return Object.assign(producer, { committed: (block: CommittedBlock) => (blocks.push(block), committed(block)) });
  };
}

test('lanes that wait for the child do not poll the nodes, and are ready as soon as they are open', async () => {
  const fleet = new VirtualFleet(LANES);
  fleet.start('a');
  await fleet.clock.advance(15_000);
  const b = fleet.start('b', { producer: slowProducers(fleet) });
  const readyLanes = () => [...b.lanes.values()].filter((lane) => lane.status().ready).length;
  await fleet.clock.advance(2000);
  const since = fleet.clock.now();
  await fleet.clock.advance(10_000);
  expect(readyLanes()).toBeLessThanOrEqual(3);
  const probes = fleet.calls.filter(({ script, at }) => script === 'inspect' && at > since).length / 3;
  // A poll in each waiting lane would add about 180 to those of the lanes that open and move.
  expect(probes).toBeLessThan(120);
  await fleet.clock.advance(LANES.length * OPEN_MS - 10_000);
  expect(readyLanes()).toBe(LANES.length);
});
