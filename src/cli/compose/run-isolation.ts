// Moves the blocking calls of `seq run` for its optional parts out of this process.
import { OptionalParts } from '../../adapters/isolation/optional-parts.js';
import { resolver } from '../../core/net/resolver.js';
import { readCredentialsWith } from '../cluster/address.js';

/** Call it before any secret is read or any name is resolved. */
export function isolateOptionalParts(): OptionalParts {
  const parts = new OptionalParts();
  readCredentialsWith(parts.readSecretBytes);
  resolver.lookUp = parts.lookUp;
  return parts;
}
