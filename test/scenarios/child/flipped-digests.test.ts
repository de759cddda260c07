// A bit that flips between a node and a sequencer must not make a correct child look diverged.
import { expect, test } from 'vitest';
import type { NodeView } from '../../../src/core/protocol/types.js';
import { Deployment } from '../../support/stories/deployment.js';

const HISTORY_DIGEST = /(?<=\[\d+,"\w{12}",")[^"]/;
const STATE_PRINT = /(?<="prints":\[\[\d+,")[^"]/;

/** Flips the lowest bit of the matching character in every view that sequencer `id` reads. */
function flipInViews(lane: Deployment, id: string, character: RegExp) {
  const flips = { count: 0 };
  const flip = (text: string) =>
    text.replace(character, (found) => {
      flips.count++;
      return String.fromCharCode(found.charCodeAt(0) ^ 1);
    });
  for (const node of lane.running.get(id)!.nodes) {
    const call = node.call.bind(node);
    node.call = async (request, timeoutMs) => {
      const reply = await call(request, timeoutMs);
      if (request.script !== 'inspect' || reply.outcome !== 'accepted') return reply;
      const copy = structuredClone(reply);
      const view = copy.value as NodeView;
      if (view.history) view.history = flip(view.history);
      for (const { extra } of view.sequencers) if (extra['states']) extra['states'] = flip(extra['states']);
      return copy;
    };
  }
  return flips;
}

test.each([
  ["the last leader's history", 'a', HISTORY_DIGEST],
  ["the running leader's heartbeat", '', STATE_PRINT],
])('a replica catches up, and a bit flips in %s → no alarm, and the right result', async (_, stopped, character) => {
  const lane = await Deployment.of('a', { version: '1' });
  await lane.add(5);
  await lane.pass(3000);
  await lane.stop(stopped);
  lane.start('b', { version: '1' });
  const flips = flipInViews(lane, 'b', character);
  await lane.pass(10_000);
  expect(flips.count).toBeGreaterThan(0);
  expect([lane.alarms, await lane.results('b')]).toEqual([[], ['5']]);
});
