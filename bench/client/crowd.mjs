// node crowd.mjs LIBRARY CALLS URL…: makes that many calls at once through the client library in the file LIBRARY. It
// prints `under way` at a tenth of the receipts, and at the end one line of JSON. It is a process of its own, so that its
// memory can be measured.
import { pathToFileURL } from 'node:url';

const [library, count, ...urls] = process.argv.slice(2);
const { SequencerClient } = await import(pathToFileURL(library).href);
const calls = Number(count);
const client = new SequencerClient({ urls });
const { signal } = new AbortController();
let answered = 0;
const results = await Promise.allSettled(
  Array.from({ length: calls }, async (_, at) => {
    const [receipt] = await client.submit({ key: `crowd-${at}`, data: Buffer.alloc(200, `${at} `) }, { signal });
    if ((answered += 1) === Math.ceil(calls / 10)) console.log('under way');
    return receipt;
  }),
);
const peakMb = process.resourceUsage().maxRSS / 1024;

// The chain must hold exactly these items, in the order of the calls, each where its receipt says.
let found = 0;
let wrong = 0;
for await (const { key, height, index } of client.followItems({ to: (await client.head()).height })) {
  const result = results[found++];
  const receipt = result?.status === 'fulfilled' ? result.value : undefined;
  if (receipt?.key !== key || receipt.height !== height || receipt.index !== index) wrong += 1;
}
const epochs = new Set(results.map((result) => (result.status === 'fulfilled' ? result.value.epoch : 0))).size;
console.log(JSON.stringify({ answered, wrong: wrong + Math.max(0, calls - found), epochs, peakMb }));
