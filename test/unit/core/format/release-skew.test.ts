// How the format level and the releases of the sequencers are described.
import { expect, test } from 'vitest';
import { formatText, releasesOf } from '../../../../src/core/format/versions/skew.js';
import type { NodeView, Presence } from '../../../../src/core/protocol/types.js';

const follower = (id: string, version: string, extra: Record<string, string> = {}): Presence => ({
  id,
  version,
  role: 'follower',
  height: 1,
  url: '',
  pid: 1,
  configDigest: '',
  pttlMs: 3000,
  extra: {
    ready: 'yes',
    ...(version === '0.2.0' && { format: '2' }),
    ...(version === '0.6.0' && { format: '5' }),
    ...extra,
  },
});
const nodeWith = (level: number, ...sequencers: Presence[]) =>
  ({ level, sequencers, config: '', timeMs: 0 }) as NodeView;

test.each([
  [5, ['0.6.0', '0.6.0'], 'level 5 (the data on the nodes requires seq 0.6.0 or later)'],
  [
    2,
    ['0.6.0', '0.6.0'],
    'level 2 (the data on the nodes requires seq 0.2.0 or later); this release needs level 5, so run seq cluster upgrade',
  ],
  [
    1,
    ['0.6.0', '0.6.0'],
    'level 1 (the data on the nodes requires seq 0.1.0 or later); this release needs level 5, so run seq cluster upgrade',
  ],
  [
    1,
    ['0.2.0', '0.1.0'],
    'level 1 (the data on the nodes requires seq 0.1.0 or later); the sequencers run 0.1.0 (s1) and 0.2.0 (s0); this release needs level 5, so run seq cluster upgrade',
  ],
])('skew: level %i and the releases %j → %s', (level, versions, text) => {
  const node = nodeWith(level, ...versions.map((version, at) => follower(`s${at}`, version)));
  expect(formatText(level, releasesOf([node]))).toBe(text);
});
