// Other local users cannot read the items in a store that seq creates.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { restoreStore } from '../../../../src/adapters/store/restore.js';

const CREATE = {
  async run(dir: string): Promise<void> {
    const stores = await LaneStores.open(dir);
    onTestFinished(() => stores.close());
    await stores.lane({ cluster: 'c', lane: '' });
  },
  restore: (dir: string): Promise<void> =>
    restoreStore(dir, {
      key: '',
      chains: [],
      registry: undefined,
      async *blocks() {},
      async *history() {},
      async snapshots() {},
    }),
};

test.each([
  ['run', false, 0o700],
  ['run', true, 0o755],
  ['restore', false, 0o700],
  ['restore', true, 0o755],
] as const)('%s, the directory exists: %s → the data files are closed to others', async (command, exists, mode) => {
  const umask = process.umask(0o022);
  const home = mkdtempSync(join(tmpdir(), 'seq-permissions-'));
  onTestFinished(() => {
    process.umask(umask);
    rmSync(home, { recursive: true });
  });
  const dir = join(home, 'parent', 'store');
  const modeOf = (name: string): number => statSync(join(dir, name)).mode & 0o777;
  if (exists) mkdirSync(dir, { recursive: true });
  await CREATE[command](dir);
  expect(['..', '.', 'lanes.mdb'].map(modeOf)).toEqual([0o755, mode, 0o640]);
  expect(readdirSync(dir).filter((name) => !name.includes('lock') && modeOf(name) !== 0o640)).toEqual([]);
});
