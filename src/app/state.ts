// Snapshots and digests of an application's state. A snapshot is written only if it would load as the same state: JSON
// turns a Map into {} and NaN into null without a word.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashCanonical, type CanonicalHash } from './canonical.js';
import { type Order, restoreOrder } from './round-trip.js';
import { tell } from './stderr.js';
import type { Application } from './types.js';

type App = Application<object, unknown>;

/** The state itself. What `save` returns has another name, so that a build without `load` declines it. */
const STATE_FILE = 'state.json';
/** Which of the saved objects have no prototype, by their places in `visitObjects`. Absent if all have one. */
const TABLES_FILE = 'tables.json';
/** The order of keys that `save` and `load` lose. Absent if they lose none. */
const ORDER_FILE = 'order.json';
/** On average, a block pays for hashing at most this much of the state. */
const HASHED_PER_BLOCK = 32 * 1024;

/** `hashed`: what the digest of this state has found out, which saves two passes over a large one. */
export async function writeSnapshot(app: App, state: object, folder: string, hashed?: CanonicalHash): Promise<void> {
  const saved = app.save ? await app.save(state) : state;
  if (app.save && saved instanceof Uint8Array) return writeFileSync(join(folder, 'saved.bin'), saved);
  const known = !app.save && hashed?.isPlainJson === true ? hashed : undefined;
  if (known === undefined) requireJson(saved, app.save ? 'save(state)' : 'state');
  writeFileSync(join(folder, app.save ? 'saved.json' : STATE_FILE), JSON.stringify(saved));
  const tables: number[] = [];
  visitObjects(saved, (object, place) => {
    if (Object.getPrototypeOf(object) === null) tables.push(place);
    return tables.length !== known?.tables;
  });
  if (tables.length > 0) writeFileSync(join(folder, TABLES_FILE), JSON.stringify(tables));
}

export function writeOrder(order: Order, folder: string): void {
  writeFileSync(join(folder, ORDER_FILE), JSON.stringify(order));
}

/** Undefined: the snapshot is declined, and stderr says why. */
export async function readSnapshot(
  app: App,
  lane: string,
  { height, path, version }: { height: number; path: string; version?: string | undefined },
): Promise<object | undefined> {
  try {
    const files = readdirSync(path);
    const [file, ...others] = files.filter((name) => name !== TABLES_FILE && name !== ORDER_FILE);
    if (file === undefined || others.length > 0) throw new Error('the snapshot does not consist of a single file');
    if (file !== STATE_FILE && !app.load)
      throw new Error(`the snapshot file ${file} can only be read with a "load" function`);
    const bytes = readFileSync(join(path, file));
    const saved: unknown = file.endsWith('.json') ? JSON.parse(bytes.toString()) : bytes;
    if (files.includes(TABLES_FILE)) restoreTables(saved, join(path, TABLES_FILE));
    const state = app.load ? await app.load(saved, version) : withPrototypesOf(app.initial(lane), saved);
    if (!isObject(state)) throw new Error('loading the snapshot returned no state');
    if (files.includes(ORDER_FILE))
      restoreOrder(state, JSON.parse(readFileSync(join(path, ORDER_FILE), 'utf8')) as Order);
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

/** Numbers objects and lists in the order of their JSON text, until `visit` returns false. */
function visitObjects(root: unknown, visit: (object: object, place: number) => boolean): void {
  let place = 0;
  const walk = (value: unknown): boolean => {
    if (!isObject(value)) return true;
    if (!visit(value, place++)) return false;
    return Array.isArray(value) ? value.every(walk) : Object.keys(value).every((key) => walk(value[key]));
  };
  walk(root);
}

/** For a snapshot that does not list its tables, such as one of the Python kit. */
function withPrototypesOf(initial: unknown, loaded: unknown): unknown {
  if (!isObject(initial) || !isObject(loaded)) return loaded;
  if (Object.getPrototypeOf(initial) === null) Object.setPrototypeOf(loaded, null);
  for (const key of Object.keys(initial)) withPrototypesOf(initial[key], loaded[key]);
  return loaded;
}

/** Throws a TypeError that names the first part that JSON would change. */
export function requireJson(value: unknown, name: string): void {
  const fault = faultIn(value);
  if (fault !== undefined)
    throw new TypeError(
      `${name}${fault}, which JSON cannot represent; convert the value in the functions "save" and "load"`,
    );
}

function faultIn(value: unknown): string | undefined {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return undefined;
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : ` is ${value}`;
  if (!isObject(value)) return ` is of type ${typeof value}`;
  if (!Array.isArray(value) && !isPlain(value)) return ` is of class ${value.constructor?.name}`;
  const isList = Array.isArray(value);
  for (const key of isList ? value.keys() : Object.keys(value)) {
    const part: unknown = value[key];
    const fault = part === undefined && !isList ? undefined : faultIn(part);
    if (fault !== undefined) return `[${JSON.stringify(key)}]${fault}`;
  }
  return undefined;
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
    return this.hash(state)?.digest;
  }

  hash(state: object): CanonicalHash | undefined {
    if (this.everyBlocks === Infinity) return undefined;
    try {
      const hashed = hashCanonical(state);
      this.everyBlocks = 2 ** Math.max(0, Math.ceil(Math.log2(hashed.length / HASHED_PER_BLOCK)));
      return hashed;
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

function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || prototype === Object.prototype;
}
