// Snapshots and digests of an application's state. A snapshot is written only if it would load as the same state: JSON
// turns a Map into {} and NaN into null without a word.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashCanonical } from './canonical.js';
import { fillJsonGaps, surveyJson, visitObjects, type JsonGaps, type JsonSurvey } from './json-gaps.js';
import { type Order, restoreOrder } from './round-trip.js';
import { tell } from './stderr.js';
import type { CommonOptions } from './types.js';

type App = CommonOptions<object, unknown>;

/** The state itself. What `save` returns has another name, so that a build without `load` declines it. */
const STATE_FILE = 'state.json';
/** Which of the saved objects have no prototype, by their places in `visitObjects`. */
const TABLES_FILE = 'tables.json';
/** The order of keys that `save` and `load` lose, and the gaps of the JSON text. Absent if there are none. */
const ORDER_FILE = 'order.json';
/** On average, a block pays for hashing at most this much of the state. */
export const HASHED_PER_BLOCK = 32 * 1024;
/** The next block waits for a digest, so a block pays for only this much, while that leaves few blocks without one. */
const CHEAP_DIGESTS = { bytesPerBlock: 4 * 1024, maxBlocks: 8 };

/** The content of `ORDER_FILE`. The gaps have no file of their own, because release 0.9.0 declines an unknown file. */
type Notes = Order & { gaps?: JsonGaps | undefined };

/** Awaited between two steps of a snapshot. Other lanes may be served meanwhile. */
export type Pause = () => Promise<void>;

/** Returns undefined for a snapshot of bytes. */
export async function writeSnapshot(
  app: App,
  state: object,
  folder: string,
  pause: Pause,
): Promise<JsonSurvey | undefined> {
  const saved = app.save ? await app.save(state) : state;
  if (app.save && saved instanceof Uint8Array) return void writeFileSync(join(folder, 'saved.bin'), saved);
  await pause();
  const survey = surveyJson(saved, app.save ? 'save(state)' : 'state');
  await pause();
  const { gaps, tables } = survey;
  writeFileSync(join(folder, app.save ? 'saved.json' : STATE_FILE), JSON.stringify(saved));
  if (tables.length > 0 || !app.save) writeFileSync(join(folder, TABLES_FILE), JSON.stringify(tables));
  if (gaps) writeNotes({ parts: [], gaps }, folder);
  return survey;
}

export function writeNotes(notes: Notes, folder: string): void {
  writeFileSync(join(folder, ORDER_FILE), JSON.stringify(notes));
}

/** Undefined: the snapshot is declined, and stderr says why. */
export async function readSnapshot(
  app: App,
  lane: string,
  { height, path, version }: { height: number; path: string; version?: string | undefined },
  pause?: Pause,
): Promise<object | undefined> {
  try {
    const files = readdirSync(path);
    const [file, ...others] = files.filter((name) => name !== TABLES_FILE && name !== ORDER_FILE);
    if (file === undefined || others.length > 0) throw new Error('the snapshot does not consist of a single file');
    if (file !== STATE_FILE && !app.load)
      throw new Error(`the snapshot file ${file} can only be read with a "load" function`);
    const bytes = readFileSync(join(path, file));
    const parsed: unknown = file.endsWith('.json') ? JSON.parse(bytes.toString()) : bytes;
    await pause?.();
    if (files.includes(TABLES_FILE)) restoreTables(parsed, join(path, TABLES_FILE));
    else if (!app.load) copyPrototypes(app.initial(lane), parsed);
    const notes: Notes = files.includes(ORDER_FILE)
      ? (JSON.parse(readFileSync(join(path, ORDER_FILE), 'utf8')) as Notes)
      : { parts: [] };
    const saved = fillJsonGaps(parsed, notes.gaps ?? {});
    const state = app.load ? await app.load(saved, version) : saved;
    if (!isObject(state)) throw new Error('loading the snapshot returned no state');
    restoreOrder(state, notes);
    return state;
  } catch (error) {
    tell(`the snapshot at block ${height} was not loaded: ${String(error)}`);
    return undefined;
  }
}

/** A table that began as `Object.create(null)` must not gain the key "constructor" by a snapshot. */
function restoreTables(saved: unknown, file: string): void {
  const tables = new Set(JSON.parse(readFileSync(file, 'utf8')) as number[]);
  visitObjects(saved, (object, place) => {
    if (tables.delete(place)) Object.setPrototypeOf(object, null);
    return tables.size > 0;
  });
}

/** For a snapshot that does not list its tables, such as one of the Python kit. */
function copyPrototypes(initial: unknown, loaded: unknown): void {
  if (!isObject(initial) || !isObject(loaded)) return;
  if (Object.getPrototypeOf(initial) === null && !Array.isArray(loaded)) Object.setPrototypeOf(loaded, null);
  for (const key of Object.keys(initial)) if (Object.hasOwn(loaded, key)) copyPrototypes(initial[key], loaded[key]);
}

/**
 * The digests of one lane, for an application without `digest`. Unless `seq` asks, a large state is hashed only at
 * heights that are a multiple of a power of two. So replicas meet at the same heights, wherever each of them began.
 */
export class Digests {
  private everyBlocks = 1;

  isDue(height: number): boolean {
    return height % this.everyBlocks === 0;
  }

  now(state: object): string | undefined {
    if (this.everyBlocks === Infinity) return undefined;
    try {
      const hashed = hashCanonical(state);
      const cheap = Math.min(CHEAP_DIGESTS.maxBlocks, hashed.length / CHEAP_DIGESTS.bytesPerBlock);
      this.everyBlocks = 2 ** Math.ceil(Math.log2(Math.max(1, cheap, hashed.length / HASHED_PER_BLOCK)));
      return hashed.digest;
    } catch (error) {
      tell(`warning: state digests are disabled, because this state needs a "digest" function: ${String(error)}`);
      this.everyBlocks = Infinity;
      return undefined;
    }
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}
