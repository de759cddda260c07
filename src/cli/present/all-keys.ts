import type { Scalar } from '../../core/format/schema/presented.js';

type KeysOfAny<T> = T extends Scalar | readonly unknown[] ? never : keyof T;

type AllKeys<T, Keys extends PropertyKey = KeysOfAny<T>> = unknown extends T
  ? T
  : T extends Scalar
    ? T
    : T extends readonly (infer Entry)[]
      ? readonly AllKeys<Entry>[]
      : [Keys] extends [keyof T]
        ? Unboxed<Boxed<T>>
        : Unboxed<Boxed<T>> & Record<Exclude<Keys, keyof T>, undefined>;

// `-?` would also remove `undefined` from a value, which the box prevents. Both types must map over `keyof T`, or
// the compiler takes their instances for one recursive type, and stops comparing at the third level.
type Boxed<T> = { [Key in keyof T]-?: [T[Key]] };
type Unboxed<T> = { [Key in keyof T]: T[Key] extends [infer Value] ? AllKeys<Value> : never };

/**
 * Returns an engine's value unchanged, typed as if its optional fields were all named, at any depth. A presenter must
 * name every declared field. The value then fits for as long as its type has a field of each declared name.
 */
export function allKeys<T>(value: T): AllKeys<T> {
  return value as AllKeys<T>;
}
