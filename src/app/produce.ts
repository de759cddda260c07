// Turns what `produce` returns into a `block` message. That message only counts the items, so a wrong count would give
// a receipt to an item that is in no block, or put an item into two. The program therefore lists the items themselves.
import { copyState } from './copy-state.js';
import { decodeItem, type EncodedItem } from './items.js';
import type { StateGuard } from './read-only.js';
import type { BlockRequest, Item, Producer, Proposal } from './types.js';

/** The share of the size limit that a further attempt aims for. */
const RETRY_FILL = 0.9;

export interface ProduceMessage extends Omit<BlockRequest<object>, 'sequencer' | 'items' | 'refuse' | 'draft'> {
  type: 'produce';
  items: EncodedItem[];
}

interface BuiltBlock {
  data: Buffer;
  /** Counted from the first item, with the refused ones. */
  taken: number;
  refused: { index: number; reason: string }[];
}

export interface ProducingLane {
  state: object;
  sequencer: string;
  guard: StateGuard;
}

/** A block that is too large is built again from fewer items. An item that alone is too large is refused. */
export async function buildBlock(
  produce: Producer<object, unknown>['produce'],
  { state, sequencer, guard }: ProducingLane,
  { lane, height, parent, fence, maxBytes, deadlineMs, items: encoded }: ProduceMessage,
): Promise<BuiltBlock> {
  const startedAt = performance.now();
  const draft = (): object => copyState(state);

  async function attempt(count: number): Promise<BuiltBlock> {
    const offered = encoded.slice(0, count).map(decodeItem);
    const reasons = new Map<Item, string>();
    const refuse = (item: Item, reason: string): void => void reasons.set(item, String(reason));
    const leftMs = Math.max(0, deadlineMs - Math.floor(performance.now() - startedAt));
    const items = [...offered];
    const request = { lane, sequencer, height, parent, fence, maxBytes, deadlineMs: leftMs, items, refuse, draft };
    const proposal = await guard.lend(state, (view) => produce(view, request)).catch(explainCloneError);
    checkProposal(proposal);
    return { data: bytesOf(proposal.data), ...countTaken(offered, proposal.taken, reasons) };
  }

  let block = await attempt(encoded.length);
  while (block.data.length > maxBytes && block.taken > 1)
    block = await attempt(Math.max(1, Math.floor((block.taken * RETRY_FILL * maxBytes) / block.data.length)));
  if (block.data.length > maxBytes && block.taken === 1) {
    const reason = `a block with only this item has ${block.data.length} bytes, and the limit is ${maxBytes}`;
    block = { ...(await attempt(0)), taken: 1, refused: [{ index: 0, reason }] };
  }
  if (block.data.length > maxBytes)
    throw new RangeError(
      `"produce" returned ${block.data.length} bytes without any item, and the limit is ${maxBytes}`,
    );
  return block;
}

function checkProposal(proposal: Partial<Proposal> | undefined): void {
  if (typeof proposal?.data !== 'string' && !(proposal?.data instanceof Uint8Array))
    throw new TypeError('"produce" must return { data, taken }, with a string or a Uint8Array as "data"');
  if (!Array.isArray(proposal.taken))
    throw new TypeError('"produce" must return { data, taken }, with the list of the items in the block as "taken"');
}

function bytesOf(data: string | Uint8Array): Buffer {
  return typeof data === 'string' ? Buffer.from(data) : Buffer.from(data.buffer, data.byteOffset, data.length);
}

/** The first item that is neither taken nor refused is offered again, and so are all after it. */
function countTaken(offered: Item[], taken: readonly Item[], reasons: Map<Item, string>): Omit<BuiltBlock, 'data'> {
  const refused: BuiltBlock['refused'] = [];
  let index = 0;
  let matched = 0;
  for (; index < offered.length; index++) {
    const item = offered[index]!;
    const reason = reasons.size === 0 ? undefined : reasons.get(item);
    if (reason !== undefined) refused.push({ index, reason });
    else if (item === taken[matched]) matched++;
    else break;
  }
  if (matched === taken.length) return { taken: index, refused };
  const stray = offered.indexOf(taken[matched]!);
  if (stray < 0) throw new TypeError(`taken[${matched}] of "produce" is not one of request.items`);
  if (reasons.has(offered[stray]!)) throw new TypeError(`"produce" has both taken and refused item ${stray}`);
  if (stray < index) throw new TypeError(`"produce" has taken item ${stray} twice`);
  throw new TypeError(
    `"produce" has taken item ${stray} before item ${index}; take or refuse the items in the order of request.items`,
  );
}

/** structuredClone rejects a proxy, and does not say why. */
function explainCloneError(error: unknown): never {
  if (!(error instanceof DOMException) || error.name !== 'DataCloneError') throw error;
  throw new TypeError('structuredClone cannot copy the read-only state in "produce"; use request.draft()', {
    cause: error,
  });
}
