// @module-tag slow
// Which nodes hold blocks for a stopped standby when their memory differs (I20), and what does status say beforehand?
import { expect, test } from 'vitest';
import { summarize } from '../../../src/core/inspect/view/model.js';
import { RETAIN_BLOCKS, Site } from '../../sim/copies/site.js';

const MB = 1_000_000;
/** Of 100 MB: what is in use, and how much of that was set aside after a restart. */
const MEMORY = { free: [20, 0], full: [60, 0], critical: [95, 0], restarted: [80, 40] };

async function siteWith(states: (keyof typeof MEMORY)[]) {
  const site = new Site({ sequencers: 2, capBytes: MB });
  const memory = states.map((state) => ({ used: MEMORY[state][0]! * MB, expendable: MEMORY[state][1]! * MB }));
  site.nodes.forEach(({ server }, node) => {
    const apply = server.apply.bind(server);
    const own = memory[node]!;
    server.apply = (call, ...rest) => {
      const reply = apply(call, ...rest);
      if (call.script !== 'announce' || reply.outcome !== 'accepted') return reply;
      if (call.needsRoom) Object.assign(own, { used: own.used - own.expendable, expendable: 0 });
      Object.assign(reply.value as object, {
        usedMemory: own.used,
        maxMemory: 100 * MB,
        expendableMemory: own.expendable,
      });
      return reply;
    };
  });
  site.processes[0]!.start();
  await site.settle();
  await site.start();
  return { site, memory };
}

async function notices(site: Site): Promise<string[]> {
  const probes = (await site.views()).map((value) => ({
    id: value.node,
    url: `sim://${value.node}`,
    rttMs: 1,
    reply: { outcome: 'accepted' as const, incarnation: value.incarnation, value },
  }));
  return summarize(probes).notices.map(({ code }) => code);
}

test.each<[(keyof typeof MEMORY)[], boolean[]]>([
  [
    ['full', 'free', 'free'],
    [false, true, true],
  ],
  [
    ['full', 'full', 'free'],
    [false, false, true],
  ],
  [
    ['critical', 'free', 'free'],
    [false, true, true],
  ],
  [
    ['restarted', 'restarted', 'restarted'],
    [true, true, true],
  ],
  [
    ['full', 'full', 'full'],
    [false, false, false],
  ],
])('nodes that are %j hold blocks: %j', async (states, holds) => {
  const { site, memory } = await siteWith(states);
  const hasRoom = holds.includes(true);
  expect(await notices(site)).toEqual(hasRoom ? [] : ['NO_ROOM_TO_HOLD']);
  expect(memory.some(({ expendable }) => expendable > 0)).toBe(states.includes('restarted'));
  await site.terminate(site.processes[1]!);
  await site.settle();
  await site.commit(100);
  await site.settle();
  expect(site.retained.map((blocks) => blocks > RETAIN_BLOCKS)).toEqual(holds);
  expect(await notices(site)).toEqual(hasRoom ? [] : ['SINGLE_COPY_BY_LIMIT']);
  expect(memory.map(({ expendable }) => expendable)).toEqual([0, 0, 0]);
  if (!hasRoom) return;
  // A new leader must not trim the nodes that hold blocks to the floor of one that does not.
  site.processes[0]!.kill();
  site.processes[0]!.start();
  await site.settle();
  await site.commit(5);
  site.destroy(site.leader!);
  await site.start();
  expect([site.receipts.size, site.lostKeys()]).toEqual([105, []]);
});
