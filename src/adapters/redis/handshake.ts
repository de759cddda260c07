// The first commands on a new connection.
import type { Endpoint } from './client-options.js';
import { hasCode, needsNoPassword } from './error-replies.js';
import { assertMaster } from './sentinel.js';
import { isErrorReply, type Wire } from './wire/wire.js';

export interface Login {
  username?: string;
  password?: string;
  /** Where the password was read, for messages. */
  passwordFile?: string;
}

/** AUTH, SELECT, and a PING that proves that the server answers, in one round trip. */
export async function handshake(client: Wire, settings: Endpoint & Login): Promise<void> {
  const username = settings.username ?? settings.address.username;
  const password = settings.password ?? settings.address.password;
  const sent: Promise<unknown>[] = [];
  // A server at maxclients closes the connection, and a second write would fail before its error is read.
  client.together(() => {
    if (password !== undefined)
      sent.push(
        client
          .send('auth', username === undefined ? [password] : [username, password])
          .catch((error: unknown) => refusePassword(error, password, settings.passwordFile)),
      );
    if (settings.address.db !== 0) sent.push(client.send('select', [settings.address.db]));
    if (settings.sentinel !== undefined) sent.push(assertMaster(client));
    sent.push(client.send('ping', []));
  });
  // The first error counts immediately, because such a server never answers the later commands.
  void Promise.allSettled(sent);
  let pong: unknown;
  for (const reply of sent) pong = await reply;
  if (!Buffer.isBuffer(pong) && typeof pong !== 'string') throw new Error('unexpected reply to PING');
  if (pong.toString() !== 'PONG') throw new Error('unexpected reply to PING');
}

/**
 * A password for a server that has none is a configuration matter, not a reason to refuse the server. White space that
 * an editor left in a password cannot be seen, so the refusal names it.
 */
function refusePassword(error: unknown, password: string, file: string | undefined): void {
  if (!isErrorReply(error)) throw error;
  if (needsNoPassword(error)) return;
  if (hasCode(error, 'WRONGPASS') && password === '')
    error.message =
      file === undefined
        ? 'WRONGPASS the password command prints nothing'
        : `WRONGPASS the password file is empty: ${file}`;
  if (hasCode(error, 'WRONGPASS') && /^\s|\s$|[\r\n]/.test(password))
    error.message =
      'WRONGPASS the password begins or ends with spaces, a carriage return (CR) or a byte-order mark, ' +
      'or has several lines' +
      (file === undefined ? '' : `: ${file}`);
  throw error;
}
