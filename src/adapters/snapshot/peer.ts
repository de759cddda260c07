// The snapshots of another sequencer, read over its HTTP address (docs/HTTP.md).
import type { ClientTls } from '../../core/net/http-call.js';
import { PeerLacksLane } from '../../core/ports/peer-port.js';
import { HttpStream } from '../../core/net/http-stream.js';
import type { SnapshotSource } from '../../core/ports/snapshots.js';
import { formatTarget } from '../../core/format/http/routes.js';
import { newestFirst } from '../../core/format/chain/snapshot.js';
import { callRoute, type Reply } from '../../core/sequencer-api/call-route.js';

/** A new sequencer waits this long for a peer that hangs. */
const LIST_MS = 3000;
const MANIFEST_MS = 60_000;
/** The longest silence during a download. */
const SILENCE_MS = 30_000;
const MOST_LISTED = 16;

/** Every method throws an Error that says what the peer did. */
export function peerSnapshots(
  url: string,
  access: { token?: string; tls?: ClientTls; headers?: Record<string, string> },
  signal: AbortSignal,
): SnapshotSource {
  const call = { url, connectMs: LIST_MS, sliding: true, signal };
  return {
    name: url,
    async list() {
      const reply = await callRoute('listSnapshots', { ...call, ...access, timeoutMs: LIST_MS });
      if (reply.outcome === 'refused' && ['LANE_NOT_FOUND', 'NO_LEADER'].includes(reply.error.code)) {
        const { message, why } = reply.error;
        throw new PeerLacksLane({ code: 'SNAPSHOT_FAILED', message, why, changed: 'nothing', next: [] });
      }
      return newestFirst(valueOf(reply)).slice(0, MOST_LISTED);
    },
    async manifest(id) {
      return valueOf(await callRoute('getManifest', { ...call, ...access, id, timeoutMs: MANIFEST_MS }));
    },
    async *content(id) {
      const path = formatTarget('downloadSnapshot', { id });
      const stream = new HttpStream({ url, path, ...access, idleMs: SILENCE_MS, signal });
      try {
        const { status } = await stream.open();
        if (status !== 200) throw new Error(`it answered ${status}`);
        for (let chunk = await stream.read(); chunk; chunk = await stream.read()) yield chunk;
      } catch (error) {
        throw new Error(`the download was interrupted: ${(error as Error).message}`, { cause: error });
      } finally {
        stream.close();
      }
    },
  };
}

function valueOf<Value>(reply: Reply<Value>): Value {
  if (reply.outcome === 'accepted') return reply.value;
  if (reply.outcome !== 'refused') throw new Error(reply.why);
  throw new Error(`${reply.error.message}: ${reply.error.why}`);
}
