// Reads the --http of a command that calls a sequencer: a URL, or the HOST:PORT that `seq run --http` takes.
import { advice } from '../../../core/errors/steps.js';
import type { ClientTls } from '../../../core/net/http-call.js';
import { isLoopback } from '../../../core/net/loopback.js';
import { HOST } from '../../../core/text/address.js';
import { usageError } from '../terminal/failure.js';
import { checkSequencerAddress } from './address-flags.js';

const HOST_AND_PORT = new RegExp(String.raw`^(?:(${HOST})?:)?(\d{1,5})$`, 'u');
/** A server that listens on every address is reached on loopback. */
const LOOPBACK_OF: Record<string, string> = { '': '127.0.0.1', '0.0.0.0': '127.0.0.1', '[::]': '[::1]' };

/** Throws USAGE for an invalid address, and where a guessed scheme could send the token over the network in clear. */
export function sequencerUrl(address: string, { token, tls }: { token?: string; tls: ClientTls }): string {
  const [, listenHost = '', port] = HOST_AND_PORT.exec(address) ?? [];
  if (port === undefined) return checkSequencerAddress(address, '--http');
  const host = Object.hasOwn(LOOPBACK_OF, listenHost) ? LOOPBACK_OF[listenHost]! : listenHost;
  const hasTls = tls.ca !== undefined || tls.cert !== undefined;
  if (!hasTls && token !== undefined && !isLoopback(host.replace(/^\[|\]$/g, '')))
    throw usageError(`--http ${host}:${port} needs a scheme, because plain HTTP would expose the token`, [
      advice(`--http https://${host}:${port}`),
      advice(`--http http://${host}:${port}, if the network is trusted`),
    ]);
  return checkSequencerAddress(`${hasTls ? 'https' : 'http'}://${host}:${port}`, '--http');
}
