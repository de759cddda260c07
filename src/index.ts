// The public interface of the package: the client, its types and the codes of its errors (docs/CLIENT.md). It loads
// built-in modules of Node alone. Commands are not part of it.
export { SequencerClient } from './client/client.js';
export { childDataOf, itemsOf } from './client/items.js';
export type {
  FollowLanesOptions,
  LaneCheckpoint,
  LaneComplete,
  LaneEvent,
  LaneItem,
  LaneNotice,
  LaneProblem,
} from './client/lane-events.js';
export type {
  CallOptions,
  ChainItem,
  ClientOptions,
  ConfirmedHead,
  FollowItemsOptions,
  FollowOptions,
  ItemReceipt,
  LaneHandle,
  ListedLane,
  ListLanesOptions,
  NewItem,
  QueryAnswer,
  QueryOptions,
  RemoveLaneOptions,
  SequencerAnswer,
  SequencerLimits,
  SubmitEachOptions,
  SubmitOptions,
  SubmitResult,
} from './client/types.js';
export { isErrorCode } from './core/errors/error-codes.js';
export type { ErrorCode } from './core/errors/error-codes.js';
export { SeqError } from './core/errors/errors.js';
export type { CommittedBlock, SequencerStatus } from './core/ports/public-types.js';
export type { AddedLane, RemovedLane } from './core/format/http/lane-change.js';
export type { Epoch, Hash, Height } from './core/protocol/types.js';
