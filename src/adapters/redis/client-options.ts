// The options of ioredis for one attempt to connect. Its own retries and queues are off (docs/PROTOCOL.md section 11).
import { isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';
import type { RedisOptions } from 'ioredis';
import type { SentinelSettings } from './sentinel.js';
import type { NodeUrl } from './url.js';

export interface TlsSettings {
  /** PEM texts. */
  ca?: string;
  cert?: string;
  key?: string;
  serverName?: string;
  /** False accepts any certificate. */
  verify?: boolean;
}

export interface Endpoint {
  address: NodeUrl;
  tls?: TlsSettings;
  sentinel?: SentinelSettings;
}

export function clientOptions(endpoint: Endpoint, connectLimitMs: number): RedisOptions {
  const { address } = endpoint;
  const tls = tlsOptions(endpoint);
  const options: RedisOptions = {
    protocol: 2,
    lazyConnect: true,
    retryStrategy: () => null,
    enableOfflineQueue: false,
    autoResendUnfulfilledCommands: false,
    autoResubscribe: false,
    maxRetriesPerRequest: 0,
    // A server's notice would otherwise move the connection to another address.
    maintNotifications: 'disabled',
    enableReadyCheck: false,
    disableClientInfo: true,
    connectTimeout: connectLimitMs,
    disconnectTimeout: 50,
    noDelay: true,
    ...(tls && { tls }),
  };
  if (address.transport === 'unix') return { ...options, path: address.path };
  return { ...options, host: address.host, port: address.port };
}

/** Undefined: the endpoint has no TLS. */
export function tlsOptions({ address, tls }: Endpoint): ConnectionOptions | undefined {
  if (address.transport !== 'tls' && tls === undefined) return undefined;
  const name = tls?.serverName ?? address.host.replace(/\.$/, '');
  return {
    ...(tls?.ca === undefined ? {} : { ca: tls.ca }),
    ...(tls?.cert === undefined ? {} : { cert: tls.cert }),
    ...(tls?.key === undefined ? {} : { key: tls.key }),
    // Node sends no SNI by itself. An IP address is not allowed there, so the certificate is checked against it
    // directly.
    ...(isIP(name) === 0
      ? name !== '' && { servername: name }
      : { checkServerIdentity: (_host, cert) => checkServerIdentity(name, cert) }),
    rejectUnauthorized: tls?.verify !== false,
  };
}
