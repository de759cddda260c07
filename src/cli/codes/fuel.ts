// What may be found in the streams of the other dialect (docs/FUEL.md), and the messages that its operators see in
// their logs.
import type { Code } from './code.js';

const INSPECT = 'seq stream inspect --dialect fuel --lease-key KEY';
const INSPECT_HEIGHT = `${INSPECT} --height HEIGHT`;
const STATUS = 'seq status --dialect fuel --lease-key KEY';

export const FUEL = {
  READ_ONLY_DIALECT: {
    meaning:
      'This command makes changes, and --dialect fuel is read-only because the keys belong to fuel-core. ' +
      'Nothing was sent.',
    causes: ['--dialect, SEQ_DIALECT or the context selects the fuel dialect'],
    todo: [STATUS, 'to change a `seq` cluster, omit --dialect'],
  },
  DIALECT_NOT_READ: {
    meaning: 'This command is not available with --dialect fuel, because it reads data that fuel-core does not store.',
    causes: ['the command is not one of status, stream inspect, stream verify, stream diff and check'],
    todo: [STATUS],
  },
  NO_SUCH_KEYS: {
    meaning: 'The nodes respond, but have no keys under this lease key.',
    causes: [
      '--lease-key is mistyped',
      'the database number is wrong',
      'the servers belong to another cluster, or have lost their data',
    ],
    todo: ['check --lease-key', "redis-cli --scan --pattern '*:block:stream'"],
  },
  REPAIRABLE: {
    meaning:
      'The block at this height is on fewer than a quorum of nodes, but it can still reach a quorum if ' +
      'it is also stored on the nodes that have no block at that height.',
    causes: ['a fuel-core leader died while it was writing the block to the nodes', 'the write is still in progress'],
    todo: ['if there is a leader, no action is needed: the leader repairs that height', INSPECT],
  },
  WINNABLE_CONFLICT: {
    meaning: 'The nodes hold different blocks at one height, and one of those blocks can still reach a quorum.',
    causes: [
      'two leaders each wrote to some of the nodes',
      'fuel-core signed the same block twice, so the two copies have different bytes',
    ],
    todo: ['if there is a leader, no action is needed: the leader repairs that height', INSPECT],
  },
  UNWINNABLE_CONFLICT: {
    meaning:
      'The nodes hold different blocks at one height, and either none of those blocks can reach a ' +
      'quorum, or two of them have each reached one. Block production is stopped until an operator ' +
      'chooses a block.',
    causes: [
      'a repair wrote a block to the only remaining node that had no block at that height',
      'two leaders wrote at the same height',
      'fuel-core signed the same block twice, so the two copies have different bytes',
    ],
    todo: [
      INSPECT_HEIGHT,
      "agree with the chain's operators on which block to keep, and repair that height with their own " +
        "tools, because this command only reads fuel-core's keys",
    ],
  },
  SHADOWED: {
    meaning:
      'A block is committed at this height, but one node holds a different block with a higher epoch. ' +
      'A leader that chooses between blocks by their epoch may choose the wrong block.',
    causes: ['failed elections reached only that node, and raised its epoch', 'a leader wrote to that node only'],
    todo: [
      INSPECT_HEIGHT,
      'until that node is repaired, do not let a fuel-core leader read it when the leader reconciles ' +
        "(compares the nodes' streams)",
    ],
  },
  DUPLICATE: {
    meaning: 'One node holds two different entries at the same height. The node still counts as only one vote.',
    causes: [
      "fuel-core's check for an existing entry at that height stopped early, because the stream is not " +
        'in height order',
      'the height is missing from the height index',
    ],
    todo: [INSPECT_HEIGHT],
  },
  INDEX_MISMATCH: {
    meaning:
      'The height index and the stream disagree. A height that is only in the index is rejected with ' +
      'HEIGHT_EXISTS although it has no block. A height that is only in the stream can be written a second ' +
      'time.',
    causes: ['a rolling upgrade is in progress', 'the data was only partly restored', 'entries were deleted by hand'],
    todo: ['seq stream verify --dialect fuel --lease-key KEY'],
  },
  BYTES_DIFFER: {
    meaning:
      'Two entries at one height have different bytes. The payload is not decoded, so they may be the same ' +
      'block with two signatures.',
    causes: [
      'two leaders wrote at the same height',
      'fuel-core signed the same block twice, so the two copies have different bytes',
    ],
    todo: [INSPECT],
  },
  UNREADABLE_ENTRY: {
    meaning: 'A stream entry has no height or no data, or its height is not an integer. Readers skip it.',
    causes: ['the entry was written by hand', 'another program writes to the same key'],
    todo: ['redis-cli XRANGE KEY:block:stream ID ID'],
  },
  UNREADABLE_FIELD: {
    meaning: 'The epoch of a stream entry is not an integer, so it is read as 0.',
    causes: ['the entry was written by hand'],
    todo: ['redis-cli XRANGE KEY:block:stream ID ID'],
  },
  EPOCH_ABOVE_COUNTER: {
    meaning: "A node holds an entry whose epoch is higher than the node's own epoch counter.",
    causes: ["the node's epoch counter was lost in a restart or a restore", 'the data was edited by hand'],
    todo: [STATUS, 'treat the node as one that has lost its data'],
  },
  WRONG_KEY: {
    meaning: 'One of the Redis keys has the wrong type or format.',
    causes: ['another program uses the same key', 'the lock has no expiry'],
    todo: ['redis-cli TYPE KEY'],
  },
  FUEL_NOT_ENOUGH_NODES: {
    meaning:
      'fuel-core logged "only x/N Redis nodes responded". Fewer than a quorum of nodes answered its ' +
      'reconciliation read, so it imported and produced nothing.',
    causes: [
      'nodes are down or unreachable',
      'a node accepts connections but never responds',
      'the quorum (a majority plus --quorum-budget extra nodes) is larger than the number of available nodes',
    ],
    todo: [STATUS, 'bring the unreachable nodes back'],
  },
  FUEL_NO_ENTRIES_AT_NEXT_HEIGHT: {
    meaning:
      'fuel-core found no entry at the next height that it needs. There are entries at later heights. It logs this ' +
      'as "Backlog unresolved at height H".',
    causes: [
      'the height was trimmed from every stream, because this fuel-core instance is too far behind',
      'the only copies of that block are on nodes that did not respond',
    ],
    todo: [INSPECT_HEIGHT, 'if the height was trimmed, first synchronise the fuel-core instance from its peers'],
  },
  FUEL_REPAIR_BELOW_QUORUM: {
    meaning: 'A repair by fuel-core did not reach a quorum. It logs this as "Backlog unresolved at height H".',
    causes: [
      'nodes that hold a different block at that height reject the repair',
      'nodes are down or slow',
      "the height is in a node's height index, but not in its stream",
    ],
    todo: [INSPECT_HEIGHT],
  },
  FUEL_REPAIR_ERROR: {
    meaning:
      'A repair by fuel-core failed, and its outcome is unknown. It logs this as "Backlog unresolved at height H".',
    causes: [
      'a connection was lost',
      'a request timed out',
      'a FENCING_ERROR from a single node aborted the whole repair',
    ],
    todo: [STATUS, INSPECT_HEIGHT],
  },
  FUEL_NO_WINNING_CANDIDATE: {
    meaning:
      'fuel-core found several blocks at one height, and none can reach a quorum. It logs this as "Backlog ' +
      'unresolved at height H".',
    causes: [
      'the nodes hold different blocks at that height, and too few nodes are still empty there for any ' +
        'block to reach a quorum',
    ],
    todo: [INSPECT_HEIGHT, 'seq explain UNWINNABLE_CONFLICT'],
  },
  FUEL_BACKLOG_UNRESOLVED: {
    meaning:
      'fuel-core cannot decide the next block, so it produces nothing. It logs this as "Backlog unresolved at ' +
      'height H".',
    causes: ['the reason follows in the same fuel-core log message'],
    todo: [INSPECT_HEIGHT],
  },
  FUEL_PUBLISH_FAILED: {
    meaning:
      'fuel-core logged "Failed to publish block to redis quorum with fencing checks". Fewer than a quorum of ' +
      'nodes accepted the block, but some nodes may now hold it.',
    causes: [
      'there is another leader (FENCING_ERROR)',
      'a block already exists at that height (HEIGHT_EXISTS)',
      'nodes are slow or down; a write that timed out may still have been applied',
    ],
    todo: [STATUS, INSPECT],
  },
  FUEL_TOKEN_MISSING: {
    meaning:
      'fuel-core logged "fencing token is not initialized". It tried to publish a block before an election had ' +
      'given it an epoch.',
    causes: [
      'fuel-core acquired the lease but skipped the step that assigns it an epoch (promotion)',
      'fuel-core lost leadership before it published the block',
    ],
    todo: [STATUS],
  },
  FUEL_LOCK_LOST: {
    meaning:
      'fuel-core logged "Lost lock during repair". Its lease expired, or another instance took it, while it was ' +
      'repairing a backlog.',
    causes: [
      'the backlog of unresolved blocks is long, and the lease is renewed only when a node accepts a write',
      'the nodes are slow',
      'another sequencer took over',
    ],
    todo: [STATUS],
  },
  FUEL_RELEASE_FAILED: {
    meaning:
      'fuel-core logged "Failed to release lease on quorum". It could not delete its lock on enough nodes, so ' +
      'other instances must wait until the lock expires.',
    causes: ['nodes are down or slow', 'the lease had already been lost'],
    todo: [STATUS],
  },
  FUEL_CONNECT_TIMEOUT: {
    meaning:
      'fuel-core logged "Timed out while connecting to redis leader-lock node". A node did not complete the ' +
      'connection handshake in time.',
    causes: [
      'the server is hanging or overloaded',
      'the address is wrong, or only one side of the connection uses TLS',
    ],
    todo: [STATUS, 'redis-cli -u URL ping'],
  },
} satisfies Record<string, Code>;

/** Messages as they appear in the logs. The more exact patterns come first. */
export const FUEL_MESSAGES: readonly [RegExp, string][] = [
  [/only \S+ redis nodes responded/i, 'FUEL_NOT_ENOUGH_NODES'],
  [/no entries at next height/i, 'FUEL_NO_ENTRIES_AT_NEXT_HEIGHT'],
  [/repair failed to reach quorum/i, 'FUEL_REPAIR_BELOW_QUORUM'],
  [/no winning candidate/i, 'FUEL_NO_WINNING_CANDIDATE'],
  [/backlog unresolved.*repair error|repair error.*backlog/i, 'FUEL_REPAIR_ERROR'],
  [/backlog unresolved/i, 'FUEL_BACKLOG_UNRESOLVED'],
  [/failed to publish block to redis quorum/i, 'FUEL_PUBLISH_FAILED'],
  [/fencing token is not initialized/i, 'FUEL_TOKEN_MISSING'],
  [/lost lock during repair/i, 'FUEL_LOCK_LOST'],
  [/failed to release lease on quorum/i, 'FUEL_RELEASE_FAILED'],
  [/timed out while connecting to redis leader-lock/i, 'FUEL_CONNECT_TIMEOUT'],
];
