// The type that a presenter must supply for a declaration.
import type { NextStep } from '../../errors/steps.js';

/** Values that are printed as a whole. */
export type Scalar = string | number | bigint | boolean | null | undefined | Date | Uint8Array | NextStep;

/**
 * The declared shape, without its derived fields, in which every other field must be named. An optional one may be
 * undefined. If it could be left out, renaming the internal field behind it would compile, and remove it from the JSON.
 */
export type Presented<T> = unknown extends T
  ? unknown
  : T extends Scalar
    ? T
    : T extends readonly (infer Entry)[]
      ? readonly Presented<Entry>[]
      : string extends keyof T
        ? { [Key in keyof T]: Presented<T[Key]> }
        : { [Name in SuppliedName<T>]: Presented<T[Name]> };

type SuppliedName<T> = { [Name in keyof T]-?: [Required<T>[Name]] extends [never] ? never : Name }[keyof T];
