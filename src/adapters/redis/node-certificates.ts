// The certificates that a new connection to a node would use: the server's, its sentinels' and the client's.
import { TLSSocket } from 'node:tls';
import {
  chainOf,
  neededCertificates,
  tryHandshake,
  validityOf,
  type CertificateSource,
  type Handshake,
} from '../../core/net/certificates.js';
import { isTlsFailure } from '../../core/net/tls-causes.js';
import { tlsOptions } from './client-options.js';
import { Connection, renewed, socketOf, type ConnectionSettings, type ServerAccess } from './connection.js';
import { connectionSettings } from './node.js';
import { sentinelAddresses } from './sentinel.js';

const TIMEOUT_MS = 5000;

export async function nodeCertificates(node: ServerAccess & { id: string; url: string }): Promise<CertificateSource[]> {
  const initial = connectionSettings(node);
  if (tlsOptions(initial) === undefined) return [];
  const settings = await renewed(initial);
  const tls = tlsOptions(settings);
  const { host, port, path, transport } = settings.address;
  const sentinels = settings.sentinel ? sentinelAddresses(settings.sentinel) : [];
  const [server, ...ofSentinels] = await Promise.all([
    settings.sentinel
      ? tryPrimary(settings)
      : tryHandshake({ ...tls, ...(transport === 'unix' ? { path } : { host, port }) }),
    ...sentinels.map((sentinel) =>
      tryHandshake({ ...tlsOptions({ ...settings, address: { ...settings.address, ...sentinel } }), ...sentinel }),
    ),
  ]);
  return [
    { use: 'node', source: node.id, ...server },
    {
      use: 'node-client',
      source: node.id,
      chain: neededCertificates(settings.tls?.cert, settings.tls?.ca).map(validityOf),
    },
    ...sentinels.map(({ host, port }, at) => ({
      use: 'sentinel' as const,
      source: `${host}:${port}`,
      ...ofSentinels[at]!,
    })),
  ];
}

/** Only the sentinels know the primary, so this is an ordinary, verified connection. */
async function tryPrimary(settings: ConnectionSettings): Promise<Handshake> {
  const connection = new Connection(settings);
  const answer = await connection.run(TIMEOUT_MS, async (client) => {
    const socket = socketOf(client);
    return socket instanceof TLSSocket ? chainOf(socket, settings.tls?.ca) : undefined;
  });
  connection.close();
  if (answer.answered) return { chain: answer.value };
  const { reply } = answer;
  return {
    chain: undefined,
    failure: reply.outcome === 'unknown' && isTlsFailure(reply.cause) ? reply.cause : undefined,
  };
}
