// Finds out whether a server beyond loopback serves clients that have no credentials. The settings cannot tell, because
// a server may accept a password that it does not need, or may have an open user `default` beside the configured one.
import { isLoopback } from '../../core/net/loopback.js';
import type { NodeReply } from '../../core/protocol/types.js';
import { Connection, readAnswer, renewed, send, socketOf, type ConnectionSettings } from './connection.js';

const verdict = (value: boolean): NodeReply<boolean> => ({ outcome: 'accepted', incarnation: '', value });

/** `own` is a connection with the configured credentials. `key` is only tested for existence. */
export async function isOpenServer(own: Connection, key: string, timeoutMs: number): Promise<NodeReply<boolean>> {
  // The address of the socket counts, because a name or a sentinel may lead to loopback. A Unix socket has none.
  const peer = await own.run(timeoutMs, async (client) => socketOf(client)?.remoteAddress);
  if (!peer.answered) return peer.reply;
  if (peer.value === undefined || isLoopback(peer.value)) return verdict(false);
  const settings = await renewed(own.settings);
  const anonymous = new Connection(withoutCredentials(settings));
  const answer = await anonymous.run(timeoutMs, (client) => send(client, 'exists', [key]));
  anonymous.close();
  const reply = readAnswer(answer, () => true);
  if (reply.outcome === 'refused')
    return reply.reason === 'NOAUTH' || reply.reason === 'NOPERM' ? verdict(false) : reply;
  // A server that wants a client certificate ends the connection instead of replying.
  const wantsCertificate = reply.outcome === 'unknown' && reply.late === undefined && settings.tls?.cert !== undefined;
  return wantsCertificate ? verdict(false) : reply;
}

/** The sentinels keep their password, because they only supply the address. */
function withoutCredentials({ address, tls, sentinel }: ConnectionSettings): ConnectionSettings {
  return {
    address: { ...address, username: undefined, password: undefined },
    tls: tls && { ...tls, cert: undefined, key: undefined },
    sentinel,
  };
}
