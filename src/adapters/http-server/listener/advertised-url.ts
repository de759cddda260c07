// Which address do the other sequencers use for this one? A listening address says where packets are taken. `0.0.0.0`
// and `127.0.0.1` mean another machine on every machine, so they are no address to give to others.
import { createSocket } from 'node:dgram';
import { isIP } from 'node:net';
import { advice } from '../../../core/errors/steps.js';
import { SeqError } from '../../../core/errors/errors.js';
import { baseUrlProblem } from '../../../core/net/base-url.js';
import { resolver } from '../../../core/net/resolver.js';
import type { Listen } from './listen.js';
import { isLoopback } from '../../../core/net/loopback.js';

export interface Advertised {
  /** '' when there is none that others could use. */
  url: string;
  /** What a person should know. '' when there is nothing. */
  warning: string;
}

/** Throws SeqError 78. */
export function checkAdvertised(given: string): string {
  const problem = given === '' ? undefined : baseUrlProblem(given);
  // Callers put the address into the head of their requests, which holds only ASCII.
  if (problem === undefined) return /^[!-~]*$/.test(given) ? given : new URL(given).href.replace(/\/$/, '');
  throw new SeqError({
    code: 'HTTP_ADDRESS',
    message: `--advertise: ${problem}`,
    why: 'other sequencers use this address to reach this one',
    changed: 'nothing',
    next: [advice('--advertise http://HOST:PORT')],
  });
}

/** `url`: where the server listens, with its actual port. `nodes`: the addresses of the nodes. */
export async function advertisedUrl(
  given: string,
  listen: Listen,
  url: string,
  nodes: readonly string[],
): Promise<Advertised> {
  if (given !== '') return { url: given, warning: '' };
  const wildcard = listen.host === '0.0.0.0' || /^[0:]+$/.test(listen.host);
  if (!wildcard && !isLoopback(listen.host)) return { url, warning: '' };
  const routes = await Promise.all(nodes.map(routeTo));
  const outward = routes.find((route) => route !== null && !route.here);
  if (!wildcard) {
    // All nodes are on this machine, and so are the other sequencers.
    if (outward === undefined) return { url, warning: '' };
    return {
      url: '',
      warning:
        `${url} is reachable only from this machine, but some nodes are on other hosts. No address is ` +
        'advertised, so remote sequencers cannot forward to this one; set --http HOST:PORT with a token, or ' +
        '--advertise URL',
    };
  }
  const known = outward ?? routes.find((route) => route !== null) ?? null;
  const host = known?.from ?? '127.0.0.1';
  const { protocol, port } = new URL(url);
  return { url: `${protocol}//${isIP(host) === 6 ? `[${host}]` : host}:${port}`, warning: '' };
}

/** The own address on the way to a node. Sends nothing. Null when there is no way, or when it is no network address. */
async function routeTo(node: string): Promise<{ from: string; here: boolean } | null> {
  const [, host, port] = /^[a-z]+:\/\/(?:[^@/]*@)?(\[[^\]]+\]|[^:/,]+):?(\d+)?/.exec(node) ?? [];
  if (host === undefined) return null;
  const [found] = await resolver.resolve(host.replace(/^\[(.*)\]$/, '$1')).catch(() => []);
  if (found === undefined) return null;
  const socket = createSocket(found.family === 6 ? 'udp6' : 'udp4');
  try {
    await new Promise<void>((resolve, reject) => {
      socket.once('error', reject);
      socket.connect(Number(port ?? 6379), found.address, resolve);
    });
    const { address } = socket.address();
    return { from: address, here: isLoopback(address) || address === found.address };
  } catch {
    return null;
  } finally {
    socket.close();
  }
}
