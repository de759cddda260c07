import type { Scalar } from '../schema/presented.js';
import type { Body, BodyName } from './bodies.js';

/** `Given`, in which every field that is not declared has the type `never`, at any depth. */
type Closed<Given, Declared> = unknown extends Declared
  ? unknown
  : Given extends Scalar
    ? Given
    : Given extends readonly (infer Entry)[]
      ? readonly Closed<Entry, Extract<Declared, readonly unknown[]>[number]>[]
      : {
          [Name in keyof Given]: Name extends keyof NonNullable<Declared>
            ? Closed<Given[Name], NonNullable<Declared>[Name]>
            : never;
        };

/**
 * Returns the body unchanged. It compiles only if the body names every declared field and has no other, even from a
 * spread or in a nested value, where TypeScript's own check for excess properties does not look.
 */
export function presentBody<Name extends BodyName, Given extends Body<Name>>(
  _name: Name,
  body: Given & NoInfer<Closed<Given, Body<Name>>>,
): Body<Name> {
  return body;
}
