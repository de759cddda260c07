// The different blocks that the nodes hold at one height. Pure.
import type { BlockContent } from '../../core/format/chain/items.js';
import type { HeightVerdict } from '../../core/protocol/ledger.js';
import type { Entry } from '../../core/protocol/types.js';
import { agreementOf, entryAt } from './agreement.js';
import { memberTracks, type LaneData } from './lane-state.js';

export interface Candidate {
  /** As in the table of heights. */
  letter: string;
  entry: Entry;
  nodes: string[];
  status: string;
}

interface Comparison {
  verdict: HeightVerdict;
  candidates: Candidate[];
  /** Why the other nodes show no block, as in `r3: trimmed`. */
  absences: string[];
}

const ABSENCES: Record<string, string> = { '.': 'no block', '-': 'trimmed', _: 'hole', '!': 'damaged', '?': 'unknown' };
const MAX_ITEMS = 1000;
const MAX_PREVIEW_BYTES = 256;

export function compareBlocks(data: LaneData, height: number): Comparison {
  const { verdict, marks } = agreementOf(data, { from: height, to: height })[0]!;
  const candidates = new Map<string, Candidate>();
  const absences: string[] = [];
  for (const [index, node] of memberTracks(data).entries()) {
    const letter = marks[index]!;
    const entry = entryAt(node, height);
    if (letter in ABSENCES || entry === undefined) {
      const damage = verdict.damaged.find((one) => one.node === node.id)?.why;
      absences.push(`${node.id}: ${damage ?? ABSENCES[letter] ?? 'not read'}`);
      continue;
    }
    const isOrphan = verdict.verdict === 'committed' && entry.hash !== verdict.hash;
    const nodes = [...(candidates.get(entry.hash)?.nodes ?? []), node.id];
    candidates.set(entry.hash, { letter, entry, nodes, status: isOrphan ? 'not committed' : verdict.verdict });
  }
  return { verdict, candidates: [...candidates.values()].sort((a, b) => (a.letter < b.letter ? -1 : 1)), absences };
}

/** Names and texts for the first items of a block. */
export function describeContent(content: BlockContent | null): [name: string, text: string][] {
  if (content === null) return [['items', 'unknown (the node did not return the block)']];
  if (content.format === 'malformed') return [['items', `unreadable: ${content.why}`]];
  const items = content.format === 'items' ? content.items : content.taken;
  const count = `${items.length}${items.length > MAX_ITEMS ? ` (the first ${MAX_ITEMS} follow)` : ''}`;
  return [
    ['data', content.format === 'exec' ? preview(content.data) : ''],
    ['items', count],
    ...items
      .slice(0, MAX_ITEMS)
      .map((item, index): [string, string] => [
        `#${index}`,
        `${'data' in item ? preview(item.data) : `sha256 ${item.digest}`}${item.key ? ` (key ${item.key})` : ''}`,
      ]),
  ];
}

function preview(data: Uint8Array): string {
  const start = Buffer.from(data.subarray(0, MAX_PREVIEW_BYTES));
  const isCut = start.length < data.length;
  // The cut may split the last character.
  const text = start.toString().slice(0, isCut ? -1 : undefined);
  return `${/[\u0000-\u0008\ufffd]/.test(text) ? `0x${start.toString('hex')}` : text}${isCut ? '…' : ''}`;
}
