// Checks an HTTP address that an operator has given. It is shown, stored and published, so it may hold no secret.
import { hasOptions, hostPartOf } from '../text/address.js';
import { endpointOf } from './http-request.js';

/** A sentence that says what is wrong with the address and is safe to show, or undefined if it is valid. */
export function baseUrlProblem(url: string): string | undefined {
  const endpoint = endpointOf(url);
  if (typeof endpoint === 'string') return endpoint;
  const shown = JSON.stringify(hostPartOf(url));
  if (url.includes('@')) return `${shown} must not contain a user or a password`;
  return /[?#]/.test(url) || hasOptions(url) ? `${shown} has options after its host and path` : undefined;
}
