// Sequencers in memory behind the shipped server, and a reader of their feeds. All end with the test.
import { onTestFinished } from 'vitest';
import { startHttpServer, type HttpServerOptions } from '../../../src/adapters/http-server/server.js';
import { encodeItems } from '../../../src/core/format/chain/items.js';
import { FakeSequencer } from '../memory/fake-sequencer.js';
import { directoryOf } from './http-server.js';
import { fetch } from '../openapi.js';

export function laneNamed(lane: string, id?: string): FakeSequencer {
  return Object.assign(new FakeSequencer(id), { state: { lane } });
}

/** One block of items without keys. */
export function pushItems(api: FakeSequencer, ...texts: string[]): void {
  api.push(encodeItems(texts.map((text) => ({ data: Buffer.from(text) }))));
}

/** A list is served as a fleet serves its lanes. Returns the server's address. */
export async function serveLanes(apis: FakeSequencer | FakeSequencer[], options: Partial<HttpServerOptions> = {}) {
  const directory = directoryOf([apis].flat(), 1024 * 1024);
  const server = await startHttpServer({
    listen: { host: '127.0.0.1', port: 0 },
    ...options,
    lanes: { ...directory, only: Array.isArray(apis) ? undefined : apis, ...options.lanes },
    bounds: { closeMs: 50, holdMs: 50, ...options.bounds },
  });
  onTestFinished(() => server.close());
  return server;
}

/** `text()` is what has come so far. `ended` is all of it. */
export async function openFeed(url: string, headers: Record<string, string> = {}) {
  const response = await fetch(url, { headers });
  let text = '';
  const read = async (): Promise<string> => {
    for await (const part of response.body?.pipeThrough(new TextDecoderStream()) ?? []) text += part;
    return text;
  };
  const ended = read();
  // The server's end cuts a feed that the test has left open.
  ended.catch(() => undefined);
  return { status: response.status, headers: response.headers, text: () => text, ended };
}

export function linesOf(text: string): any[] {
  return text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));
}
