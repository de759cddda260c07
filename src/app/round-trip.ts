// What `save` and `load` can change without changing the digest: the type of a part, such as a bigint that comes back
// as a string, and the order of an object's keys. Either lets a restarted replica give other results. Another type is
// an error. Another order is usual and mostly harmless, as for the fields of a record, so it is noted and restored.
export const LOSSY = 'the function "load" does not return the same state that the function "save" was given';

/** The keys of one object in their order, if that was lost, and the same for its parts. */
export interface Order {
  keys?: string[];
  parts: [key: string, order: Order][];
}

/** Compares two states of one digest. Undefined: no order was lost. Throws if a part has another type. */
export function lostOrder(given: unknown, loaded: unknown, path: string[] = []): Order | undefined {
  if (Object.is(given, loaded)) return undefined;
  if (kindOf(given) !== kindOf(loaded)) {
    const name = `state${path.map((key) => `[${JSON.stringify(key)}]`).join('')}`;
    throw new Error(`${LOSSY}: ${name} was ${kindOf(given)}, and comes back as ${kindOf(loaded)}`);
  }
  const before = partsOf(given);
  const after = partsOf(loaded);
  const keys = Object.keys(before).filter((key) => Object.hasOwn(after, key));
  const parts: Order['parts'] = [];
  for (const key of keys) {
    path.push(key);
    const order = lostOrder(before[key], after[key], path);
    path.pop();
    if (order) parts.push([key, order]);
  }
  const loadedKeys = Object.keys(after).filter((key) => Object.hasOwn(before, key));
  if (loadedKeys.some((key, at) => key !== keys[at])) return { keys, parts };
  return parts.length > 0 ? { parts } : undefined;
}

/** The `load` of a later build may give another shape, so missing parts are passed over. */
export function restoreOrder(loaded: unknown, { keys = [], parts }: Order): void {
  const object = partsOf(loaded);
  for (const [key, order] of parts) if (Object.hasOwn(object, key)) restoreOrder(object[key], order);
  if (!Object.isExtensible(object)) return;
  for (const key of keys) {
    const property = Object.getOwnPropertyDescriptor(object, key);
    if (property && Reflect.deleteProperty(object, key)) Object.defineProperty(object, key, property);
  }
}

/** Only the parts that the digest has read, because those are known to have no cycle. */
function partsOf(value: unknown): Record<string, unknown> {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return {};
  if ('toJSON' in value && typeof value.toJSON === 'function') return {};
  return (value instanceof Map || value instanceof Set ? [...value] : value) as Record<string, unknown>;
}

function kindOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (typeof value !== 'object') return typeof value;
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype?.constructor?.name ?? 'Object.create(null)';
}
