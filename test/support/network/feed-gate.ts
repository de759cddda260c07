// A proxy in front of a sequencer that holds another sequencer's backfill at a chosen height.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

/** Answers as a busy peer to feeds below `lowest`, so the backfill waits without a timeout. */
export async function startGate(lowest: number) {
  const gate = { url: '', upstream: '', lowest };
  const server = createServer((incoming, response) => {
    const url = new URL(incoming.url!, gate.upstream);
    const error = { code: 'TOO_MANY_FEEDS', message: 'busy', why: '', next: [], retryable: true };
    if (Number(url.searchParams.get('from') ?? Infinity) < gate.lowest)
      return void response.writeHead(503).end(JSON.stringify({ error }));
    const { method, headers } = incoming;
    const outgoing = request(url, { method, headers }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode!, reply.headers)),
    );
    incoming.pipe(outgoing.on('error', () => response.destroy()));
  });
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return Object.assign(gate, { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
}
