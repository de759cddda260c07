// node sleeping-child.mjs MS: takes that long for each item, without using CPU time. It writes the number of items that
// it has applied to the file `applied`.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

const say = (/** @type {object} */ message) => process.stdout.write(`${JSON.stringify(message)}\n`);
const cell = new Int32Array(new SharedArrayBuffer(4));
let applied = 0;
say({ type: 'hello', protocol: 2, features: ['snapshot'] });
for await (const line of createInterface({ input: process.stdin })) {
  const { type, lane, items, path, snapshot } = JSON.parse(line);
  if (type === 'open') say({ type: 'opened', lane, height: snapshot?.height ?? 0 });
  if (type === 'snapshot') {
    writeFileSync(join(path, 'state'), lane);
    say({ type: 'snapshotted', lane });
  }
  if (type !== 'committed') continue;
  Atomics.wait(cell, 0, 0, items.length * Number(process.argv[2]));
  if (items.length > 0) writeFileSync('applied', String((applied += items.length)));
  say({ type: 'ack', lane, results: items.map(() => 1) });
}
