// The command that shows why a node cannot be reached. Pure. It must work as it stands: redis-cli knows nothing of the
// certificate authority that seq was given, so it fails on a TLS node whatever is wrong.
import { advice, redis, shellLine, type NextStep } from '../../../errors/steps.js';
import { shellWord } from '../../../errors/step-lines.js';
import { isAboutCertificate, mismatchedProtocol } from '../../../net/tls-causes.js';
import { correctAddressStep } from '../../../errors/wrong-server.js';

/** `note`: the error from the node, or from its connection. */
export function reachCommand(url: string, note: string): NextStep {
  const correction = correctAddressStep(url, note);
  if (correction) return correction;
  // Only the operator can decide to give up TLS, and a command with the wrong protocol could expose the password.
  const spoken = mismatchedProtocol(note);
  if (spoken === 'tls' && url.startsWith('sentinel:'))
    return advice(`keep the address ${url}, and turn on TLS for it by setting SEQ_TLS_CA to the file of its CA`);
  if (spoken === 'tls')
    return advice(`turn on TLS for ${url} with a rediss:// address, and with SEQ_TLS_CA if its CA is a private one`);
  if (spoken === 'plain')
    return advice(
      `use the TLS port of ${url} (tls-port in redis.conf); only if its traffic and password may be unencrypted, ` +
        'use redis:// and remove the TLS settings',
    );
  const tls = /^rediss:\/\/(?:[^@/]*@)?([^/?]+)/.exec(url);
  if (tls === null) return redis(url, 'ping');
  // Shows the chain of the server, and whether it answers at all. With a wrong authority the chain says which is right.
  return shellLine(
    `openssl s_client -connect ${shellWord(tls[1]!)}${isAboutCertificate(note) ? ' -showcerts' : ''} </dev/null`,
  );
}
