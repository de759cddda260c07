// The text of `GET /v1/items` (docs/HTTP.md): each item with its cursor, as a line of NDJSON, as a server-sent event,
// or in a JSON array.
import { isUtf8 } from 'node:buffer';
import { StringDecoder } from 'node:string_decoder';
import type { CommittedBlock, Item } from '../../../core/ports/ports.js';
import { cursorText, type Cursor } from '../../../core/format/chain/cursor.js';
import { EVENT_STREAM, JSON_TYPE, NDJSON } from '../../../core/format/http/routes.js';
import { asBuffer, blockUnreadable, eachItemOf, type TakenItem } from '../../../core/format/chain/items.js';
import { envelope, stopping, type HttpFailure } from '../../../core/routing/envelope.js';
import { PIECE_BYTES, SLICE_BYTES, slicesOf, type FeedForm, type Piece } from './feed.js';
import { jsonLine } from '../json-line.js';

export interface Framing extends Pick<FeedForm, 'type' | 'opening' | 'closing' | 'heartbeat' | 'emptyStatus'> {
  beforeItem(cursor: string, isFirst: boolean): string;
  /** JSON members in front of each item's own, each with its comma. */
  fields?: string;
  afterItem: string;
  error(json: string, isFirst: boolean): string;
}

/** Without it, clients such as Python's requests decode `text/*` as Latin-1. */
const CHARSET = '; charset=utf-8';

export const AS_LINES: Framing = {
  type: `${NDJSON}${CHARSET}`,
  heartbeat: '\n',
  beforeItem: () => '',
  afterItem: '\n',
  error: (json) => `${json}\n`,
};

export const AS_EVENTS: Framing = {
  type: `${EVENT_STREAM}${CHARSET}`,
  // A reader connects again after this many ms. Its default is several seconds.
  opening: 'retry: 1000\n\n',
  heartbeat: ':\n\n',
  // The only answer after which an EventSource does not connect again, and which is no error.
  emptyStatus: 204,
  beforeItem: (cursor) => `id: ${cursor}\ndata: `,
  afterItem: '\n\n',
  error: (json) => `event: error\ndata: ${json}\n\n`,
};

/** For clients that parse only whole answers, as most generated ones do. */
export const AS_ARRAY: Framing = {
  type: JSON_TYPE,
  opening: '[',
  closing: ']',
  heartbeat: '\n',
  beforeItem: (_cursor, isFirst) => (isFirst ? '' : ','),
  afterItem: '\n',
  error: (json, isFirst) => `${isFirst ? '' : ','}${json}]`,
};

/** Omit `lane` if the framing names it. */
export function itemFeed(framing: Framing, after: Cursor | undefined, lane?: string): FeedForm {
  const laneField = lane === undefined ? '' : `,"lane":${JSON.stringify(lane)}`;
  let isEmpty = true;
  const failed = (failure: HttpFailure): string => framing.error(jsonLine(envelope(failure)), isEmpty);
  /** The cursor of the last item that was written. */
  let reached = after && cursorText(after, after.index);
  return {
    ...framing,
    *piecesOf(block: CommittedBlock): Iterable<Piece> {
      const items = eachItemOf(block.data);
      if (typeof items === 'string') throw blockUnreadable(block.height, items);
      const skipped = block.height === after?.height ? after.index : -1;
      const end = `}${framing.afterItem}`;
      let text = '';
      let index = -1;
      for (const item of items) {
        if (++index <= skipped) continue;
        const cursor = cursorText(block, index);
        const before = framing.beforeItem(cursor, isEmpty && text === '');
        text += `${before}{${framing.fields ?? ''}${placeOf(block, index, item)}${laneField},"cursor":"${cursor}",`;
        if ('data' in item && item.data.length > SLICE_BYTES) {
          yield longItem(text, asBuffer(item.data), end);
        } else {
          text += `${contentOf(item)}${end}`;
          if (text.length < PIECE_BYTES) continue;
          yield [text];
        }
        reached = cursor;
        isEmpty = false;
        text = '';
      }
      if (text !== '') yield [text];
      if (index <= skipped) return;
      reached = cursorText(block, index);
      isEmpty = false;
    },
    failed,
    moved: (from, continueAt) => failed(continueAt(reached === undefined ? { from } : { after: reached })),
    // Behind a proxy, a feed that was cut may look like one that is complete.
    stopped: () => failed(stopping().failure),
  };
}

function placeOf(block: CommittedBlock, index: number, item: Item | TakenItem): string {
  const key = item.key === undefined ? 'null' : JSON.stringify(item.key);
  return `"height":${block.height},"index":${index},"key":${key},"timestamp":${block.timestamp}`;
}

function contentOf(item: Item | TakenItem): string {
  if (!('data' in item)) return `"digest":"${item.digest}"`;
  const bytes = asBuffer(item.data);
  return isUtf8(bytes) ? `"data":${jsonLine(bytes.toString())}` : `"base64":"${bytes.toString('base64')}"`;
}

/** The text of `contentOf` in parts, between `before` and `after`. */
function* longItem(before: string, bytes: Buffer, after: string): Generator<string> {
  const isText = isUtf8(bytes);
  // A slice may end inside a character.
  const decoder = new StringDecoder();
  yield `${before}"${isText ? 'data' : 'base64'}":"`;
  for (const slice of slicesOf(bytes))
    yield isText ? jsonLine(decoder.write(slice)).slice(1, -1) : slice.toString('base64');
  yield `"${after}`;
}
