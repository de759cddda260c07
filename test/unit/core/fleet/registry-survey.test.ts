// A lane's list of nodes grows when a member joins, which can happen while the registry is being read from that list.
import { expect, test } from 'vitest';
import type { NodePort } from '../../../../src/core/ports/ports.js';
import { surveyRegistry } from '../../../../src/core/fleet/registry.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import { noAnswer } from '../../../../src/core/protocol/no-answer.js';

const silentNode = (id: string) => ({ id, url: id, call: async () => noAnswer('call', 100) }) as unknown as NodePort;

test('registry: a node joins during a survey → the survey ends, and has no answer from that node', async () => {
  const nodes = [silentNode('r1')];
  const survey = surveyRegistry({ nodes, limitMs: 100, clock: systemClock });
  nodes.push(silentNode('r2'));
  expect((await survey).silent.map(({ node }) => node)).toEqual(['r1', 'r2']);
});
