// What the `why` of a presence record proves. Released sequencers announce these two obstacles in that text alone. So
// it is read here and nowhere else, and only for codes and a flag, which no rewording changes.
import { isTlsFailure } from '../../net/tls-causes.js';

/** The nodes refuse its password, its rights or its certificates. */
export function isLockedOutReason(why: string): boolean {
  return /\bNO(AUTH|PERM)\b/.test(why) || isTlsFailure(why);
}

/** No node knows the members of its cluster. */
export function isUnconfiguredReason(why: string): boolean {
  return why.includes('--adopt-nodes');
}
