// What JSON text leaves out of a value although a program can observe it: that two places hold one object, -0, keys
// whose value is undefined, and frozen objects. A snapshot notes these gaps, and they are filled after parsing.
// Anything else that JSON would change is an error that names its place.

type Key = string | number;
type Path = Key[];
type Container = Record<Key, unknown>;
type Lock = 'freeze' | 'seal' | 'preventExtensions';

const LOCKS: Record<Lock, (object: object) => unknown> = {
  freeze: Object.freeze,
  seal: Object.seal,
  preventExtensions: Object.preventExtensions,
};

/** Stored in snapshots. The Python kit reads and writes `shared`. */
export interface JsonGaps {
  /** The object at `path` is the one at `first`. */
  shared?: [path: Path, first: Path][];
  negativeZeros?: Path[];
  /** All keys, in their order, of each object that has an undefined value. */
  undefinedKeys?: [path: Path, keys: string[]][];
  locked?: [path: Path, lock: Lock][];
}

/** A linked path, so that each object of a large state costs one small record. */
interface Place {
  parent: Place | undefined;
  key: Key;
}

export function describePath(name: string, path: readonly Key[]): string {
  return `${name}${path.map((key) => `[${JSON.stringify(key)}]`).join('')}`;
}

/** Undefined if there are no gaps. Throws a TypeError that names the first part that a snapshot cannot keep. */
export function findJsonGaps(value: unknown, name: string): JsonGaps | undefined {
  const finder = new GapFinder(name);
  finder.visit(value, undefined, '');
  return Object.keys(finder.gaps).length > 0 ? finder.gaps : undefined;
}

/** `parsed` is the JSON of the value in which the gaps were found. Returns that value. */
export function fillJsonGaps(parsed: unknown, gaps: JsonGaps): unknown {
  const holder: Container = { root: parsed };
  const get = (path: Path): Container =>
    path.reduce((part, key) => part[key] as Container, holder['root'] as Container);
  const set = (path: Path, value: unknown): void =>
    defineValue(path.length === 0 ? holder : get(path.slice(0, -1)), path.at(-1) ?? 'root', value);
  for (const path of gaps.negativeZeros ?? []) set(path, -0);
  for (const [path, keys] of gaps.undefinedKeys ?? []) insertKeys(get(path), keys);
  for (const [path, first] of gaps.shared ?? []) set(path, get(first));
  for (const [path, lock] of gaps.locked ?? []) LOCKS[lock](get(path));
  return holder['root'];
}

/** Describes the first own property that is more than an enumerable value, which neither JSON nor the digest sees. */
export function findHiddenProperty(object: object): string | undefined {
  const [symbol] = Object.getOwnPropertySymbols(object);
  if (symbol !== undefined) return `the key ${String(symbol)}`;
  if (Array.isArray(object)) {
    // Named keys follow the indexes.
    const last = Object.keys(object).at(-1);
    return last === undefined || /^\d+$/.test(last) ? undefined : `the named property ${JSON.stringify(last)}`;
  }
  for (const key of Object.getOwnPropertyNames(object)) {
    const { enumerable, writable } = Object.getOwnPropertyDescriptor(object, key)!;
    if (writable === undefined) return `the getter or setter ${JSON.stringify(key)}`;
    if (!enumerable) return `the non-enumerable property ${JSON.stringify(key)}`;
    if (!writable && !Object.isFrozen(object)) return `the read-only property ${JSON.stringify(key)}`;
  }
  return undefined;
}

/** An assignment would take the key "__proto__" for the prototype. */
export function defineValue(object: object, key: Key, value: unknown): void {
  Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
}

class GapFinder {
  readonly gaps: JsonGaps = {};
  private readonly places = new Map<object, Place>();

  constructor(private readonly name: string) {}

  visit(value: unknown, parent: Place | undefined, key: Key): void {
    if (value === null || typeof value === 'string' || typeof value === 'boolean') return;
    if (typeof value === 'object') return this.visitObject(value, { parent, key });
    if (typeof value !== 'number') throw this.error({ parent, key }, `is of type ${typeof value}`);
    if (!Number.isFinite(value)) throw this.error({ parent, key }, `is ${value}`);
    if (Object.is(value, -0)) (this.gaps.negativeZeros ??= []).push(pathOf({ parent, key }));
  }

  private visitObject(object: object, place: Place): void {
    const first = this.places.get(object);
    if (first !== undefined) return this.noteShared(place, first);
    this.places.set(object, place);
    if (!isPlain(object)) throw this.error(place, `is of class ${object.constructor?.name}`);
    const hidden = findHiddenProperty(object);
    if (hidden !== undefined) throw this.error(place, `has ${hidden}`);
    if (!Object.isExtensible(object)) (this.gaps.locked ??= []).push([pathOf(place), lockOf(object)]);
    if (!Array.isArray(object)) return this.visitFields(object as Container, place);
    for (let at = 0; at < object.length; at++) this.visit(object[at], place, at);
  }

  private visitFields(object: Container, place: Place): void {
    const keys = Object.keys(object);
    let hasUndefined = false;
    for (const key of keys) {
      if (object[key] === undefined) hasUndefined = true;
      else this.visit(object[key], place, key);
    }
    if (hasUndefined) (this.gaps.undefinedKeys ??= []).push([pathOf(place), keys]);
  }

  private noteShared(place: Place, first: Place): void {
    for (let outer = place.parent; outer !== undefined; outer = outer.parent)
      if (outer === first) throw this.error(place, `is a cycle back to ${describePath(this.name, pathOf(first))}`);
    (this.gaps.shared ??= []).push([pathOf(place), pathOf(first)]);
  }

  private error(place: Place, what: string): TypeError {
    return new TypeError(
      `${describePath(this.name, pathOf(place))} ${what}, which JSON cannot represent; convert the value in the ` +
        'functions "save" and "load"',
    );
  }
}

function pathOf(place: Place): Path {
  const path: Path = [];
  for (let step = place; step.parent !== undefined; step = step.parent) path.push(step.key);
  return path.reverse();
}

function isPlain(object: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(object);
  return Array.isArray(object) ? prototype === Array.prototype : prototype === null || prototype === Object.prototype;
}

function lockOf(object: object): Lock {
  if (Object.isFrozen(object)) return 'freeze';
  return Object.isSealed(object) ? 'seal' : 'preventExtensions';
}

/** A key that the object lacks gets the value undefined. */
function insertKeys(object: Container, keys: readonly string[]): void {
  for (const key of keys) {
    const value = Object.hasOwn(object, key) ? object[key] : undefined;
    Reflect.deleteProperty(object, key);
    defineValue(object, key, value);
  }
}
