// What `seq stream tail --fields` prints of items and blocks, and which names it refuses.
import { expect, test } from 'vitest';
import { TailWriter, type TailWriterOptions } from '../../../../src/cli/stream/tail-writer.js';
import { cursorText } from '../../../../src/core/format/chain/cursor.js';
import { encodeItems } from '../../../../src/core/format/chain/items.js';

const data = encodeItems([
  { key: 'pay-1', data: Buffer.from('a,"b"') },
  { key: '=1+1', data: Buffer.from('@x') },
  { data: Buffer.from([0xff]) },
]);
const BLOCK = { height: 7, hash: 'a'.repeat(64), parent: 'b'.repeat(64), timestamp: 1000, epoch: 2, data };

async function printed(options: Partial<TailWriterOptions>): Promise<string> {
  let text = '';
  const write = async (part: string | Uint8Array): Promise<void> => void (text += String(part));
  const defaults = { items: true, raw: false, fields: [], quiet: false, limit: Infinity };
  const writer = new TailWriter({ write, format: 'csv', ...defaults, ...options });
  await writer.take(BLOCK, 0, 'eu');
  await writer.flush();
  return text;
}

test.each<[Partial<TailWriterOptions>, string]>([
  [{}, `height,index,item\n7,0,"a,""b"""\n7,1,'@x\n7,2,base64:/w==\n`],
  [{ format: 'plain', limit: 1 }, '7\t0\ta,"b"\n'],
  [{ format: 'plain', limit: 1, hasLanes: true }, 'eu\t7\t0\ta,"b"\n'],
  [
    { fields: ['timestamp', 'lane', 'key', 'data'] },
    `timestamp,lane,key,data\n1000,eu,pay-1,"a,""b"""\n1000,eu,'=1+1,'@x\n1000,eu,,base64:/w==\n`,
  ],
  [{ format: 'plain', fields: ['key', 'base64'] }, 'pay-1\tYSwiYiI=\n=1+1\tQHg=\n\t/w==\n'],
  [{ format: 'plain', fields: ['cursor'], limit: 1 }, `${cursorText(BLOCK, 0)}\n`],
  [
    { format: 'ndjson', fields: ['lane', 'key', 'timestamp'], limit: 1 },
    '{"lane":"eu","key":"pay-1","timestamp":1000}\n',
  ],
  [{ items: false, fields: ['lane', 'height', 'items'] }, 'lane,height,items\neu,7,3\n'],
  [{ items: false, format: 'plain', fields: ['data'] }, `${Buffer.from(data).toString('base64')}\n`],
  [{ items: false, format: 'ndjson', fields: ['lane'] }, '{"lane":"eu"}\n'],
])('%j', async (options, expected) => {
  expect(await printed(options)).toBe(expected);
});

test.each<Partial<TailWriterOptions>>([
  { fields: ['key', 'nope'] },
  { fields: ['key'], items: false },
  { fields: ['item'], format: 'ndjson' },
  { fields: ['key'], format: 'json' },
  { fields: ['blocks.height'], format: 'yaml' },
  { fields: ['key'], raw: true },
])('%j is a usage error', async (options) => {
  await expect(printed(options)).rejects.toMatchObject({ exit: 64 });
});
