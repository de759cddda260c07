// @module-tag slow
// Snapshots on a real disk and in a backup's directory: every flipped bit and every cut is named, and nothing that a
// source says can lead out of the folder.
import { createHash, randomBytes } from 'node:crypto';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { folderTarget } from '../../../../src/adapters/backup/folder-target.js';
import { BackedSnapshots } from '../../../../src/core/backup/layout/snapshots.js';
import { snapshotFolder } from '../../../../src/adapters/snapshot/folder.js';
import type { SnapshotSource, SnapshotManifest } from '../../../../src/core/ports/snapshots.js';

const CHAIN = { cluster: 'c0ffee', lane: '' };
const ABOUT = { height: 7, hash: 'ab'.repeat(32), by: 'a' };
const newDir = (): string => mkdtempSync(join(tmpdir(), 'snapshot-'));
const filesBelow = (dir: string): string[] =>
  readdirSync(dir, { recursive: true, encoding: 'utf8' }).filter((name) => statSync(join(dir, name)).isFile());
const contentOf = (dir: string) => filesBelow(dir).map((name) => `${name} ${sha256(readFileSync(join(dir, name)))}`);
const sha256 = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex');

async function written(largeBytes = 1000) {
  const folder = snapshotFolder(newDir(), CHAIN);
  const draft = await folder.draft();
  for (const name of ['db', 'empty folder']) mkdirSync(join(draft.path, name));
  writeFileSync(join(draft.path, 'db', 'größe.bin'), randomBytes(largeBytes));
  writeFileSync(join(draft.path, 'empty'), '');
  writeFileSync(join(draft.path, 'state.json'), '{"n":1}');
  return { folder, ...(await draft.publish(ABOUT)) };
}

/** Calls `check` with each file flipped, cut and removed in turn. */
async function eachDamage(dir: string, check: (what: string) => Promise<void>): Promise<void> {
  for (const name of filesBelow(dir)) {
    const path = join(dir, name);
    const bytes = readFileSync(join(dir, name));
    const flipped = [0, bytes.length >> 1, bytes.length - 1].map((at) =>
      bytes.map((byte, i) => byte ^ Number(i === at)),
    );
    for (const damaged of bytes.length === 0 ? [Buffer.from('x')] : [...flipped, bytes.subarray(0, -1)]) {
      writeFileSync(path, damaged);
      await check(name);
    }
    rmSync(path);
    await check(name);
    writeFileSync(path, bytes);
  }
}

test('a snapshot goes through a backup into another store → the same files and folders', async () => {
  const { folder, id, files, bytes } = await written(9 * 1024 ** 2);
  expect({ files, bytes }).toEqual({ files: 3, bytes: 9 * 1024 ** 2 + 7 });
  const backup = new BackedSnapshots(folderTarget(newDir()), 'lane');
  await backup.save(folder, id, () => {});
  expect(await backup.list()).toEqual([id]);
  const other = snapshotFolder(newDir(), CHAIN);
  await other.install(backup, id);
  expect(await other.prove(id)).toMatchObject({ ...ABOUT, folders: ['db', 'empty folder'] });
  expect(contentOf(other.pathOf(id))).toEqual(contentOf(folder.pathOf(id)));
  expect(readdirSync(join(other.pathOf(id), 'empty folder'))).toEqual([]);
});

test('a flipped bit, a cut or a missing file in a store → named, and copied nowhere', async () => {
  const { folder, id } = await written();
  const other = snapshotFolder(newDir(), CHAIN);
  const backup = new BackedSnapshots(folderTarget(newDir()), 'lane');
  await eachDamage(join(folder.name, id), async (name) => {
    const damage = { code: 'SNAPSHOT_DAMAGED', why: expect.stringContaining(name.replace(/^files\/|\.json$/g, '')) };
    await expect(folder.prove(id)).rejects.toMatchObject(damage);
    await expect(other.install(folder, id)).rejects.toMatchObject(damage);
    await expect(backup.save(folder, id, () => {})).rejects.toMatchObject(damage);
  });
  expect([readdirSync(other.name), await backup.list()]).toEqual([[], []]);
  writeFileSync(join(folder.pathOf(id), 'state.json-wal'), '');
  await expect(folder.prove(id)).rejects.toMatchObject({ why: 'the file "state.json-wal" was added to the snapshot' });
});

test('a flipped bit, a cut or a missing file in a backup → named, and installed nowhere', async () => {
  const { folder, id } = await written();
  const dir = newDir();
  const other = snapshotFolder(newDir(), CHAIN);
  const backup = new BackedSnapshots(folderTarget(dir), 'lane');
  await backup.save(folder, id, () => {});
  await eachDamage(dir, async () => {
    await backup.list();
    await expect(other.install(backup, id)).rejects.toMatchObject({ code: 'SNAPSHOT_DAMAGED' });
  });
  expect(await other.held()).toEqual([]);
});

function sourceOf(fields: Partial<SnapshotManifest> & { format?: number }, content = 'x') {
  const files = [{ path: 'file', bytes: 1, sha256: sha256(Buffer.from('x')) }];
  const manifest = { format: 1, ...CHAIN, ...ABOUT, folders: [], files, ...fields };
  const bytes = Buffer.from(JSON.stringify(manifest));
  const id = `${String(manifest.height).padStart(16, '0')}-${sha256(bytes).slice(0, 32)}`;
  const source: SnapshotSource = {
    name: 'a source',
    list: async () => [id],
    manifest: async () => bytes,
    async *content() {
      yield Buffer.from(content);
    },
  };
  return [source, id] as const;
}

test.each([
  '../out',
  '../../../../out',
  '/out',
  'a/../../out',
  '.',
  '',
  'a//b',
  'a\\b',
  'a\0b',
  'a\nb',
  'x'.repeat(1025),
])('a source names the file or folder %j → refused before anything is written', async (path) => {
  const dir = newDir();
  const folder = snapshotFolder(join(dir, 'store'), CHAIN);
  for (const fields of [{ folders: [path] }, { files: [{ path, bytes: 1, sha256: sha256(Buffer.from('x')) }] }])
    await expect(folder.install(...sourceOf(fields))).rejects.toMatchObject({ code: 'SNAPSHOT_DAMAGED' });
  expect(readdirSync(dir)).toEqual([]);
});

test('a source gives another lane, a newer format, too many bytes or more than the disk holds → refused', async () => {
  const folder = snapshotFolder(newDir(), CHAIN);
  await expect(folder.install(...sourceOf({ lane: 'other' }))).rejects.toMatchObject({
    why: expect.stringContaining('to lane "other"'),
  });
  await expect(folder.install(...sourceOf({ format: 2 }))).rejects.toMatchObject({ code: 'FORMAT_NEWER' });
  await expect(folder.install(...sourceOf({}, 'xx'))).rejects.toMatchObject({
    why: 'the snapshot has extra bytes after its last file',
  });
  const huge = sourceOf({ files: [{ path: 'file', bytes: 2 ** 52, sha256: '' }] });
  await expect(folder.install(...huge)).rejects.toThrow(/the disk has room for/);
  expect(readdirSync(folder.name)).toEqual([]);
});

test('a child writes a link → no snapshot; the next draft removes what is left', async () => {
  const folder = snapshotFolder(newDir(), CHAIN);
  const draft = await folder.draft();
  symlinkSync('elsewhere', join(draft.path, 'link'));
  await expect(draft.publish(ABOUT)).rejects.toThrow('"link" is neither a file nor a folder');
  await (await folder.draft()).discard();
  expect(readdirSync(folder.name)).toEqual([]);
});

test('a state in doubt → only snapshots below the difference are given out, and none once it is outvoted', async () => {
  const { folder, id } = await written();
  const givenOut = async (height: number, standing: 'leading' | 'outvoted' | 'trusted') => {
    await folder.keepDispute({ height, standing, votes: [] });
    return folder.list();
  };
  expect(await givenOut(8, 'leading')).toEqual([id]);
  expect(await givenOut(7, 'leading')).toEqual([]);
  expect(await givenOut(7, 'trusted')).toEqual([id]);
  expect(await givenOut(8, 'outvoted')).toEqual([]);
  const path = join(folder.name, 'dispute.json');
  writeFileSync(path, readFileSync(path, 'utf8').replace('"height":8', '"height":9'));
  expect(() => folder.readDispute()).toThrow(/dispute.json does not match its checksum/);
});
