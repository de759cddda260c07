// A host that cannot open a lane says why in that lane, as a sequencer does that ends on a failure (docs/PROTOCOL.md
// section 2). Otherwise `seq status` would tell the operator to start what already runs, or what is refused again.
import type { SeqError } from '../errors/errors.js';
import type { Clock } from '../ports/ports.js';
import { FINAL_RECORD_TTL_MS, lastWordOf } from '../format/heartbeat/final-record.js';
import { FORMAT_LEVEL } from '../format/versions/level.js';
import { presenceRecord } from '../format/heartbeat/presence.js';
import { BY_PROCESS } from '../format/heartbeat/process-lane.js';
import { askAll } from '../nodes/ask-all.js';
import type { LaneSeat } from './hosted-lane.js';
import type { HostSettings } from './ports.js';

/** The next attempt to open the lane repeats it, so the answers of the nodes do not matter. */
export async function announceRefusal(
  { code, message }: SeqError,
  { nodes, facts: ofSeat }: Pick<LaneSeat, 'nodes' | 'facts'>,
  { settings, ports }: { settings: HostSettings; ports: { clock: Clock; cluster: { limitMs: number } } },
): Promise<void> {
  const { clock, cluster } = ports;
  const facts = { ...ofSeat, host: settings.hostname, format: FORMAT_LEVEL, lastWord: lastWordOf(code, message) };
  const id = ofSeat?.lanes === 'many' ? settings.id + BY_PROCESS : settings.id;
  const { pid } = settings;
  const presence = presenceRecord({
    id,
    role: 'stopping',
    pid,
    facts,
    height: 0,
    version: '',
    url: '',
    configDigest: '',
  });
  const call = { script: 'announce', presence, ttlMs: FINAL_RECORD_TTL_MS } as const;
  await askAll(nodes, (node) => node.call(call, cluster.limitMs), { limitMs: cluster.limitMs, clock });
}
