// Which server that is not empty may `cluster resize --add` and `node replace` take for one that they began to fill?
import { expect, test } from 'vitest';
import type { NodePort } from '../../../../../src/core/ports/ports.js';
import { isLeftOver } from '../../../../../src/core/change/membership/new-server.js';
import type { Configuration } from '../../../../../src/core/protocol/configuration.js';
import type { NodeView } from '../../../../../src/core/protocol/types.js';

test.each([
  ['before a lossless recovery', { cluster: 'x.3' }, '2-5', true],
  ['before a recovery by an operator, as the original of a restored copy is', { cluster: 'x.3' }, undefined, false],
  ['before such a recovery and later lossless ones', { cluster: 'x.1' }, '2-5', false],
  ['of a later generation', { cluster: 'x.6' }, '2-5', false],
  ['of another cluster', { cluster: 'y.3' }, '2-5', false],
  ['of another node', { cluster: 'x.3', node: 'r1' }, '2-5', false],
  ['that was retired', { cluster: 'retired:x.3' }, '2-5', false],
  ['of a later release', { cluster: 'x.3', newer: true }, '2-5', false],
])('a record %s', (_, record, lossless, expected) => {
  const server = { id: 'r4' } as NodePort;
  const view = { node: 'r4', ...record } as NodeView;
  expect(isLeftOver(server, view, 'x.5', { settings: { lossless } } as Configuration)).toBe(expected);
});
