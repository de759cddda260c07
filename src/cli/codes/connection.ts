// Operating system and TLS error codes that appear in messages about an unreachable node.
import { TLS_CAUSES, type TlsCode } from '../../core/net/tls-causes.js';
import type { Code } from './code.js';

const code = (meaning: string, cause: string, todo: string): Code => ({ meaning, causes: [cause], todo: [todo] });
const ROUTE = 'check the address, and the routes and firewalls between this host and the server';

const TLS_MEANINGS: Record<TlsCode, string> = {
  SELF_SIGNED_CERT_IN_CHAIN: "The server's certificate chain ends in a root CA that this host does not trust.",
  DEPTH_ZERO_SELF_SIGNED_CERT: "The server's certificate is self-signed, and this host does not trust it.",
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'The server sent only its own certificate, and its issuer is unknown.',
  UNABLE_TO_GET_ISSUER_CERT: 'The CA file has an intermediate certificate of the server, but not its root.',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: "The issuer of the server's certificate chain is not among the trusted CAs.",
  CERT_SIGNATURE_FAILURE: "The signature of the server's certificate does not match the key of its CA.",
  CERT_HAS_EXPIRED: "A certificate in the server's chain has expired.",
  CERT_NOT_YET_VALID: "A certificate in the server's chain is not valid yet.",
  ERR_TLS_CERT_ALTNAME_INVALID: "The server's certificate does not cover the name or address that was used.",
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: 'The server requires a client certificate, and none was sent.',
  ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE:
    'The server ended the TLS handshake, usually for lack of a client certificate.',
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: 'The server rejected the client certificate as invalid.',
  ERR_SSL_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE: 'The client certificate is not issued for use by a client.',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED: 'The server rejected the client certificate as expired.',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: 'The server does not trust the CA of the client certificate.',
  ERR_OSSL_X509_KEY_VALUES_MISMATCH: 'The private key does not belong to the client certificate.',
  ERR_SSL_WRONG_VERSION_NUMBER: "The server's reply to the TLS handshake is not TLS.",
  ERR_SSL_PACKET_LENGTH_TOO_LONG: "The server's reply is too long for a TLS record, so it is probably plain text.",
  SERVER_WITHOUT_TLS: 'The settings ask for TLS, but the Redis server speaks plain text on this port.',
  SERVER_REQUIRES_TLS: 'The address has no TLS, but the Redis server requires TLS on this port.',
};

const tls = Object.entries(TLS_MEANINGS).map(([name, meaning]) => [
  name,
  code(meaning, TLS_CAUSES[name as TlsCode], 'openssl s_client -connect HOST:PORT -showcerts </dev/null'),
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
