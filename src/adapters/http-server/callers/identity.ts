// Says who sent a request: the name of its token, or else its IP address. A sequencer that forwards a request passes
// the name on in a header.
import { escape, unescape } from 'node:querystring';
import { REPLICATION_HEADER } from '../../../core/sequencer-api/peer-feed.js';
import { HOP_HEADER } from '../../../core/routing/leader-port.js';
import { limitName } from '../auth/token-names.js';
import type { ApiRequest, CallerIdentity } from '../api-request.js';

const MAX_CACHED_NAMES = 256;
const encodeName = memoize(escape);
const decodeName = memoize((header) => limitName(unescape(header)));

/** Stands for a sequencer whose request names no caller, such as a probe or a replication feed. */
export const UNKNOWN_CALLER = '(forwarded)';

/** Stands for the addresses beyond a limit on their number. */
export const OTHER_CALLERS = '(others)';

/** Call it only after the token check. */
export function callerOf(request: ApiRequest): CallerIdentity {
  return (request.caller ??= identifyCaller(request));
}

export function callerName(request: ApiRequest): string {
  return callerOf(request).name;
}

function identifyCaller({ headers, bearer, raw: { socket } }: ApiRequest): CallerIdentity {
  const remote = socket.remoteAddress ?? OTHER_CALLERS;
  const address = remote.startsWith('::ffff:') ? remote.slice('::ffff:'.length) : remote;
  const passedName = headers['seq-caller'];
  const isMarked = (passedName ?? headers[HOP_HEADER] ?? headers[REPLICATION_HEADER]) !== undefined;
  // Only a token with full access can be a sequencer's, so a tenant can neither hide nor blame another tenant.
  if (!isMarked || bearer?.hasFullAccess === false) return { name: bearer?.name ?? address, address, isCounted: true };
  if (typeof passedName === 'string') return { name: decodeName(passedName), address, isCounted: false };
  return { name: UNKNOWN_CALLER, address, isCounted: false };
}

/** The headers for forwarding this request to another sequencer. A name may have characters that a header may not. */
export function callerHeaders(request: ApiRequest): Record<string, string> {
  // A gateway must add itself to Via (RFC 9110, section 7.6.3).
  const { via } = request.headers;
  const hop = `${request.raw.httpVersion} seq`;
  return { 'seq-caller': encodeName(callerName(request)), via: via ? `${via}, ${hop}` : hop };
}

function memoize(convert: (name: string) => string): (name: string) => string {
  const cache = new Map<string, string>();
  return (name) => {
    let converted = cache.get(name);
    if (converted !== undefined) return converted;
    if (cache.size >= MAX_CACHED_NAMES) cache.clear();
    cache.set(name, (converted = convert(name)));
    return converted;
  };
}
