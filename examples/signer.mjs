#!/usr/bin/env node
// A producer that has every block signed by an outside command, and rides out an outage of that signer.
//
//   seq run … --eager --rest --producer exec -- node examples/signer.mjs SIGNER [ARGUMENT …]
//
// SIGNER gets a block's text on stdin and prints its signature. While it fails, another sequencer leads and no item is
// blamed (docs/ROLLUP.md).
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { serve, Unavailable } from 'seqctl/app';

const HEALTH_TIMEOUT_MS = 2000;
const [signer, ...signerArguments] = process.argv.slice(2);
if (signer === undefined) throw new Error('usage: node signer.mjs SIGNER [ARGUMENT …]');

async function sign(text, timeoutMs) {
  const options = { encoding: 'base64', timeout: Math.floor(timeoutMs) + 1, killSignal: 'SIGKILL' };
  const signing = promisify(execFile)(signer, signerArguments, options);
  signing.child.stdin.on('error', () => {}).end(text);
  try {
    return (await signing).stdout;
  } catch (error) {
    // Callers see the reason, so it does not quote the signer's command line.
    throw new Unavailable(error.killed ? 'signing timed out' : `signing failed (${error.code ?? error.signal})`);
  }
}

serve({
  initial: () => ({}),
  async produce(_, { lane, height, parent, items, deadlineMs }) {
    const block = { lane, height, parent, items: items.map(({ bytes }) => bytes.toString('base64')) };
    const signature = await sign(JSON.stringify(block), deadlineMs / 2);
    return { data: JSON.stringify({ ...block, signature }), taken: items };
  },
  applyBlock() {},
  health: () => sign('health check', HEALTH_TIMEOUT_MS),
});
