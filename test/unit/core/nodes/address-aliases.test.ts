// Two spellings of a node list may name the same servers.
import { expect, test } from 'vitest';
import { mayBeSameServers, type HostNames } from '../../../../src/core/nodes/discovery/address-aliases.js';

const DNS: Record<string, string[]> = {
  localhost: ['::1'],
  own: ['127.0.1.1'],
  prod: ['192.0.2.1'],
  staging: ['192.0.2.2'],
};
const NAMES: HostNames = { resolve: (host) => Promise.resolve(DNS[host]), ownAddresses: () => ['192.0.2.9'] };

test.each([
  ['127.0.0.1:7001', 'localhost:7001', true],
  ['127.0.0.1:7001', '[::1]:7001', true],
  ['127.0.0.1:7001', 'own:7001', true],
  ['localhost:7001', '192.0.2.9:7001', true],
  ['prod:6379', '192.0.2.1:6379', true],
  ['prod:6379', 'rediss://prod:6379', true],
  ['unresolved:6379', '192.0.2.1:6379', true],
  ['unresolved:6379', '192.0.2.1:6380', false],
  ['prod:6379', 'staging:6379', false],
  ['prod:6379', 'localhost:6379', false],
  ['127.0.0.1:7001', 'localhost:7002', false],
  ['127.0.0.1:7001', 'localhost:7001/1', false],
  ['127.0.0.1:7001', '127.0.0.2:7001', false],
  ['own:1 own:2 own:3', 'localhost:3 localhost:4 localhost:5', false],
])('%s and %s → may be the same: %s', async (one, other, expected) => {
  const urls = (list: string): string[] => list.split(' ').map((url) => (url.includes('://') ? url : `redis://${url}`));
  expect(await mayBeSameServers(urls(one), urls(other), NAMES)).toBe(expected);
});
