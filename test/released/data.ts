// Data that a release wrote: its whole home folder as an archive, and beside it what the release said of that data.
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { open } from 'lmdb';
import { replaced, type NodeDump } from './node-dump.js';
import { answerOf, ndjson, type Receipt } from './stage.js';

/** A block as `GET /v1/blocks` gives it. */
export interface Block {
  height: number;
  hash: string;
  parent: string;
  epoch: number;
  data: string;
}

/** One request, and the receipts that it got. The characters of `key` are the bytes of the header. */
export interface Submission {
  body: string;
  key?: string;
  /** The body has one item per line, and `key` stands for all of them. A body without a key is always a batch. */
  isBatch?: boolean;
  receipts: Receipt[];
}

export interface ClusterData {
  home: string;
  /** The flags that its sequencer was started with. */
  flags: string[];
  /** The directory of its store, within the home folder. */
  store: string;
  /** `route` is the name of the lane in its routes, null where the sequencer has one lane. */
  lanes: { name: string; route: string | null; submissions: Submission[]; blocks: Block[] }[];
  /** What `stream tail --from-bundle` printed of cluster.seqb. */
  bundle: Block[];
  nodes: NodeDump[];
}

export interface ApplicationData {
  home: string;
  flags: string[];
  lanes: (ClusterData['lanes'][number] & {
    /** The height of its snapshot. */
    snapshot: number;
    items: { key: string; cursor: string }[];
    /** What the child answered in the end. */
    state: unknown;
  })[];
  /** The last fence of the lock `job`. */
  fence: string;
  /** The identity of its store on the roster. */
  member: string;
  nodes: NodeDump[];
}

export interface RecoveredFleetData {
  home: string;
  flags: string[];
  /** Of the open lane, from both generations. */
  submissions: Submission[];
  blocks: Block[];
  /** The fields of its `/status` that say which generation it is in. */
  lineage: object;
  /** What `seq history --since` printed. */
  timeline: Record<string, unknown>[];
  nodes: NodeDump[];
}

export interface GroupedFleetData {
  home: string;
  /** By the id of the sequencer. */
  flags: Record<string, string[]>;
  lanes: { name: string; submissions: Submission[]; blocks: Block[] }[];
  /** By the name of the lane. */
  groups: Record<string, string>;
  /** What `seq status` printed of it. */
  freeze: { sinceMs: number; untilMs: number; by: string; reason: string };
  nodes: NodeDump[];
}

export interface BackfillingStoreData {
  home: string;
  /** The flags of both sequencers, without `--store`. */
  flags: string[];
  /** Those whose keys are in the de-duplication window. */
  submissions: Submission[];
  blocks: Block[];
  nodes: NodeDump[];
}

export interface BatchKeysData {
  home: string;
  flags: string[];
  lane: string;
  submissions: Submission[];
  blocks: Block[];
  nodes: NodeDump[];
}

export interface KitRun {
  replies: unknown[];
  /** The SHA-256 of each file of the snapshot at the end, by its name. */
  files: Record<string, string>;
}

export interface KitData {
  home: string;
  runs: { name: string; fromStart: KitRun; fromSnapshot: KitRun }[];
}

export interface LabData {
  home: string;
  ports: number[];
  blocks: Block[];
}

export interface ConfigData {
  home: string;
  contexts: unknown;
  settings: { name: string; origin: string }[];
}

export const CLUSTERS = ['default-lane', 'named-lane', 'fleet'] as const;

/** What makes a block this block. Heights are numbers over HTTP and strings in the answers of commands. */
export const chainOf = (blocks: Block[]) =>
  blocks.map(({ height, hash, data }) => ({ height: Number(height), hash, data }));
/** The epoch of a receipt is that of the leader who answers. */
export const placesOf = (receipts: Receipt[]) => receipts.map(({ height, index }) => ({ height, index }));

const fileOf = (commit: string, name: string): string => join(import.meta.dirname, commit, name);

export const hasData = (commit: string, name: string): boolean => existsSync(fileOf(commit, `${name}.json.gz`));

export const readData = <T>(commit: string, name: string): T =>
  JSON.parse(gunzipSync(readFileSync(fileOf(commit, `${name}.json.gz`))).toString()) as T;

/** To read such a file, run `gunzip -c FILE`. */
export function writeJson(commit: string, name: string, value: object): void {
  writeFileSync(fileOf(commit, `${name}.json.gz`), gzipSync(`${JSON.stringify(value, null, 1)}\n`));
}

export function writeData(
  commit: string,
  name: string,
  data:
    | ClusterData
    | ApplicationData
    | RecoveredFleetData
    | GroupedFleetData
    | BackfillingStoreData
    | BatchKeysData
    | KitData
    | LabData
    | ConfigData,
): void {
  execFileSync('tar', ['-czf', fileOf(commit, `${name}.tar.gz`), '--exclude=.cache', '-C', data.home, '.']);
  writeJson(commit, name, data);
}

/** Unpacks a home folder. Paths and ports differ from run to run, so `pairs` replaces them, except in stores, bundles, snapshots and backups. */
export async function unpack(commit: string, name: string, home: string, pairs: [string, string][]): Promise<void> {
  execFileSync('tar', ['-xzf', fileOf(commit, `${name}.tar.gz`), '--no-same-owner', '-C', home]);
  for (const file of readdirSync(home, { recursive: true, encoding: 'utf8' }).map((one) => join(home, one))) {
    const rewrite = file.endsWith('.aof') ? replacedInAof : replaced;
    if (file.endsWith('/lanes.mdb')) await standInForOriginal(file, pairs);
    if (/\.(json|yaml|conf|aof)$/.test(file) && !/\/(snapshots|seq-backup-\d+)\//.test(file) && statSync(file).isFile())
      writeFileSync(file, rewrite(readFileSync(file, 'latin1'), pairs), 'latin1');
  }
}

/** Each string of an append-only file has its length in front, and a new path may be longer than the recorded one. */
function replacedInAof(text: string, pairs: [string, string][]): string {
  const header = /\$(\d+)\r\n/g;
  let result = '';
  let end = 0;
  for (let match = header.exec(text); match; match = header.exec(text)) {
    result += text.slice(end, match.index);
    end = header.lastIndex + Number(match[1]);
    const value = replaced(text.slice(header.lastIndex, end), pairs);
    result += `$${value.length}\r\n${value}`;
    header.lastIndex = end;
  }
  return result + text.slice(end);
}

/** A store notes the inode and the birth of its file, and a copy would rightly count as a new store on the roster. */
async function standInForOriginal(path: string, pairs: [string, string][]): Promise<void> {
  const file = open({ path, noSubdir: true, maxDbs: 8 });
  const meta = file.openDB<Buffer, Buffer>('meta', { encoding: 'binary', keyEncoding: 'binary' });
  const identity = `${statSync(path).ino} 0`;
  const edit = async (name: string, change: (record: string) => string): Promise<void> => {
    const key = Buffer.from(`\0${name}`);
    const record = meta.get(key)?.toString('latin1');
    if (record !== undefined) await meta.put(key, Buffer.from(change(record).replace(/^\d+ \d+/, identity), 'latin1'));
  };
  await edit('roster', (record) => record);
  await edit('node list', (record) => replaced(record, pairs));
  await file.close();
}

export async function receiptsOf(
  routes: string,
  { body, key, isBatch }: Omit<Submission, 'receipts'>,
): Promise<Receipt[]> {
  const headers: Record<string, string> = key === undefined ? {} : { 'idempotency-key': key };
  if (key === undefined || isBatch) headers['content-type'] = 'application/x-ndjson';
  return ndjson(await answerOf(`${routes}/submit`, { method: 'POST', body, headers }));
}

export const blocksOf = async (routes: string, to: number): Promise<Block[]> =>
  ndjson(await answerOf(`${routes}/blocks?from=1&to=${to}`));
