// The least that a leader in Node has to do for one item, without the engine: hash the block, run one fenced script on
// a majority of the Redis servers, and sync the block to disk. It prints its HTTP port, and exits when stdin ends.
//   node bare-leader.mjs FILE REDIS_PORT…
import { createHash } from 'node:crypto';
import { fdatasync, fsyncSync, openSync, writeSync } from 'node:fs';
import { createServer } from 'node:http';
import { Redis } from 'ioredis';

const APPEND = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return redis.error_reply('FENCED') end
redis.call('XADD', KEYS[2], 'MAXLEN', 1000, ARGV[2] .. '-1', 'hash', ARGV[3], 'data', ARGV[4])
return redis.call('PEXPIRE', KEYS[1], 600000)`;
const OWNER = 'bare-leader';
const PAGE_BYTES = 4096;
const JOURNAL_PAGES = 2048;

const [file, ...ports] = process.argv.slice(2);
const nodes = ports.map((port) => new Redis(Number(port), '127.0.0.1', { protocol: 2 }));
const quorum = Math.floor(nodes.length / 2) + 1;
await Promise.all(nodes.map((node) => node.set('bare:lock', OWNER)));
const [script] = await Promise.all(nodes.map((node) => node.script('LOAD', APPEND)));

// Allocated beforehand, like the store's journal, so that a sync has no metadata to write.
const journal = openSync(file, 'w');
writeSync(journal, Buffer.alloc(PAGE_BYTES * JOURNAL_PAGES));
fsyncSync(journal);

let height = 0;
let hash = '';

function commit(data, response) {
  height += 1;
  hash = createHash('sha256').update(hash).update(data).digest('hex');
  const receipt = { height, hash };
  let accepted = 0;
  const onAccepted = () => {
    accepted += 1;
    if (accepted !== quorum) return;
    writeSync(journal, data, 0, data.length, (receipt.height % JOURNAL_PAGES) * PAGE_BYTES);
    fdatasync(journal, (error) => {
      if (error) throw error;
      response.end(JSON.stringify(receipt));
    });
  };
  // A rejection is not handled, so it ends the process and fails the benchmark.
  for (const node of nodes)
    node.evalsha(script, 2, 'bare:lock', 'bare:stream', OWNER, height, hash, data).then(onAccepted);
}

const server = createServer((request, response) => {
  const chunks = [];
  request.on('data', (chunk) => chunks.push(chunk)).on('end', () => commit(Buffer.concat(chunks), response));
});
server.listen(0, '127.0.0.1', () => process.stdout.write(`${server.address().port}\n`));
process.stdin.resume().on('end', () => process.exit());
