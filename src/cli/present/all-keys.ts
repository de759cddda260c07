import type { Scalar } from '../output/presented.js';

type KeysOfAny<T> = T extends Scalar | readonly unknown[] ? never : keyof T;

type AllKeys<T, Keys extends PropertyKey = KeysOfAny<T>> = unknown extends T
  ? T
  : T extends Scalar
    ? T
    : T extends readonly (infer Entry)[]
      ? readonly AllKeys<Entry>[]
      : string extends keyof T
        ? { [Key in keyof T]: AllKeys<T[Key]> }
        : { [Key in Keys]: Key extends keyof T ? AllKeys<T[Key]> : undefined };

/**
 * Returns an engine's value unchanged, typed as if its optional fields were all named, at any depth. A presenter must
 * name every declared field. The value then fits for as long as its type has a field of each declared name.
 */
export function allKeys<T>(value: T): AllKeys<T> {
  return value as AllKeys<T>;
}
