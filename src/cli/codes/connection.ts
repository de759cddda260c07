// Operating system and TLS error codes that appear in messages about an unreachable node.
import { TLS_CAUSES } from '../../core/net/tls-causes.js';
import type { Code } from './code.js';

const code = (meaning: string, cause: string, todo: string): Code => ({ meaning, causes: [cause], todo: [todo] });
const ROUTE = 'check the address, and the routes and firewalls between this host and the server';

const tls = Object.entries(TLS_CAUSES).map(([name, cause]) => [
  name,
  code('The TLS handshake with a node failed.', cause, 'openssl s_client -connect HOST:PORT -showcerts </dev/null'),
]);

export const CONNECTION: Record<string, Code> = {
  ECONNREFUSED: code(
    "The connection was refused, because nothing is listening at the node's address.",
    'the Redis server is not running, or the address is wrong',
    'start the server, or correct its address (seq config show prints it)',
  ),
  ECONNRESET: code(
    'The connection to a node was reset.',
    'the Redis server, a proxy or a firewall closed the connection',
    'check the log of the Redis server',
  ),
  ETIMEDOUT: code('The connection to a node timed out.', 'the host is down, or a firewall drops the packets', ROUTE),
  EHOSTUNREACH: code("There is no route to the node's host.", 'the host is down, or a firewall blocks it', ROUTE),
  ENETUNREACH: code("There is no route to the node's network.", 'a network interface or a route is down', ROUTE),
  ENOTFOUND: code(
    "The node's host name could not be resolved.",
    'the name is mistyped, or has no DNS record',
    'correct the host name (seq config show prints it)',
  ),
  EAI_AGAIN: code(
    "The DNS lookup of the node's host name failed temporarily.",
    'the DNS server did not respond',
    'check the DNS servers that this host uses',
  ),
  ...(Object.fromEntries(tls) as Record<string, Code>),
};
