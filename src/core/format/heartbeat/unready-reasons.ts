// What the `why` of a presence record proves. A sequencer announces this obstacle in that text alone. So it is read
// here and nowhere else, and only for codes, which no rewording changes.
import { isTlsFailure } from '../../net/tls-causes.js';

/** The nodes refuse its password, its rights or its certificates. */
export function isLockedOutReason(why: string): boolean {
  return /\bNO(AUTH|PERM)\b/.test(why) || isTlsFailure(why);
}
