// The values that the first release exported from dist/index.js. The build puts them there, beside the client. They are
// deprecated, so the types of `seqctl` leave them out; first-release-types.d.ts declares them.
export { blockHash, genesisHash, makeBlock } from '../core/format/chain/block.js';
export {
  checkTiming,
  DEFAULT_LIMITS,
  DEFAULT_TIMING,
  MAX_BLOCK_BYTES,
  MIB,
  usableLeaseMs,
} from '../core/timings/config.js';
export { EXIT, invariant, InvariantError } from '../core/errors/errors.js';
export { quorumOf } from '../core/protocol/quorum.js';
