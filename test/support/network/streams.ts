// Both ends of a submission stream, as a test sees them. All end with the test.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { onTestFinished } from 'vitest';
import { WebSocket, type ClientOptions } from 'ws';
import { MessageWriter, readFrames, type BatchHead } from '../../../src/core/format/http/frames.js';
import type { LaneHandle } from '../../../src/index.js';
import { until } from '../patience.js';
import { linesOf } from './http-callers.js';

/** The submissions by POST that the servers of this process receive from now on, except those of sequencers. */
export function recordPosts(): IncomingMessage[] {
  const posts: IncomingMessage[] = [];
  const record = (message: unknown): void => {
    const { request } = message as { request: IncomingMessage };
    if (request.method === 'POST' && !('seq-caller' in request.headers)) posts.push(request);
  };
  subscribe('http.server.request.start', record);
  onTestFinished(() => void unsubscribe('http.server.request.start', record));
  return posts;
}

/** Submits the item `warm-up` until a stream carries it. On a busy machine, the first call may not wait that long. */
export async function awaitStream(client: Pick<LaneHandle, 'submit'>): Promise<void> {
  const posts = recordPosts();
  await until('a streamed batch', async () => {
    posts.length = 0;
    await client.submit({ key: 'warm-up', data: '' });
    return posts.length === 0;
  });
}

/** How many streams a sequencer has accepted. */
export async function countStreams(url: string, headers: Record<string, string> = {}): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`, { headers })).text();
  return Number(/^seq_http_requests_total\{.*status="101".*\} (\d+)$/m.exec(metrics)?.[1] ?? 0);
}

export const lineOf = (key: string, data = key): string => `${JSON.stringify({ key, data })}\n`;

/** A stream without the client library. Rejects with the status of a refusal. */
export async function openRawStream(url: string, options: ClientOptions = {}) {
  const socket = new WebSocket(`${url}/v1/submissions`, options);
  onTestFinished(() => socket.terminate());
  const closed = new Promise<number>((resolve) => socket.on('close', resolve).on('error', () => undefined));
  const waiting = new Map<number, (answer: { status: number; headers: any; lines: any[] }) => void>();
  socket.on('message', (message: Buffer) =>
    readFrames(message, Infinity, ({ id, status, headers }, body) => {
      waiting.get(id)?.({ status: status as number, headers, lines: linesOf(String(body)) });
      return true;
    }),
  );
  await once(socket, 'open');
  let id = 0;
  const send = (body: string, head: Partial<BatchHead> = {}) => {
    const writer = new MessageWriter();
    writer.add({ id: ++id, bytes: Buffer.byteLength(body), ...head }, body);
    socket.send(writer.take());
    return new Promise<{ status: number; headers: any; lines: any[] }>((resolve) => waiting.set(id, resolve));
  };
  return { socket, closed, send };
}
