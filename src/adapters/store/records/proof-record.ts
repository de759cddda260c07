// A chain's proof of its generation (protocol/provenance.ts). A record of another generation than the
// chain's proves nothing.
import { parseObject } from '../../../core/net/http-answer.js';
import { parseProof } from '../../../core/format/node-records/roster-text.js';
import type { GenerationProof } from '../../../core/protocol/provenance.js';
import { META, written, type ChainFile } from '../chain-file.js';

export function readProof({ meta }: ChainFile): GenerationProof | undefined {
  return parseProof(parseObject(meta.get(META.proof) ?? Buffer.alloc(0)));
}

/** Resolves when it is synced. Throws STORE_WRITE_FAILED. */
export function writeProof({ meta }: ChainFile, dir: string, proof: GenerationProof): Promise<void> {
  return written(dir, meta.put(META.proof, Buffer.from(JSON.stringify(proof))));
}
