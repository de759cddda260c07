// What `save` and `load` can change without changing the digest: the type of a part, such as a bigint that comes back
// as a string, which places hold one object, and an object's keys. Each lets a restarted replica give other results.
// The first two are errors. Another order of keys, or a key without a value, is usual, so it is noted and restored.
import { defineValue, describePath, findHiddenProperty } from './json-gaps.js';

export const LOSSY = 'the function "load" does not return the same state that the function "save" was given';

/** The keys of one object in their order, if that was lost, and the same for its parts. */
export interface Order {
  keys?: string[];
  /** The keys whose value is undefined, if `load` gives other such keys. */
  undefinedKeys?: string[];
  parts: [key: string, order: Order][];
}

/** Compares two states of one digest. Undefined: no order was lost. Throws for a loss that cannot be restored. */
export function lostOrder(given: unknown, loaded: unknown): Order | undefined {
  return new Comparison().compare(given, loaded);
}

class Comparison {
  private readonly path: string[] = [];
  private readonly loadedFor = new Map<object, object>();
  private readonly loadedObjects = new Set<object>();

  compare(given: unknown, loaded: unknown): Order | undefined {
    const isObject = typeof given === 'object' && given !== null;
    if (!isObject && Object.is(given, loaded)) return undefined;
    if (kindOf(given) !== kindOf(loaded)) throw this.error(`was ${kindOf(given)}, and comes back as ${kindOf(loaded)}`);
    if (!isObject || this.loadedFor.get(given) === loaded) return undefined;
    this.pair(given, loaded as object);
    if (given === loaded) return undefined;
    const before = partsOf(given);
    const after = partsOf(loaded);
    const hidden = findHiddenProperty(before);
    if (hidden !== undefined && findHiddenProperty(after) === undefined) throw this.error(`has lost ${hidden}`);
    return this.compareParts(before, after);
  }

  private pair(given: object, loaded: object): void {
    if (this.loadedFor.has(given))
      throw this.error('was the same object as an earlier part of the state, and comes back as a copy');
    if (this.loadedObjects.has(loaded))
      throw this.error('was an object of its own, and comes back as the same object as an earlier part of the state');
    this.loadedFor.set(given, loaded);
    this.loadedObjects.add(loaded);
  }

  private compareParts(before: Record<string, unknown>, after: Record<string, unknown>): Order | undefined {
    const keys = Object.keys(before).filter((key) => Object.hasOwn(after, key));
    const parts: Order['parts'] = [];
    for (const key of keys) {
      this.path.push(key);
      const order = this.compare(before[key], after[key]);
      this.path.pop();
      if (order) parts.push([key, order]);
    }
    const undefinedKeys = undefinedKeysOf(before);
    if (JSON.stringify(undefinedKeys) !== JSON.stringify(undefinedKeysOf(after)))
      return { keys: Object.keys(before), undefinedKeys, parts };
    const loadedKeys = Object.keys(after).filter((key) => Object.hasOwn(before, key));
    if (loadedKeys.some((key, at) => key !== keys[at])) return { keys, parts };
    return parts.length > 0 ? { parts } : undefined;
  }

  private error(what: string): Error {
    return new Error(`${LOSSY}: ${describePath('state', this.path)} ${what}`);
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
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return {};
  if ('toJSON' in value && typeof value.toJSON === 'function') return {};
  return (value instanceof Map || value instanceof Set ? [...value] : value) as Record<string, unknown>;
}

function kindOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (Object.is(value, -0)) return '-0';
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (typeof value !== 'object') return typeof value;
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype?.constructor?.name ?? 'Object.create(null)';
}
