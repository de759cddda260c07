// What `save` and `load` can change without changing the digest: the type of a part, such as a bigint that comes back
// as a string, which places hold one object, and an object's keys. Each lets a restarted replica give other results.
// The first two are errors. Another order of keys, or a key without a value, is usual, so it is noted and restored.
import { isSameList } from './canonical.js';
import { defineValue, describePath, findHiddenProperty, type JsonSurvey } from './json-gaps.js';

type Parts = Record<string, unknown>;

export const LOSSY = 'the function "load" does not return the same state that the function "save" was given';

/** The keys of one object in their order, if that was lost, and the same for its parts. */
export interface Order {
  keys?: string[];
  /** The keys whose value is undefined, if `load` gives other such keys. */
  undefinedKeys?: string[];
  parts: [key: string, order: Order][];
}

/**
 * Undefined: no order was lost. Throws for a loss that cannot be restored. `given` has a digest, and so no cycle.
 * `hasSameDigest` costs a pass over the state, so it is called only if the comparison leaves that open. `surveyed` has
 * the objects that `save` has passed on, which are not searched for hidden properties again. It is changed.
 */
export function lostOrder(
  given: unknown,
  loaded: unknown,
  hasSameDigest: () => boolean,
  surveyed: JsonSurvey['objects'] = new Map(),
): Order | undefined {
  const comparison = new Comparison(surveyed);
  const order = comparison.compare(given, loaded);
  if (comparison.needsDigest && !hasSameDigest()) throw new Error(LOSSY);
  return order;
}

class Comparison {
  /** A value or a key differs, or a part can only be read as the digest reads it. */
  needsDigest = false;
  private readonly path: (string | number)[] = [];
  private readonly loadedObjects = new Set<object>();

  /** In `loadedFor`, null stands for a surveyed object that has not been compared yet. */
  constructor(private readonly loadedFor: JsonSurvey['objects']) {}

  compare(given: unknown, loaded: unknown): Order | undefined {
    const isObject = typeof given === 'object' && given !== null;
    if (!isObject && Object.is(given, loaded)) return undefined;
    if (!isObject || !hasSameClass(given, loaded)) {
      if (kindOf(given) !== kindOf(loaded))
        throw this.error(`was ${kindOf(given)}, and comes back as ${kindOf(loaded)}`);
      this.needsDigest = true;
    }
    return isObject ? this.pair(given, loaded as object) : undefined;
  }

  /** Compares the two, unless they were paired before. */
  private pair(given: object, loaded: object): Order | undefined {
    const earlier = this.loadedFor.get(given);
    if (earlier === loaded) return undefined;
    if (earlier) throw this.error('was the same object as an earlier part of the state, and comes back as a copy');
    this.loadedFor.set(given, loaded);
    const { size } = this.loadedObjects;
    if (this.loadedObjects.add(loaded).size === size)
      throw this.error('was an object of its own, and comes back as the same object as an earlier part of the state');
    return this.compareObjects(given, loaded, earlier === null);
  }

  private compareObjects(given: object, loaded: object, isSurveyed: boolean): Order | undefined {
    // `save` may have changed an object that it has passed on.
    if (given === loaded || isOpaque(given) || isOpaque(loaded)) return void (this.needsDigest = true);
    if (given instanceof Map && loaded instanceof Map) return this.compareMaps(given, loaded);
    const before = isSurveyed ? (given as Parts) : partsOf(given);
    const after = partsOf(loaded);
    if (!Array.isArray(before))
      return this.compareFields(isSurveyed ? Object.keys(before) : this.checkedKeys(before, after), before, after);
    if (!isSurveyed) this.checkHidden(before, after);
    this.needsDigest ||= before.length !== after['length'];
    return this.compareValues(undefined, before, after);
  }

  /** The places are those of `[...map]`. The entries are not compared as objects, because they are made anew. */
  private compareMaps(given: Map<unknown, unknown>, loaded: Map<unknown, unknown>): Order | undefined {
    if (given.size !== loaded.size) return void (this.needsDigest = true);
    const loadedEntries = loaded.entries();
    const parts: Order['parts'] = [];
    let at = 0;
    for (const entry of given) {
      this.path.push(at);
      const order = this.compareValues(
        undefined,
        entry as unknown as Parts,
        loadedEntries.next().value as unknown as Parts,
      );
      this.path.pop();
      if (order) parts.push([String(at), order]);
      at++;
    }
    return parts.length > 0 ? { parts } : undefined;
  }

  /** The keys of a large table are costly, so they are listed only once unless a property is hidden. */
  private checkedKeys(before: Parts, after: Parts): string[] {
    const names = Object.getOwnPropertyNames(before);
    return this.checkHidden(before, after, names) ? Object.keys(before) : names;
  }

  private compareFields(keys: string[], before: Parts, after: Parts): Order | undefined {
    const loadedKeys = Object.keys(after);
    if (isSameList(keys, loadedKeys)) return this.compareValues(keys, before, after);
    return this.compareKeys(keys, loadedKeys, before, after);
  }

  /** Throws if only `before` has a hidden property. Returns whether both have one. */
  private checkHidden(before: object, after: object, names?: string[]): boolean {
    const hidden = findHiddenProperty(before, names);
    if (hidden !== undefined && findHiddenProperty(after) === undefined) throw this.error(`has lost ${hidden}`);
    return hidden !== undefined;
  }

  /** Without keys, the two are lists. */
  private compareValues(keys: string[] | undefined, before: Parts, after: Parts): Order | undefined {
    const count = keys?.length ?? Math.min(before['length'] as number, after['length'] as number);
    let parts: Order['parts'] | undefined;
    for (let at = 0; at < count; at++) {
      const key = keys === undefined ? at : keys[at]!;
      const given = before[key];
      const loaded = after[key];
      if (typeof given !== 'object' && Object.is(given, loaded)) continue;
      this.path.push(key);
      const order = this.compare(given, loaded);
      this.path.pop();
      if (order) (parts ??= []).push([String(key), order]);
    }
    return parts && { parts };
  }

  private compareKeys(givenKeys: string[], loadedKeys: string[], before: Parts, after: Parts): Order | undefined {
    const keys = givenKeys.filter((key) => Object.hasOwn(after, key));
    const parts = this.compareValues(keys, before, after)?.parts ?? [];
    if (keys.length === givenKeys.length && keys.length === loadedKeys.length && undefinedKeysOf(before).length < 2)
      return { keys, parts };
    this.needsDigest = true;
    const undefinedKeys = undefinedKeysOf(before);
    if (JSON.stringify(undefinedKeys) !== JSON.stringify(undefinedKeysOf(after)))
      return { keys: givenKeys, undefinedKeys, parts };
    if (loadedKeys.filter((key) => Object.hasOwn(before, key)).some((key, at) => key !== keys[at]))
      return { keys, parts };
    return parts.length > 0 ? { parts } : undefined;
  }

  private error(what: string): Error {
    return new Error(`${LOSSY}: ${describePath('state', this.path.map(String))} ${what}`);
  }
}

/** The `load` of a later build may give another shape, so missing parts are passed over. */
export function restoreOrder(loaded: unknown, { keys = [], undefinedKeys, parts }: Order): void {
  const object = partsOf(loaded);
  for (const [key, order] of parts) if (Object.hasOwn(object, key)) restoreOrder(object[key], order);
  if (!Object.isExtensible(object)) return;
  if (undefinedKeys !== undefined) {
    for (const key of undefinedKeysOf(object)) Reflect.deleteProperty(object, key);
    for (const key of undefinedKeys) if (!Object.hasOwn(object, key)) defineValue(object, key, undefined);
  }
  for (const key of keys) {
    const property = Object.getOwnPropertyDescriptor(object, key);
    if (property && Reflect.deleteProperty(object, key)) Object.defineProperty(object, key, property);
  }
}

function undefinedKeysOf(object: Record<string, unknown>): string[] {
  return Object.keys(object).filter((key) => object[key] === undefined);
}

/** Only the parts that the digest has read, because those are known to have no cycle. */
function partsOf(value: unknown): Record<string, unknown> {
  if (typeof value !== 'object' || value === null || isOpaque(value)) return {};
  return (value instanceof Map || value instanceof Set ? [...value] : value) as Record<string, unknown>;
}

function hasSameClass(given: object, loaded: unknown): boolean {
  return (
    typeof loaded === 'object' && loaded !== null && Object.getPrototypeOf(given) === Object.getPrototypeOf(loaded)
  );
}

function isOpaque(object: object): boolean {
  return ArrayBuffer.isView(object) || typeof (object as Parts)['toJSON'] === 'function';
}

function kindOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (Object.is(value, -0)) return '-0';
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (typeof value !== 'object') return typeof value;
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype?.constructor?.name ?? 'Object.create(null)';
}
