// Load, callers and consumers, as parts of outputs.
import { fields, keyed, number, optionalFields, text, texts } from './declare.js';

export const callerSummary = fields({
  name: text.describe("The name of the caller's token, or else the caller's IP address."),
  address: text.describe('The IP address of the latest request.'),
  lane: text.describe(
    'The named lane that got all of the items. Empty for the default lane, for several lanes, and without items.',
  ),
  requestsPerSecond: number,
  itemsPerSecond: number.describe('Submitted items, whatever their outcome.'),
  errorsPerSecond: number.describe('Requests that got an error, for all of their items or for some.'),
  errorCode: text.describe('The code of the latest error. Empty without errors.'),
  sequencers: texts,
}).describe('A caller, over all sequencers.');

export const consumerSummary = fields({
  name: text,
  address: text,
  lane: text,
  feeds: number,
  blocksPerSecond: number,
  lagBlocks: number.describe('Stored blocks that have not been sent yet. `lagMs` is the age of the oldest.'),
  lagMs: number,
  sequencer: text,
}).describe('A consumer of the feed, with the sequencer that serves it.');

const percentiles = optionalFields({ p50Ms: number, p99Ms: number }).describe('The median and the 99th percentile.');

const sustainedSymptom = optionalFields({
  forMs: number.describe('How long the symptom has lasted.'),
  delayMs: number.describe('The longest of the latest delays. 0 for `busy` and `unknown`.'),
}).describe('A symptom of overload that has lasted for some time.');

export const load = optionalFields({
  windowMs: number.describe(
    'The period that the rate, the percentiles and the counts cover. 0 for an idle lane of a fleet.',
  ),
  itemsPerSecond: number.describe('Committed items.'),
  latency: keyed(['nodes', 'result', 'child', 'receipt', 'queue', 'disk', 'sync', 'forward'], percentiles).describe(
    "`receipt` runs from an item's arrival at the leader to its receipt, and is the sum of `queue`, `child`, `nodes` " +
      "and `disk`. `sync` is any sync of this store, `forward` a follower's wait for the leader, and `result` the " +
      'wait for results after the receipts. A latency without a sample in the window is absent.',
  ),
  waitingItems: number.describe('Accepted items that have no receipt yet, in any stage.'),
  oldestWaitingMs: number,
  forwardingItems: number.describe('Items that this follower has forwarded and not answered yet.'),
  oldestForwardingMs: number,
  childPercent: number.describe("The share of the window that the child process has spent on this lane's blocks."),
  refused: number.describe('Items that this sequencer rejected. `busy` counts those that got BUSY.'),
  refusedWith: text.nullable().describe('The code of the latest refusal in the window.'),
  busy: number,
  unknown: number.describe('Items that got OUTCOME_UNKNOWN.'),
  eventLoopDelayMs: number
    .nullable()
    .describe("The longest recent delay of the process's event loop. Null when it was not measured."),
  sustained: keyed(['unknown', 'nodes', 'child', 'queue', 'disk', 'forward', 'cpu', 'busy'], sustainedSymptom),
  slowNodes: texts.describe("The nodes that are persistently slow to accept this sequencer's blocks."),
  bottleneck: text
    .nullable()
    .describe(
      'What limits the throughput during a backlog: `block-size`, `child`, `nodes` or `disk`. ' +
        'Null without a backlog, or when no single limit stands out.',
    ),
  floodingCaller: optionalFields({ name: text, percent: number }).describe(
    'During a backlog or sustained BUSY, the caller that sent more than half of the unanswered items.',
  ),
  failingForMs: number.describe(
    'Present while submissions fail or hang through a fault of the service, and no items are committed.',
  ),
}).describe('recent load and latency (docs/LOAD.md)');

export const caller = optionalFields({
  name: text,
  address: text,
  lane: text,
  requestsPerSecond: number,
  itemsPerSecond: number,
  errorsPerSecond: number,
  errorCode: text,
}).describe('A caller of one sequencer.');

export const consumer = optionalFields({
  name: text,
  address: text,
  lane: text,
  feeds: number,
  blocksPerSecond: number,
  lagBlocks: number,
  lagMs: number,
}).describe("A consumer of one sequencer's feed.");
