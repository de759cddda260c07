#!/usr/bin/env node
// A producer that has every block signed by an outside command, and rides out an outage of that signer.
//
//   seq run … --eager --rest --producer exec -- node examples/signer.mjs SIGNER [ARGUMENT …]
//
// SIGNER gets a block's text on stdin and prints its signature. While it fails, this child reports that it is
// unavailable, so another sequencer leads and no item is blamed (docs/EXEC.md, "Unavailable").
import { execFile } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

// Without a listener, Node.js opens its debugger on this signal.
process.on('SIGUSR1', () => {});

const CHECK_EVERY_MS = 1000;
const CHECK_TIMEOUT_MS = 2000;
/** Space in a block for the signature and the other fields. */
const RESERVED_BYTES = 4096;
const [signer, ...signerArguments] = process.argv.slice(2);
const say = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);
let isAvailable = true;

async function sign(text, timeoutMs) {
  const options = { encoding: 'base64', timeout: Math.ceil(timeoutMs), killSignal: 'SIGKILL' };
  const signing = promisify(execFile)(signer, signerArguments, options);
  signing.child.stdin.on('error', () => {}).end(text);
  return (await signing).stdout;
}

/** Callers see the reason, so it does not quote the signer's command line. */
function reportUnavailable(error, reply = {}) {
  const reason = error.killed ? 'signing timed out' : `signing failed (${error.code ?? error.signal})`;
  isAvailable = false;
  say({ type: 'unavailable', reason, ...reply });
}

/** A standby checks its signer too, so that it does not take over without one. No `lane` means all lanes. */
async function watchSigner() {
  for (;;) {
    try {
      await sign('health check', CHECK_TIMEOUT_MS);
      if (!isAvailable) say({ type: 'available' });
      isAvailable = true;
    } catch (error) {
      reportUnavailable(error);
    }
    await sleep(CHECK_EVERY_MS);
  }
}

async function produce({ lane, height, parent, items, maxBytes, deadlineMs }) {
  let room = maxBytes - RESERVED_BYTES;
  const fitting = items.map(({ data }) => data).filter((data) => (room -= data.length + 3) >= 0);
  const refused = items.length > 0 && fitting.length === 0 ? [{ index: 0, reason: 'the item is too large' }] : [];
  const block = { lane, height, parent, items: fitting };
  try {
    const signature = await sign(JSON.stringify(block), deadlineMs / 2);
    const data = Buffer.from(JSON.stringify({ ...block, signature })).toString('base64');
    say({ type: 'block', lane, height, data, taken: fitting.length + refused.length, refused });
  } catch (error) {
    // With `lane` and `height`, the message is also the reply to this `produce`.
    reportUnavailable(error, { lane, height });
  }
}

if (signer === undefined) throw new Error('usage: node signer.mjs SIGNER [ARGUMENT …]');
if (!process.env.SEQUENCER_FEATURES?.split(',').includes('availability'))
  throw new Error('run this program as the child of seq 0.5.0 or later');
say({ type: 'hello', protocol: 2 });
void watchSigner();
for await (const line of createInterface({ input: process.stdin, crlfDelay: Infinity })) {
  const message = JSON.parse(line);
  const { type, lane } = message;
  if (type === 'open') say({ type: 'opened', lane, height: 0 });
  else if (type === 'committed') say({ type: 'ack', lane });
  else if (type === 'produce') await produce(message);
}
process.exit(0);
