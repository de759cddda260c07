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

export interface JsonSurvey {
  /** Undefined if there are none. */
  gaps: JsonGaps | undefined;
  /** The objects without a prototype, by their numbers among all objects and lists of the JSON text. */
  tables: number[];
  /** Objects and lists, as keys. None has a hidden property. The values are left to the round-trip check. */
  objects: Map<object, object | null>;
}

export function describePath(name: string, path: readonly Key[]): string {
  return `${name}${path.map((key) => `[${JSON.stringify(key)}]`).join('')}`;
}

/** Throws a TypeError that names the first part that a snapshot cannot keep. */
export function surveyJson(value: unknown, name: string): JsonSurvey {
  return new GapFinder(name).survey(value);
}

/** Numbers objects and lists in the order of their JSON text, until `visit` returns false. `path` is reused. */
export function visitObjects(root: unknown, visit: (object: object, place: number, path: Path) => boolean): void {
  const path: Path = [];
  let place = 0;
  const walkPart = (value: unknown, key: Key): boolean => {
    path.push(key);
    const goesOn = walk(value);
    path.pop();
    return goesOn;
  };
  const walk = (value: unknown): boolean => {
    if (typeof value !== 'object' || value === null) return true;
    if (!visit(value, place++, path)) return false;
    if (Array.isArray(value)) return value.every(walkPart);
    return Object.keys(value).every((key) => walkPart((value as Container)[key], key));
  };
  walk(root);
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
export function findHiddenProperty(object: object, names?: string[]): string | undefined {
  const symbol = describeSymbolKey(object);
  if (symbol !== undefined) return symbol;
  if (Array.isArray(object)) {
    // The keys of a list are costly, because each index becomes a string.
    if (Object.values(object).length === object.length) return undefined;
    // Named keys follow the indexes.
    const last = Object.keys(object).at(-1);
    return last === undefined || /^\d+$/.test(last) ? undefined : `the named property ${JSON.stringify(last)}`;
  }
  for (const key of names ?? Object.getOwnPropertyNames(object)) {
    const hidden = describeHidden(object, key, Object.getOwnPropertyDescriptor(object, key)!);
    if (hidden !== undefined) return hidden;
  }
  return undefined;
}

function describeSymbolKey(object: object): string | undefined {
  const symbols = Object.getOwnPropertySymbols(object);
  return symbols.length > 0 ? `the key ${String(symbols[0])}` : undefined;
}

function describeHidden(object: object, key: string, { enumerable, writable }: PropertyDescriptor): string | undefined {
  if (writable === undefined) return `the getter or setter ${JSON.stringify(key)}`;
  if (!enumerable) return `the non-enumerable property ${JSON.stringify(key)}`;
  return writable || Object.isFrozen(object) ? undefined : `the read-only property ${JSON.stringify(key)}`;
}

/** An assignment would take the key "__proto__" for the prototype. */
export function defineValue(object: object, key: Key, value: unknown): void {
  Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
}

/**
 * All lanes wait for this walk, so it reads each property once and allocates nothing that outlives an object's visit.
 */
class GapFinder {
  private readonly gaps: JsonGaps = {};
  private readonly seen = new Map<object, object | null>();
  private readonly repeated: [path: Path, object: object][] = [];
  private readonly tables: number[] = [];
  private visited = 0;
  /** The keys that lead to the present value, and the objects that have them. */
  private readonly path: Path = [];
  private readonly ancestors: object[] = [];

  constructor(private readonly name: string) {}

  survey(root: unknown): JsonSurvey {
    this.visit(root);
    if (this.repeated.length > 0) this.resolveShared(root);
    return { gaps: Object.keys(this.gaps).length > 0 ? this.gaps : undefined, tables: this.tables, objects: this.seen };
  }

  private visit(value: unknown): void {
    if (value === null || typeof value === 'string' || typeof value === 'boolean') return;
    if (typeof value === 'object') return this.visitObject(value);
    if (typeof value !== 'number') throw this.error(`is of type ${typeof value}`);
    if (!Number.isFinite(value)) throw this.error(`is ${value}`);
    if (Object.is(value, -0)) (this.gaps.negativeZeros ??= []).push([...this.path]);
  }

  private visitPart(value: unknown, key: Key): void {
    if (typeof value === 'string' || (Number.isFinite(value) && !Object.is(value, -0))) return;
    this.path.push(key);
    this.visit(value);
    this.path.pop();
  }

  private visitObject(object: object): void {
    const { size } = this.seen;
    if (!isEntry(object) && this.seen.set(object, null).size === size) return this.noteShared(object);
    const place = this.visited++;
    const prototype: unknown = Object.getPrototypeOf(object);
    if (!isPlain(object, prototype)) throw this.error(`is of class ${object.constructor?.name}`);
    if (prototype === null) this.tables.push(place);
    if (!Object.isExtensible(object)) (this.gaps.locked ??= []).push([[...this.path], lockOf(object)]);
    this.ancestors.push(object);
    if (Array.isArray(object)) this.visitList(object);
    else this.visitFields(object);
    this.ancestors.pop();
  }

  private visitList(list: unknown[]): void {
    const hidden = findHiddenProperty(list);
    if (hidden !== undefined) throw this.error(`has ${hidden}`);
    for (let at = 0; at < list.length; at++) this.visitPart(list[at], at);
  }

  private visitFields(object: object): void {
    const symbol = describeSymbolKey(object);
    if (symbol !== undefined) throw this.error(`has ${symbol}`);
    const keys = Object.getOwnPropertyNames(object);
    let hasUndefined = false;
    for (const key of keys) {
      const property = Object.getOwnPropertyDescriptor(object, key)!;
      const hidden = describeHidden(object, key, property);
      if (hidden !== undefined) throw this.error(`has ${hidden}`);
      if (property.value === undefined) hasUndefined = true;
      else this.visitPart(property.value, key);
    }
    if (hasUndefined) (this.gaps.undefinedKeys ??= []).push([[...this.path], keys]);
  }

  private noteShared(object: object): void {
    const depth = this.ancestors.indexOf(object);
    if (depth >= 0) throw this.error(`is a cycle back to ${describePath(this.name, this.path.slice(0, depth))}`);
    this.gaps.shared ??= [];
    const parent = this.ancestors.at(-1)!;
    if (isEntry(parent)) this.repeated.push([this.path.slice(0, -1), parent]);
    this.repeated.push([[...this.path], object]);
  }

  /** Finds the first path of each shared object. The JSON text repeats such an object, so the tables are renumbered. */
  private resolveShared(root: unknown): void {
    const firstPaths = new Map<object, Path | undefined>(this.repeated.map(([, object]) => [object, undefined]));
    this.tables.length = 0;
    visitObjects(root, (object, place, path) => {
      if (Object.getPrototypeOf(object) === null) this.tables.push(place);
      if (firstPaths.has(object) && firstPaths.get(object) === undefined) firstPaths.set(object, [...path]);
      return true;
    });
    this.gaps.shared = this.repeated
      .map(([path, object]): [Path, Path] => [path, firstPaths.get(object)!])
      // An entry may be new although its value is not.
      .filter(([path, first]) => path.length !== first.length || path.some((key, at) => key !== first[at]));
  }

  private error(what: string): TypeError {
    return new TypeError(
      `${describePath(this.name, this.path)} ${what}, which JSON cannot represent; convert the value in the ` +
        'functions "save" and "load"',
    );
  }
}

/**
 * A pair such as those of `[...map]`, with a record as its value. It can only be repeated together with that record, so
 * it is not remembered, which halves the largest cost of the walk for a saved Map.
 */
function isEntry(object: object): boolean {
  if (!Array.isArray(object) || object.length !== 2) return false;
  const [key, value] = object as unknown[];
  return typeof key !== 'object' && typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isPlain(object: object, prototype: unknown): boolean {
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
