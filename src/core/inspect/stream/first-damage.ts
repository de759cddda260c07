// Finds the lowest damaged or missing block of a node that reports itself as damaged. Such a fault breaks the hash
// chain at one height only, so a binary search cannot find it. The stream is read from its floor instead.
import type { NodeProbe } from '../../nodes/node-probe.js';
import { readChunks, type ChunkOptions } from './chunks.js';
import type { Divergence } from './stream-findings.js';
import { NodeProof } from './verify-node.js';

/** Keeps `stream inspect` within its timeout. `stream verify` has no such limit. */
const MAX_HEIGHTS = 20_000;

type DamageOptions = Omit<ChunkOptions, 'from' | 'to' | 'newestFirst'> & { only?: ReadonlySet<string> };

export async function findFirstDamage(options: DamageOptions): Promise<Divergence[]> {
  const shown = options.probes.filter(({ id }) => options.only?.has(id) ?? true);
  return (await Promise.all(shown.map((probe) => damageOf(probe, options)))).flat();
}

async function damageOf({ id, reply }: NodeProbe, options: DamageOptions): Promise<Divergence[]> {
  if (reply.outcome !== 'accepted' || reply.value.admission !== 'damaged') return [];
  const from = reply.value.floor + 1;
  const to = Math.min(reply.value.head, from + MAX_HEIGHTS - 1);
  const proof = new NodeProof(id, reply.value, from);
  const nodes = options.nodes.filter((node) => node.id === id);
  for await (const chunk of readChunks({ ...options, nodes, from, to, newestFirst: false })) {
    const [ledger] = chunk.ledgers;
    if (!ledger?.answered) break;
    proof.take(chunk.entries.get(id) ?? [], ledger.damaged, chunk);
    if (proof.firstFaultyHeight !== null)
      return [{ height: proof.firstFaultyHeight, nodes: [id], kind: 'damaged-block' }];
  }
  return [];
}
