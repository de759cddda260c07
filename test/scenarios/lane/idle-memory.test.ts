// Does a resting lane of a fleet give memory back when the nodes are full (docs/PROTOCOL.md section 6)?
import { expect, it } from 'vitest';
import { VirtualFleet } from '../../support/memory/virtual-fleet.js';

/** An idle lane with 61 blocks. Each retained block uses 1 % of a node's memory, and `others` use the rest. */
async function idleLane() {
  const fleet = new VirtualFleet(['idle']);
  const others: Record<string, number> = {};
  const record = () => fleet.servers.get('idle')![0]!.state.record!;
  const retained = () => record().head - record().floor;
  for (const server of [...fleet.servers.values()].flat()) {
    const apply = server.apply.bind(server);
    server.apply = (call, ...rest) => {
      const reply = apply(call, ...rest);
      if (call.script === 'announce' && reply.outcome === 'accepted')
        Object.assign(reply.value as object, { usedMemory: retained() + (others[server.id] ?? 0), maxMemory: 100 });
      return reply;
    };
  }
  const { lanes } = fleet.start('a');
  await fleet.clock.advance(10_000);
  for (let item = 0; item < 60; item++) {
    void lanes.get('idle')!.submit([{ data: Buffer.from('item') }]);
    await fleet.clock.advance(50);
  }
  await fleet.clock.advance(15_000);
  return { fleet, others, record, retained };
}

it.each([
  ['enough memory', { r1: 25, r2: 25, r3: 25 }, 61],
  ['all nodes are above 90 %', { r1: 39, r2: 39, r3: 39 }, 48],
  ['one node stays full', { r1: 200 }, 16],
  ['all nodes stay full', { r1: 200, r2: 200, r3: 200 }, 2],
])('%s → the lane retains what a busy one would, and rests again', async (_name, used, blocks) => {
  const { fleet, others, record, retained } = await idleLane();
  const since = fleet.clock.now();
  Object.assign(others, used);
  await fleet.clock.advance(30_000);
  const heartbeats = fleet.calls.filter(({ script, at }) => script === 'announce' && at > since);
  expect([retained(), heartbeats.length > 0]).toEqual([blocks, blocks < 61]);
  const { head } = record();
  await fleet.clock.advance(30_000);
  expect([record().head, fleet.takeovers(since)]).toEqual([head, []]);
});
