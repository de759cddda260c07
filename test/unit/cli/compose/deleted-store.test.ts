// When the store of a start report counts as deleted. Real directories and processes.
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { isStoreDeleted, readStoreOrigin } from '../../../../src/cli/compose/deleted-store.js';
import { reportsIn, type StoreOrigin } from '../../../../src/core/format/node-records/start-report.js';
import type { NodeView } from '../../../../src/core/protocol/types.js';
import { reportCall } from '../../../support/states/start-reports.js';

const onLinux = test.runIf(process.platform === 'linux');
const remove = (path: string): void => rmSync(path, { recursive: true });
/** Another start time under this pid stands for a process that has ended. */
const ENDED = { startedAt: '1' };

function makeStore(name = 'store'): { root: string; parent: string; store: string } {
  const root = mkdtempSync(join(tmpdir(), 'seq-origin-'));
  onTestFinished(() => remove(root));
  const parent = join(root, 'disk');
  const store = join(parent, name);
  mkdirSync(store, { recursive: true });
  return { root, parent, store };
}

type Change = (paths: ReturnType<typeof makeStore>) => unknown;
const deleteStore: Change = ({ store }) => remove(store);

onLinux.each<[string, Change, Partial<StoreOrigin>, boolean]>([
  ['the store is deleted, and the pid was reused', deleteStore, ENDED, true],
  ['the store is deleted, and the pid is free', deleteStore, { pid: 2 ** 22 + 1 }, true],
  ['the process still runs', deleteStore, {}, false],
  ['another boot or namespace', deleteStore, { ...ENDED, scope: 'other' }, false],
  ['the store exists', () => undefined, ENDED, false],
  ['the store was renamed', ({ store }) => renameSync(store, `${store}.old`), ENDED, false],
  ['a dangling link is in its place', ({ store }) => [remove(store), symlinkSync('/nowhere', store)], ENDED, false],
  ['the parent is gone', ({ parent }) => remove(parent), ENDED, false],
  [
    'the parent is another directory, as after an unmount',
    ({ parent }) => [renameSync(parent, `${parent}.away`), mkdirSync(parent)],
    ENDED,
    false,
  ],
])('%s', (_name, change, differences, isDeleted) => {
  const paths = makeStore();
  const origin = { ...readStoreOrigin(paths.store)!, ...differences };
  change(paths);
  expect(isStoreDeleted(origin)).toBe(isDeleted);
});

onLinux('only a link to the store is deleted → not deleted', () => {
  const { root, store } = makeStore();
  const link = join(root, 'link');
  symlinkSync(store, link);
  const origin = { ...readStoreOrigin(link)!, ...ENDED };
  rmSync(link);
  expect(isStoreDeleted(origin)).toBe(false);
});

onLinux('a mount point, or a path that a report would alter → no origin', () => {
  expect([readStoreOrigin('/proc'), readStoreOrigin(makeStore('a\u001bb').store)]).toEqual([undefined, undefined]);
});

onLinux.each([
  [{}, true],
  [{ pid: 0 }, false],
  [{ pid: '7' }, false],
  [{ parentId: '' }, false],
])('an origin with %j in a report → it is read: %s', (changes, isRead) => {
  const origin = { ...readStoreOrigin(makeStore().store)!, ...changes } as StoreOrigin;
  const startReports = [{ ageMs: 0, text: reportCall({ origin }).text }];
  expect(reportsIn([{ startReports } as Partial<NodeView> as NodeView])[0]!.origin).toEqual(
    isRead ? origin : undefined,
  );
});
