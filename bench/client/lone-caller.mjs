// One caller in a process of its own, so that its costs can be counted apart from those of the benchmark.
//   node lone-caller.mjs LIBRARY URL…    calls through the client library in the file LIBRARY
//   node lone-caller.mjs plain URL       sends a plain POST
// Each line of stdin is a number of calls. They are made one after another, and then a line is printed.
import { Agent, request } from 'node:http';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';

const [library, ...urls] = process.argv.slice(2);
const data = Buffer.alloc(200, 'an item ');

function plainPost() {
  const { hostname: host, port } = new URL(urls[0]);
  const options = { host, port, method: 'POST', agent: new Agent({ keepAlive: true }) };
  return () => new Promise((resolve) => request(options, (response) => response.resume().on('end', resolve)).end(data));
}

async function throughLibrary() {
  const { SequencerClient } = await import(pathToFileURL(library).href);
  const client = new SequencerClient({ urls });
  return () => client.submit({ key: crypto.randomUUID(), data });
}

const call = library === 'plain' ? plainPost() : await throughLibrary();
for await (const line of createInterface({ input: process.stdin })) {
  for (let left = Number(line); left > 0; left -= 1) await call();
  process.stdout.write('done\n');
}
process.exit();
