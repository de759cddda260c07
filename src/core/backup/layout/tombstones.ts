// The tombstones of removed lanes in a backup (docs/FORMATS.md). They are in files of their own, because every round
// repeats its record. Every reader and writer ignores a chain that has a purge mark, and a prune deletes its files. So
// the chain does not come back when a writer that has not seen the mark adds it again.
import { parseObject } from '../../net/http-answer.js';
import type { RegistryCopy } from '../../ports/ports.js';
import type { Tombstone } from '../../ports/tombstones.js';
import { parseEntry } from '../../fleet/entries.js';
import { LIST_WAS_LOST } from '../../format/heartbeat/process-lane.js';
import { readAhead } from '../ahead.js';
import { REGISTRY_FOLDER, chainFolder, digestOf, digits, laneOfFolder, pack, unpack, type NewFile } from './files.js';
import { mergeRegistries } from './notes.js';
import type { Pruning } from '../prune/pruning.js';
import type { RoundRecord } from './rounds.js';
import type { BackupTarget, ListedFile } from '../target.js';

/** A full file is never rewritten. */
const MAX_PER_FILE = 10_000;
const PREFIX = `${REGISTRY_FOLDER}/removed-`;
const NAME = new RegExp(`^${PREFIX}(\\d{10})-[0-9a-f]{32}\\.gz$`);

interface TombstoneFile extends ListedFile {
  tombstones: readonly Tombstone[];
}

export const isTombstoneFile = (name: string): boolean => NAME.test(name);

export class BackedTombstones {
  /** Removed names plus purge marks. It never falls, so the record of a round shows when a file is missing. */
  count = 0;
  /** Rises when a tombstone that was known has disappeared from the target. */
  losses = 0;
  private byName = new Map<string, Tombstone>();
  private readonly files = new Map<string, TombstoneFile>();

  get(name: string): Tombstone | undefined {
    return this.byName.get(name);
  }

  all(): Tombstone[] {
    return [...this.byName.values()];
  }

  isPurged(folder: string): boolean {
    const lane = laneOfFolder(folder);
    const cluster = this.get(lane)?.purge;
    return cluster !== undefined && chainFolder({ lane, cluster }) === folder;
  }

  lacks(tombstone: Tombstone): boolean {
    return supersedes(tombstone, this.get(tombstone.name));
  }

  /** Reads the files of a listing that it has not read yet. Resolves with those that are damaged. */
  async load(target: BackupTarget, listed: readonly ListedFile[]): Promise<{ file: string; why: string }[]> {
    const damaged: { file: string; why: string }[] = [];
    const unread = listed.filter(({ name }) => !this.files.has(name));
    for await (const { file, bytes } of readAhead(target, unread)) {
      const tombstones = bytes && (await decodeFile(file.name, bytes));
      if (typeof tombstones === 'string') damaged.push({ file: file.name, why: tombstones });
      else if (tombstones) this.index({ ...file, tombstones });
    }
    this.retainFiles(new Set(listed.map(({ name }) => name)));
    return damaged;
  }

  async add(tombstones: readonly Tombstone[], write: (file: NewFile) => Promise<void>, level = 0): Promise<void> {
    for (let from = 0; from < tombstones.length; from += MAX_PER_FILE) {
      const chunk = tombstones.slice(from, from + MAX_PER_FILE);
      const bytes = await pack(Buffer.from(JSON.stringify({ tombstones: chunk })));
      const name = `${PREFIX}${digits(level, 10)}-${await digestOf(bytes)}.gz`;
      await write({ name, bytes });
      this.index({ name, bytes: bytes.length, tombstones: chunk });
    }
  }

  /** A replacement has a higher level than the files that it replaces, so two prunes cannot delete each other's. */
  async compact(pruning: Pruning): Promise<void> {
    const small = [...this.files.values()].filter(({ tombstones }) => tombstones.length < MAX_PER_FILE);
    if (small.length < 2) return;
    const level = small.reduce((max, { name }) => Math.max(max, Number(NAME.exec(name)![1])), 0) + 1;
    const current = new Set(small.flatMap(({ tombstones }) => tombstones.map(({ name }) => this.get(name)!)));
    await this.add([...current], pruning.write, level);
    await pruning.remove(small);
  }

  /** Applies the tombstones to a registry. A removed lane keeps an entry only if it has a chain among `folders`. */
  trimRegistry(registry: RegistryCopy | undefined, folders: Iterable<string>): RegistryCopy | undefined {
    if (registry === undefined || this.count === 0) return registry;
    const kept = new Set([LIST_WAS_LOST, ...Array.from(folders, laneOfFolder)]);
    const names = new Set([...kept, ...registry.entries.map(({ name }) => name)]);
    const removed = [...names].flatMap((name) => this.get(name) ?? []).map(({ name, text }) => ({ name, text }));
    const { cluster, entries } = mergeRegistries({ cluster: registry.cluster, entries: removed }, registry)!;
    return { cluster, entries: entries.filter(({ name, text }) => kept.has(name) || this.get(name)?.text !== text) };
  }

  /** The record without what the tombstones replace. */
  trimRecord(record: RoundRecord): RoundRecord {
    if (this.count === 0) return record;
    const chains = new Map([...record.chains].filter(([folder]) => !this.isPurged(folder)));
    const tombstones = Math.max(this.count, record.tombstones ?? 0);
    return { ...record, chains, tombstones, registry: this.trimRegistry(record.registry, chains.keys()) };
  }

  private index(file: TombstoneFile): void {
    this.files.set(file.name, file);
    for (const tombstone of file.tombstones) {
      if (!this.lacks(tombstone)) continue;
      this.count += rankOf(tombstone) - rankOf(this.get(tombstone.name));
      this.byName.set(tombstone.name, tombstone);
    }
  }

  private retainFiles(names: ReadonlySet<string>): void {
    const remaining = [...this.files.values()].filter(({ name }) => names.has(name));
    if (remaining.length === this.files.size) return;
    const countBefore = this.count;
    this.files.clear();
    this.byName = new Map();
    this.count = 0;
    for (const file of remaining) this.index(file);
    if (this.count < countBefore) this.losses++;
  }
}

function rankOf(tombstone: Tombstone | undefined): number {
  if (tombstone === undefined) return 0;
  return tombstone.purge === undefined ? 1 : 2;
}

/** A purge mark is never withdrawn. Otherwise the later removal counts, because a restore may have undone the first. */
function supersedes(tombstone: Tombstone, known: Tombstone | undefined): boolean {
  if (known === undefined || rankOf(tombstone) !== rankOf(known)) return rankOf(tombstone) > rankOf(known);
  return tombstone.text !== known.text && (parseEntry(tombstone)?.atMs ?? 0) > (parseEntry(known)?.atMs ?? 0);
}

/** The tombstones, or what is wrong with the file. */
async function decodeFile(name: string, bytes: Buffer): Promise<Tombstone[] | string> {
  const plain = await unpack(name, bytes);
  if (typeof plain === 'string') return plain;
  const { tombstones } = parseObject(plain) ?? {};
  return Array.isArray(tombstones) && tombstones.every(isTombstone)
    ? tombstones
    : 'the file is not a valid list of removed lanes';
}

function isTombstone(value: Partial<Tombstone> | null): value is Tombstone {
  const { name, text, purge = '' } = value ?? {};
  return typeof name === 'string' && name !== '' && typeof text === 'string' && typeof purge === 'string';
}
