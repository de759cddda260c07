// Redis closes an HTTP connection without a reply, so only a second connection shows that --http names a node.
import { connect } from 'node:net';
import { amended, SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';

const PROBE_TIMEOUT_MS = 500;
const REDIS_REPLY = /^(\+PONG|-(NOAUTH|NOPERM|DENIED|LOADING))\b/;

/** Throws `error`. If no sequencer was found, its first steps name those of `urls` that lead to a Redis server. */
export async function throwNamingRedisPorts(error: unknown, urls: readonly string[] = []): Promise<never> {
  if (!(error instanceof SeqError) || error.code !== 'NO_SEQUENCER') throw error;
  const answers = await Promise.all(urls.map((url) => answersAsRedis(new URL(url))));
  const steps = urls
    .filter((_, at) => answers[at])
    .map((url) => advice(`${url} is a Redis server, so pass it with --node; --http takes the address of a sequencer`));
  throw steps.length === 0 ? error : amended(error, { next: steps });
}

function answersAsRedis({ hostname, port }: URL): Promise<boolean> {
  if (port === '') return Promise.resolve(false);
  const socket = connect({ host: hostname.replace(/^\[|\]$/g, ''), port: Number(port), timeout: PROBE_TIMEOUT_MS });
  socket.write('*1\r\n$4\r\nPING\r\n');
  return new Promise<boolean>((resolve) => {
    socket.once('data', (bytes: Buffer) => resolve(REDIS_REPLY.test(bytes.toString('latin1', 0, 16))));
    for (const event of ['timeout', 'error', 'close']) socket.on(event, () => resolve(false));
  }).finally(() => socket.destroy());
}
