// Reads the children's state during the whole run, at every sequencer. Reads overlap: a leader that wakes from a pause
// must find some that began after its successor's commits, because only those can show a stale answer.
import { sendToRoute } from '../../core/sequencer-api/call-route.js';
import type { Prng } from './prng.js';
import { rest } from './readers.js';
import type { Recorder } from './recorder.js';

export interface QueryReader {
  sequencers: readonly { name: string; url: string }[];
  everyMs: number;
  limitMs: number;
  prng: Prng;
  record: Recorder;
  signal: AbortSignal;
}

export async function readAnswers(reader: QueryReader): Promise<void> {
  const open = new Set<Promise<void>>();
  while (!reader.signal.aborted) {
    const read: Promise<void> = readOnce(reader).finally(() => open.delete(read));
    open.add(read);
    await rest(reader.everyMs, reader.signal);
  }
  await Promise.all(open);
}

async function readOnce({ sequencers, limitMs, prng, record, signal }: QueryReader): Promise<void> {
  const { name: who, url } = prng.pick(sequencers);
  const kind = prng.pick(['query', 'query', 'query', 'after', 'sync'] as const);
  const after = kind === 'after' ? record.highest : null;
  const route = kind === 'sync' ? 'sync' : 'query';
  const body = kind === 'sync' ? undefined : Buffer.from('null');
  const from = record.now();
  const reply = await sendToRoute(route, {
    url,
    query: { after: after ?? undefined },
    body,
    timeoutMs: limitMs,
    signal,
  });
  if (reply.outcome !== 'answered' || reply.status === 503) return;
  const text = reply.body.toString('utf8');
  if (reply.status !== 200) {
    if (!/"code":"LANE_(NOT_FOUND|MOVED)"/.test(text))
      record.trouble(who, 'answer', `a read (${kind}) was answered with ${reply.status}: ${text.slice(0, 300)}`);
    return;
  }
  const { height, hash, answer } = JSON.parse(text) as { height: number; hash: string; answer: unknown };
  const t = record.now();
  if (kind === 'sync') record.add({ is: 'head', from, t, who, height, hash, epoch: 0 });
  else record.add({ is: 'answer', from, t, who, height, after, answer });
}
