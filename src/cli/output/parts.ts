// Parts that the outputs of several topics share.
import { boolean, fields, integer, sha256, text, uint64 } from './declare.js';

export const committedHead = fields({
  height: uint64,
  hash: sha256.nullable().describe('Null when the height is proven but its hash could not be read.'),
}).describe('The highest block that is known to be committed.');

export const hold = fields({ by: text, reason: text, ttlMs: integer, nodes: integer }).describe(
  'A hold, during which no new leader is elected.',
);

export const sequencerRelease = fields({
  id: text,
  version: text.describe('Empty if it is unknown.'),
  level: integer.describe('the highest format level that it knows'),
}).describe('The version of a sequencer, and the highest format level that it supports.');

export const heightRange = fields({ heightFrom: uint64, heightTo: uint64 }).describe(
  'A range of heights, including both ends.',
);

export const leaderTerm = fields({ id: text, epoch: uint64 }).describe('The leader and the epoch of its term.');

export const verifiedNode = fields({ id: text, entries: integer, verified: boolean, violations: integer }).describe(
  'What was verified on one node.',
);
