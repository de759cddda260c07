// Submits items one after the other until the file `stop` appears in its directory, which also has its token and CA. It
// appends every receipt and every failed call to `calls.ndjson` there.
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

const [library, ...urls] = process.argv.slice(2);
const { SequencerClient } = await import(library);
const credentials = () => ({ token: readFileSync('token', 'utf8'), ca: readFileSync('ca.pem') });
const record = (call) => appendFileSync('calls.ndjson', `${JSON.stringify(call)}\n`);

let client = new SequencerClient({ urls, credentials });
let firstSentAt;
for (let count = 0; !existsSync('stop'); await delay(50)) {
  const key = `item-${count}`;
  const startedAt = Date.now();
  try {
    const [{ height, index }] = await client.submit([{ key, data: key }], { firstSentAt });
    record({ key, height, index, waitMs: Date.now() - startedAt });
    firstSentAt = undefined;
    count++;
  } catch (error) {
    record({ key, error: `${error.code}: ${error.message}` });
    // A client stays bound to the generation that a recovery has ended.
    client.close();
    client = new SequencerClient({ urls, credentials });
    firstSentAt ??= startedAt;
  }
}
client.close();
