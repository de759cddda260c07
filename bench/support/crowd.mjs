// A crowd at one HTTP port, in a process of its own, so that its work does not delay whoever measures.
// node crowd.mjs PORT IDLE SLOW. It prints a line when all have connected, and ends with its stdin.
import { connect } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';

const ARRIVALS_PER_MS = 2;
const [port, idle, slow] = process.argv.slice(2).map(Number);
process.stdin.resume().on('end', () => process.exit(0));

/** It never closes its end, whatever the server does. */
const open = () => connect({ host: '127.0.0.1', port, allowHalfOpen: true }).on('error', () => undefined);

// Each announces a large body, and sends a byte a second.
for (let at = 0; at < slow; at += 1) {
  const socket = open();
  socket.write('POST /v1/submit HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 500000\r\n\r\n');
  setInterval(() => socket.write('x'), 1000);
  await delay(1);
}
const held = [];
while (held.length < idle) {
  held.push(open());
  if (held.length % ARRIVALS_PER_MS === 0) await delay(1);
}
process.stdout.write('all are here\n');
