// A Redis server, as `seq status` and `seq node list` report it.
import * as z from 'zod';
import { boolean, decimal, fields, integer, number, oneOf, optionalFields, text, uint64 } from './declare.js';

const nodeError = fields(
  {
    step: text.nullable().describe('The step that did not finish. Null if the node rejected the request.'),
    limitMs: number.nullable(),
    code: text.describe('The code of the rejection or the failure, such as NOAUTH.'),
    message: text,
  },
  {
    atClientLimit: z.literal(true).describe('The server runs, but is at `maxclients`.'),
    grant: text.describe('For NOPERM, the Redis command that grants the missing permission.'),
  },
).describe('Why a node did not respond, or why it rejected the request.');

const divergedHead = optionalFields({ height: decimal, has: text, committed: text, epoch: decimal }).describe(
  "A node's head that differs from the committed block at that height.",
);

export const nodeRow = fields(
  {
    id: text,
    url: text,
    state: oneOf('OK', 'WARN', 'OUT', 'EMPTY', 'FOREIGN', 'STRANGER', 'REFUSED', 'DOWN'),
    admitted: boolean,
    admission: oneOf('admitted', 'pristine', 'bootstrap', 'admitting', 'wiped', 'restarted', 'damaged', 'foreign')
      .nullable()
      .describe('The admission state (docs/PROTOCOL.md, section 8). Null if the node did not respond.'),
    holder: text
      .nullable()
      .describe('Id of the sequencer that holds its lock. Null when the lock is free or unknown (see `state`).'),
    owner: text.nullable(),
    ttlMs: integer.nullable(),
    epoch: uint64.nullable(),
    floor: uint64.nullable(),
    head: uint64.nullable(),
    headEpoch: uint64.nullable(),
    headHash: text.nullable(),
    lag: integer.nullable().describe('The number of committed blocks that it lacks. Null when either side is unknown.'),
    rttMs: number.nullable().describe('Round trip of the last call that it answered. Null when it answered none.'),
    error: nodeError.nullable(),
    note: text.describe('One sentence, for every state except OK.'),
    cluster: text,
    runId: text,
    redisVersion: text,
    uptimeSeconds: integer.nullable(),
  },
  {
    lockStuck: text.describe('Why its lock is neither renewed nor free to take. Empty otherwise.'),
    diverged: divergedHead.nullable(),
    firstDivergentHeight: decimal
      .nullable()
      .describe(
        'The lowest height at which it is known to hold another block than the committed chain. Null when ' +
          'there is none.',
      ),
  },
).describe('One Redis server.');
