// One client in a process of its own, which prints its peak memory and connections as JSON.
//   node footprint.mjs LIBRARY consume ITEMS URL…      follows all lanes until it has this many items
//   node footprint.mjs LIBRARY call CALLERS URL…       asks every lane for its head, with this many calls in flight
import { subscribe } from 'node:diagnostics_channel';
import { pathToFileURL } from 'node:url';

const [library, role, count, ...urls] = process.argv.slice(2);
const { SequencerClient } = await import(pathToFileURL(library).href);
const openByPort = new Map();
let connections = 0;
subscribe('net.client.socket', ({ socket }) =>
  socket.once('connect', () => {
    const port = socket.remotePort;
    openByPort.set(port, (openByPort.get(port) ?? 0) + 1);
    connections = Math.max(connections, openByPort.get(port));
    socket.once('close', () => openByPort.set(port, openByPort.get(port) - 1));
  }),
);

const client = new SequencerClient({ urls });
if (role === 'consume') {
  let items = 0;
  for await (const { type } of client.followLanes('tile-*')) if (type === 'item' && ++items === Number(count)) break;
} else {
  const lanes = [];
  for await (const { lane } of client.lanes('tile-*')) lanes.push(lane);
  const caller = async () => {
    while (lanes.length > 0) await client.lane(lanes.pop()).head();
  };
  await Promise.all(Array.from({ length: Number(count) }, caller));
}
console.log(JSON.stringify({ connections, peakMb: process.resourceUsage().maxRSS / 1024 }));
client.close();
