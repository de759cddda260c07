// Decides whether two node lists may name the same servers, however they spell them. It connects to nothing, because
// one list may be that of another cluster, whose servers must not get this cluster's password.
import { isIP } from 'node:net';
import { isLoopback } from '../../net/loopback.js';

export interface HostNames {
  /** The IP addresses of a name. Undefined: DNS does not say. */
  resolve(host: string): Promise<readonly string[] | undefined>;
  /** The IP addresses of this machine's interfaces. */
  ownAddresses(): readonly string[];
}

interface Endpoint {
  /** Port and database, or the whole address if it has no single host. The scheme and the user do not count. */
  service: string;
  /** Undefined: it may be any host. */
  addresses: readonly string[] | undefined;
}

const SERVER = /^rediss?:\/\/(?:[^@]*@)?\[?(.+?)\]?:(\d+(?:\/\d+)?)$/;
const THIS_HOST = '127.0.0.1';

/** Like `areSameServers`, but a name counts as its addresses, and as any host if it cannot be resolved. */
export async function mayBeSameServers(
  one: readonly string[],
  other: readonly string[],
  names: HostNames,
): Promise<boolean> {
  const resolveAll = (urls: readonly string[]): Promise<Endpoint[]> =>
    Promise.all(urls.map((url) => resolveEndpoint(url, names)));
  const [ours, theirs] = await Promise.all([resolveAll(one), resolveAll(other)]);
  const shared = ours.filter((endpoint) => theirs.some((their) => mayBeSame(endpoint, their)));
  return 2 * shared.length > Math.min(one.length, other.length);
}

function mayBeSame(one: Endpoint, { service, addresses }: Endpoint): boolean {
  if (one.service !== service) return false;
  return !one.addresses || !addresses || one.addresses.some((address) => addresses.includes(address));
}

async function resolveEndpoint(url: string, names: HostNames): Promise<Endpoint> {
  const [, host, service] = SERVER.exec(url) ?? [];
  if (host === undefined || service === undefined) return { service: url, addresses: undefined };
  // Unrelated servers share a port on addresses such as 127.0.0.2 and 127.0.0.3.
  if (isIP(host) === 4 && isLoopback(host)) return { service, addresses: [host] };
  const found = isIP(host) === 0 ? await names.resolve(host) : [host];
  // A server may listen on all addresses of this machine.
  const own = ['0.0.0.0', '::', ...names.ownAddresses()];
  const isOwn = found?.some((address) => isLoopback(address) || own.includes(address));
  return { service, addresses: found && (isOwn ? [...found, THIS_HOST] : found) };
}
