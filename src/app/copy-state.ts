// A deep copy of a state. structuredClone would drop prototypes, so a table would gain the key "constructor", and an
// instance would lose its methods.
import { defineValue } from './json-gaps.js';

/** Keeps shared objects and cycles. Private fields cannot be copied. */
export function copyState<Value>(value: Value, copies = new Map<object, unknown>()): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value) as Value;
  const copy = shallowCopy(value);
  copies.set(value, copy);
  if (value instanceof Map)
    for (const [key, part] of value)
      (copy as Map<unknown, unknown>).set(copyState(key, copies), copyState(part, copies));
  else if (value instanceof Set) for (const part of value) (copy as Set<unknown>).add(copyState(part, copies));
  else if (Array.isArray(value)) for (const part of value) (copy as unknown[]).push(copyState(part, copies));
  else if (!ArrayBuffer.isView(value))
    for (const key of Object.keys(value)) {
      const part = copyState((value as Record<string, unknown>)[key], copies);
      if (key in copy) defineValue(copy, key, part);
      else (copy as Record<string, unknown>)[key] = part;
    }
  return copy as Value;
}

/** A container comes back empty. */
function shallowCopy(object: object): object {
  const prototype = Object.getPrototypeOf(object) as object | null;
  if (prototype === Object.prototype) return {};
  if (prototype === Array.prototype) return [];
  if (Buffer.isBuffer(object)) return Buffer.from(object);
  if (ArrayBuffer.isView(object) || object instanceof ArrayBuffer || object instanceof Date || object instanceof RegExp)
    return structuredClone(object);
  if (object instanceof Map) return Object.setPrototypeOf(new Map(), prototype) as object;
  if (object instanceof Set) return Object.setPrototypeOf(new Set(), prototype) as object;
  return (Array.isArray(object) ? Object.setPrototypeOf([], prototype) : Object.create(prototype)) as object;
}
