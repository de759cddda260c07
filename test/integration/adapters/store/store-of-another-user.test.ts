// @module-tag slow
// Root works on the store and the backup directory of a service's user.
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { folderTarget } from '../../../../src/adapters/backup/folder-target.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { openStoreFolder } from '../../../../src/adapters/store/lmdb-reader.js';
import { restoreStore } from '../../../../src/adapters/store/restore.js';
import { readFailed } from '../../../../src/adapters/store/store-errors.js';
import { stepTexts } from '../../../../src/core/errors/step-lines.js';

const USER = 4711;
let home: string;
/** The user's directory, a store in it, and a directory of root that nothing may read or change. */
let state: string, store: string, system: string;

const tree = (dir: string) => ['', ...fs.readdirSync(dir, { recursive: true, encoding: 'utf8' })];
const ofRoot = (dir: string) => tree(dir).filter((name) => fs.lstatSync(join(dir, name)).uid === 0);

function makeDirectory(path: string) {
  fs.mkdirSync(path);
  fs.chownSync(path, USER, USER);
}

function plant(path: string, target: string) {
  fs.rmSync(path, { recursive: true, force: true });
  fs.symlinkSync(target, path);
  fs.lchownSync(path, USER, USER);
}

const restore = (dir: string) =>
  restoreStore(dir, {
    key: '',
    chains: [{ cluster: 'c', lane: '', generation: 1, first: 1, height: 0, keysWholeAt: 0, revision: 0 }],
    registry: undefined,
    async *blocks() {},
    async *history() {},
    async snapshots(draft) {
      fs.mkdirSync(join(draft, 'snapshots/lane'), { recursive: true });
      fs.writeFileSync(join(draft, 'snapshots/lane/file'), 'state');
    },
  });
const COMMANDS = {
  restore,
  run: async (dir: string) => (await LaneStores.open(dir)).close(),
  read: async (dir: string) => openStoreFolder(dir).close(),
};

describe.skipIf(process.getuid?.() !== 0 || process.platform !== 'linux')('as root', () => {
  beforeEach(() => {
    home = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'seq-other-user-')));
    state = join(home, 'state');
    store = join(state, 'store');
    system = join(home, 'system');
    makeDirectory(state);
    fs.mkdirSync(system);
    fs.writeFileSync(join(system, 'file'), 'untouched');
  });
  afterEach(() => {
    vi.restoreAllMocks();
    const left = [ofRoot(system), fs.readFileSync(join(system, 'file'), 'utf8')];
    fs.rmSync(home, { recursive: true });
    expect(left).toEqual([['', 'file'], 'untouched']);
  });

  test.each([
    ['is new', () => {}],
    ['was made by root', () => fs.mkdirSync(store)],
    ["is the user's", () => makeDirectory(store)],
  ])("restore into a directory that %s → everything is the user's", async (_, prepare) => {
    prepare();
    await restore(store);
    expect(tree(store)).toContain('snapshots/lane/file');
    expect(ofRoot(store)).toEqual([]);
  });

  test('run → only files that are no part of a store stay with root', async () => {
    await restore(store);
    fs.rmSync(join(store, 'lanes.mdb-lock'), { force: true });
    fs.writeFileSync(join(store, 'notes'), '');
    fs.linkSync(join(system, 'file'), join(store, 'snapshots/second-name'));
    await COMMANDS.run(store);
    expect(ofRoot(store).sort()).toEqual(['notes', 'snapshots/second-name']);
  });

  test("root's own store in a user's directory → it stays with root", async () => {
    for (let start = 0; start < 2; start++) await COMMANDS.run(store);
    expect(ofRoot(store)).toEqual(tree(store));
  });

  describe.each(Object.entries(COMMANDS))('%s', (_, command) => {
    test.each([
      ['', ''],
      ['writer.lock', 'file'],
      ['writer.lock', 'new'],
      ['lanes.mdb-lock', 'file'],
      ['recent-history', 'file'],
      ['restore.draft', ''],
      ['snapshots', ''],
      ['snapshots/lane/file', 'file'],
    ])("a link from the store's '%s' to the system's '%s' → refused", async (name, target) => {
      await restore(store);
      plant(join(store, name), join(system, target));
      // As /var/lib/NAME leads to /var/lib/private/NAME.
      fs.symlinkSync('state', join(home, 'public'));
      await expect(command(join(home, 'public/store'))).rejects.toMatchObject(
        name === '' && command !== restore && command !== COMMANDS.run
          ? { code: expect.stringMatching(/^STORE_(NOT_FOUND|UNREADABLE)$/) }
          : { code: 'STORE_UNREADABLE', why: expect.stringContaining(join(store, name)) },
      );
    });
  });

  test("a link to the user's own directory → it is followed", async () => {
    makeDirectory(join(home, 'disk'));
    plant(store, '../disk');
    await restore(store);
    expect([fs.existsSync(join(home, 'disk/lanes.mdb')), ofRoot(join(home, 'disk'))]).toEqual([true, []]);
  });

  test.each([
    [USER, true],
    [USER + 1, false],
  ])("user %i is denied root's store → a chown is printed: %s", (uid, isPrinted) => {
    fs.mkdirSync(store);
    vi.spyOn(process as Required<typeof process>, 'geteuid').mockReturnValue(uid);
    const [first] = stepTexts(readFailed(store, new Error('Permission denied')).steps);
    expect(first!.endsWith(`: chown -R --reference=${state}/ ${store}`)).toBe(isPrinted);
  });

  test("a backup in the user's empty directory → it is the user's, and can be read and pruned", async () => {
    const target = folderTarget(state);
    for (const name of ['a/1', 'a/2', 'b/c/1']) await target.write(`seq-backup-1/${name}`, Buffer.from(name));
    expect(ofRoot(state)).toEqual([]);
    plant(join(state, 'seq-backup-1/b/c/link'), system);
    await target.remove('seq-backup-1/a/1');
    for (const folder of ['b/', 'missing/too/']) await target.removeFolder!(`seq-backup-1/${folder}`);
    expect(tree(join(state, 'seq-backup-1'))).toEqual(['', 'a', 'a/2']);
    expect(await target.read('seq-backup-1/a/1')).toBeUndefined();
    expect(String(await target.read('seq-backup-1/a/2'))).toBe('a/2');
  });

  test.each(['backup', 'backup/seq-backup-1', 'backup/seq-backup-1/lane'])(
    'a link replaces %s while root works → every operation is refused',
    async (name) => {
      const target = folderTarget(join(state, 'backup'));
      await target.write('seq-backup-1/lane/first', Buffer.of(1));
      plant(join(state, name), system);
      const file = 'seq-backup-1/lane/file';
      const refusal = {
        code: 'BACKUP_UNREACHABLE',
        why: expect.stringContaining(`${join(state, name)} is a symbolic`),
      };
      await expect(target.write(file, Buffer.of(1))).rejects.toMatchObject({ code: refusal.code });
      for (const operation of [target.read, target.remove, target.removeFolder])
        await expect(operation!(file)).rejects.toMatchObject(refusal);
    },
  );
});
