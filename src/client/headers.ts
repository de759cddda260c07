// Checks the option `headers`. An error never shows a value, because that may be a secret.
import type { HeaderSource } from '../core/net/gateway.js';
import { INVALID_IN_HEADER } from '../core/net/http-request.js';
import { usage } from './errors.js';

const EXAMPLE = "headers: { 'x-api-key': KEY }, or a synchronous function that returns such an object";
const VALID_NAME = /^[\w!#$%&'*+.^`|~-]+$/;
/** These would change how a request is framed, what it means, or the format of its response. */
const RESERVED_NAME = new RegExp(
  '^(host|connection|upgrade|expect|transfer-encoding|content-(length|type|encoding)|accept(-encoding)?|' +
    'idempotency-key|seq-.*)$',
);

/** Throws USAGE, and so does the returned function. */
export function headerSourceOf(option: unknown): HeaderSource | undefined {
  if (option === undefined || option === null) return undefined;
  if (typeof option !== 'function') {
    const fixed = checkHeaders(option);
    return () => fixed;
  }
  return () => {
    let given: unknown;
    try {
      given = option();
    } catch (error) {
      throw usage(`the headers function threw: ${error instanceof Error ? error.message : typeof error}`, EXAMPLE);
    }
    return checkHeaders(given ?? {});
  };
}

function checkHeaders(given: unknown): Record<string, string> {
  if (given instanceof Promise) {
    given.catch(() => undefined);
    throw usage('the headers are a promise', EXAMPLE);
  }
  if (typeof given !== 'object' || given === null || Symbol.iterator in given)
    throw usage('the headers are not a plain object', EXAMPLE);
  const headers: Record<string, string> = {};
  for (const [key, value] of Object.entries(given as Record<string, unknown>)) {
    if (value === undefined || value === null) continue;
    if (!VALID_NAME.test(key)) throw usage('the name of a header contains an invalid character', EXAMPLE);
    const name = key.toLowerCase();
    if (RESERVED_NAME.test(name))
      throw usage(`the header ${name} is reserved for the client`, 'remove it from `headers`');
    if (typeof value !== 'string' || INVALID_IN_HEADER.test(value))
      throw usage(`the header ${name} is not one line of Latin-1 text`, EXAMPLE);
    headers[name] = value;
  }
  return headers;
}
