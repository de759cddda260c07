// The snapshots of another sequencer, read over its HTTP address (docs/HTTP.md).
import type { IncomingMessage } from 'node:http';
import { sequencerErrorOf, describeForeignAnswer, parseObject } from '../../base/http-answer.js';
import { httpCall, openRequest, targetOf, type ClientTls } from '../../base/http-call.js';
import type { SnapshotSource } from '../../base/snapshots.js';
import { MOST_MANIFEST_BYTES, isSnapshotId, newestFirst } from '../../format/snapshot.js';

/** A new sequencer waits this long for a peer that hangs. */
const LIST_MS = 3000;
const MANIFEST_MS = 60_000;
/** The longest silence during a download. */
const SILENCE_MS = 30_000;
const MOST_LISTED = 16;

/** Every method throws an Error that says what the peer did. */
export function peerSnapshots(
  url: string,
  access: { token?: string; tls?: ClientTls },
  signal: AbortSignal,
): SnapshotSource {
  /** Undefined: the route is unknown there, as it is in earlier releases. */
  async function get(path: string, limitMs: number): Promise<Buffer | undefined> {
    const limits = { limitMs, connectMs: LIST_MS, sliding: true, maxReplyBytes: MOST_MANIFEST_BYTES };
    const answer = await httpCall({ url, path: `/v1/snapshots${path}`, ...access, ...limits, signal });
    if (answer.outcome !== 'answered') throw new Error(answer.why);
    if (answer.status === 200) return answer.body;
    const error = sequencerErrorOf(parseObject(answer.body));
    if (error?.code === 'NO_ROUTE') return undefined;
    throw new Error(error ? `${error.message}: ${error.why}` : describeForeignAnswer(answer));
  }
  return {
    name: url,
    async list() {
      const { snapshots } = parseObject((await get('', LIST_MS)) ?? '') ?? {};
      const ids = Array.isArray(snapshots) ? snapshots.map((one: { id?: unknown } | null) => one?.id) : [];
      return newestFirst(ids.filter(isSnapshotId)).slice(0, MOST_LISTED);
    },
    manifest: async (id) => (await get(`/${id}`, MANIFEST_MS)) ?? Buffer.alloc(0),
    async *content(id) {
      const request = openRequest(targetOf(url, `/v1/snapshots/${id}/content`) as URL, access);
      const stop = (): void => void request.destroy(new Error('cancelled by the caller'));
      signal.addEventListener('abort', stop, { once: true });
      request.setTimeout(SILENCE_MS, () => request.destroy(new Error(`no data received for ${SILENCE_MS} ms`)));
      try {
        signal.throwIfAborted();
        const response = await new Promise<IncomingMessage>((resolve, reject) => {
          request.once('response', resolve).on('error', reject).end();
        });
        if (response.statusCode !== 200) throw new Error(`it answered ${response.statusCode}`);
        yield* response as AsyncIterable<Buffer>;
      } catch (error) {
        throw new Error(`the download was interrupted: ${(error as Error).message}`, { cause: error });
      } finally {
        signal.removeEventListener('abort', stop);
        request.destroy();
      }
    },
  };
}
