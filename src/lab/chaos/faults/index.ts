// The faults of a cluster of real processes: what each does, to which target, for how long, and how it is healed. A
// fault takes its target exclusively, because two at once on one process would undo each other. Different targets may
// fail at the same time.
import { readdirSync, statfsSync, statSync, truncateSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { closing } from '../../../core/base/disposable.js';
import type { PrivateCluster } from '../../private-cluster.js';
import type { TcpProxy } from '../../tcp-proxy.js';
import { command, openControl } from './control.js';
import { DEPLOYMENT_FAULTS } from './deployment.js';
import { MEMBER_FAULTS } from './members.js';
import { MOVE_LANES } from './move-lanes.js';
import { POWER_CUT } from './power-cut.js';
import { RESIZE } from './resize.js';
import type { IntactNodes } from '../intact-nodes.js';
import type { Prng } from '../prng.js';
import { aNode, aNodeThatMayForget, aPlace, aSequencer, proxiesAt, revive, sleep, type Fault } from './targets.js';

const MIB = 1024 * 1024;
const FLOOD = 200;

export const FAULTS: readonly Fault[] = [
  {
    name: 'kill-sequencer',
    help: 'kill a sequencer (SIGKILL) and restart it within three lease periods',
    aim: aSequencer,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      await cluster.kill(target, 'SIGKILL');
      return { what: `kill -9 ${target}`, holdMs: prng.between(0, 3 * ttlMs), heal: () => revive(cluster, target) };
    },
  },
  {
    name: 'term-sequencer',
    help: 'stop a sequencer (SIGTERM) and restart it',
    aim: aSequencer,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      await cluster.kill(target, 'SIGTERM', 20_000);
      return { what: `SIGTERM ${target}`, holdMs: prng.between(0, 2 * ttlMs), heal: () => revive(cluster, target) };
    },
  },
  {
    name: 'pause-sequencer',
    help: 'freeze a sequencer (SIGSTOP), usually for longer than its lease',
    aim: aSequencer,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const holdMs = ttlMs * prng.between(0.3, 4);
      await cluster.pause(target);
      return {
        what: `SIGSTOP ${target} for ${Math.round(holdMs)} ms`,
        holdMs,
        heal: async () => cluster.unpause(target),
      };
    },
  },
  {
    name: 'kill-node',
    help: 'kill a Redis server and restart it with its data',
    aim: aNodeThatMayForget,
    begin: async ({ cluster, intact, ttlMs }, target, prng) => {
      await endNode(cluster, intact, target);
      return {
        what: `kill -9 ${target}, keeping its data`,
        holdMs: prng.between(0, 4 * ttlMs),
        heal: () => revive(cluster, target),
      };
    },
  },
  {
    name: 'truncate-node',
    help: 'kill a Redis server and restart it with a truncated append-only file',
    aim: aNodeThatMayForget,
    begin: async ({ cluster, intact, ttlMs }, target, prng) => {
      await endNode(cluster, intact, target);
      const cut = truncateAppendOnly(cluster.dataDirectory(target), prng);
      return {
        what: `kill -9 ${target}, ${cut}`,
        holdMs: prng.between(0, 4 * ttlMs),
        heal: () => revive(cluster, target),
      };
    },
  },
  {
    name: 'wipe-node',
    help: 'kill a Redis server and restart it without its data',
    aim: aNodeThatMayForget,
    begin: async ({ cluster, intact, ttlMs }, target, prng) => {
      await endNode(cluster, intact, target);
      cluster.removeData(target);
      return {
        what: `kill -9 ${target}, deleting its data`,
        holdMs: prng.between(0, 4 * ttlMs),
        heal: () => revive(cluster, target),
      };
    },
  },
  {
    name: 'pause-node',
    help: 'freeze a Redis server (SIGSTOP), which causes late replies and late writes',
    aim: aNode,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const holdMs = ttlMs * prng.between(0.1, 6);
      await cluster.pause(target);
      return {
        what: `SIGSTOP ${target} for ${Math.round(holdMs)} ms`,
        holdMs,
        heal: async () => cluster.unpause(target),
      };
    },
  },
  {
    name: 'fsync-stall',
    help: 'set appendfsync always on a Redis server and freeze it in bursts, like a stalling disk',
    aim: aNode,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const port = cluster.port(target);
      await command(port, 'CONFIG', 'SET', 'appendfsync', 'always');
      const bursts = prng.int(3, 10);
      let healed = false;
      const stalling = (async () => {
        for (let burst = 0; burst < bursts && !healed; burst++) {
          await cluster.pause(target);
          await sleep(ttlMs * prng.between(0.05, 0.6));
          cluster.unpause(target);
          await sleep(prng.between(10, 150));
        }
      })();
      return {
        what: `fsync stalls on ${target}: ${bursts} bursts`,
        holdMs: bursts * ttlMs * 0.4,
        heal: async () => {
          healed = true;
          await stalling.finally(() => cluster.unpause(target));
          await command(port, 'CONFIG', 'SET', 'appendfsync', 'everysec');
        },
      };
    },
  },
  {
    name: 'clock-jump',
    help: 'simulate a clock jump on a Redis server (its keys expire at once, or ten lease periods late)',
    aim: aNode,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const forward = prng.chance(0.7);
      const keys = await jump(cluster.port(target), forward ? null : 10 * ttlMs);
      return {
        what:
          `clock of ${target} jumps ${forward ? 'forward' : 'back'}: ${keys} TTL keys ` +
          `${forward ? 'expire' : `live ${10 * ttlMs} ms longer`}`,
        holdMs: 0,
        lingersMs: forward ? 0 : 10 * ttlMs,
        heal: async () => undefined,
      };
    },
  },
  {
    name: 'cut',
    help: 'reset the open connections between sequencers and nodes',
    aim: aPlace,
    begin: async ({ cluster }, target) => {
      const proxies = proxiesAt(cluster, target);
      const open = proxies.reduce((sum, proxy) => sum + proxy.open, 0);
      for (const proxy of proxies) proxy.cut();
      return { what: `${open} connections of ${target} cut`, holdMs: 0, heal: async () => undefined };
    },
  },
  {
    name: 'partition',
    help: 'drop all traffic on open and new connections, in one or both directions',
    aim: aPlace,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const proxies = proxiesAt(cluster, target);
      const which = prng.pick(['both directions', 'requests', 'replies']);
      const holdMs = ttlMs * prng.between(0.2, 5);
      for (const proxy of proxies) {
        if (which !== 'replies') proxy.set('up', { drop: true });
        if (which !== 'requests') proxy.set('down', { drop: true });
      }
      return {
        what: `${target} partitioned (${which}) for ${Math.round(holdMs)} ms`,
        holdMs,
        heal: async () => cleanEnd(proxies),
      };
    },
  },
  {
    name: 'refuse',
    help: 'reset open connections and refuse new ones',
    aim: aPlace,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const proxies = proxiesAt(cluster, target);
      const holdMs = ttlMs * prng.between(0.2, 4);
      for (const proxy of proxies) {
        proxy.onConnect(prng.chance(0.5) ? 'refuse' : 'silent');
        proxy.cut();
      }
      return {
        what: `${target} refuses connections for ${Math.round(holdMs)} ms`,
        holdMs,
        heal: async () => cleanEnd(proxies),
      };
    },
  },
  {
    name: 'delay',
    help: 'delay one or both directions by up to twice the node timeout',
    aim: aPlace,
    begin: async ({ cluster, ttlMs, nodeTimeoutMs }, target, prng) => {
      const proxies = proxiesAt(cluster, target);
      const up = prng.chance(0.7) ? prng.int(1, 2 * nodeTimeoutMs) : 0;
      const down = up === 0 || prng.chance(0.5) ? prng.int(1, 2 * nodeTimeoutMs) : 0;
      const holdMs = ttlMs * prng.between(0.5, 6);
      for (const proxy of proxies) {
        proxy.set('up', { delayMs: up });
        proxy.set('down', { delayMs: down });
      }
      // The link is not cut: delayed bytes arrive, late and in order.
      return {
        what: `${target} delayed by ${up} ms up, ${down} ms down for ${Math.round(holdMs)} ms`,
        holdMs,
        heal: async () => proxies.forEach((proxy) => proxy.heal()),
      };
    },
  },
  {
    name: 'lost-reply',
    help: 'let nodes execute requests, drop their replies, then close the connection',
    aim: aPlace,
    begin: async ({ cluster, nodeTimeoutMs }, target, prng) => {
      const proxies = proxiesAt(cluster, target);
      for (const proxy of proxies) proxy.dropReplies();
      return {
        what: `replies to ${target} lost`,
        holdMs: prng.between(10, 2 * nodeTimeoutMs),
        heal: async () => cleanEnd(proxies),
      };
    },
  },
  {
    name: 'half-open',
    help: 'drop all traffic on open connections without resetting them; new connections work',
    aim: aPlace,
    begin: async ({ cluster }, target) => {
      const count = proxiesAt(cluster, target).reduce((sum, proxy) => sum + proxy.halfOpen(), 0);
      return { what: `${count} connections of ${target} half-open`, holdMs: 0, heal: async () => undefined };
    },
  },
  {
    name: 'corrupt',
    help: 'flip bits in some replies, or replace some requests with noise',
    aim: aPlace,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const proxies = proxiesAt(cluster, target);
      const answers = prng.chance(0.7);
      const share = prng.pick([0.02, 0.2]);
      const holdMs = ttlMs * prng.between(0.3, 4);
      for (const proxy of proxies) {
        if (answers) proxy.set('down', { flip: share });
        else proxy.set('up', { garbage: true });
      }
      return {
        what: answers
          ? `one bit is flipped in ${share * 100} % of the replies to ${target}, for ${Math.round(holdMs)} ms`
          : `requests of ${target} replaced by noise for ${Math.round(holdMs)} ms`,
        holdMs,
        heal: async () => cleanEnd(proxies),
      };
    },
  },
  ...MEMBER_FAULTS,
  RESIZE,
  ...DEPLOYMENT_FAULTS,
  {
    name: 'flood',
    help:
      `exhaust maxclients of a Redis server with ${FLOOD} connections, and reset the connections of ` +
      'the sequencers',
    aim: aNode,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const port = cluster.port(target);
      const control = await openControl(port);
      const room = Number(/connected_clients:(\d+)/.exec(String(await control.send('INFO', 'clients')))?.[1] ?? 20);
      await control.send('CONFIG', 'SET', 'maxclients', room + FLOOD / 2);
      const sockets: Socket[] = Array.from({ length: FLOOD }, () => {
        const socket = connect({ host: '127.0.0.1', port });
        socket.on('error', () => socket.destroy());
        socket.on('connect', () => socket.write('PING\r\n'));
        socket.resume();
        return socket;
      });
      await sleep(30);
      for (const proxy of proxiesAt(cluster, target)) proxy.cut();
      return {
        what: `${FLOOD} connections flood ${target}`,
        holdMs: ttlMs * prng.between(0.5, 4),
        heal: async () => {
          for (const socket of sockets) socket.destroy();
          await control.send('CONFIG', 'SET', 'maxclients', 10_000).finally(() => control.close());
        },
      };
    },
  },
  {
    name: 'big-blocks',
    help: 'submit items of 1 to 4 MiB',
    aim: () => ({ target: 'big', locks: ['big'] }),
    begin: async ({ big }, _target, prng) => {
      const sizes = Array.from({ length: prng.int(1, 3) }, () => prng.int(MIB, 4 * MIB - 1024));
      big.sendBig(sizes);
      return {
        what: `items of ${sizes.map((size) => `${(size / MIB).toFixed(1)} MiB`).join(', ')} submitted`,
        holdMs: 0,
        heal: async () => undefined,
      };
    },
  },
  {
    name: 'full-disk',
    help: "the file system of one sequencer's store is full (root only: a small tmpfs)",
    aim: ({ disk }) =>
      disk === null ? { skip: 'no small file system could be mounted' } : { target: disk.owner, locks: [disk.owner] },
    begin: async ({ cluster, disk, ttlMs }, target, prng) => {
      if (disk === null) throw new Error('there is no small tmpfs for this fault to fill');
      const { bavail, bsize } = statfsSync(disk.path);
      disk.fill();
      return {
        what: `the disk of ${target} is full (${Math.round((bavail * bsize) / MIB)} MiB were free)`,
        holdMs: ttlMs * prng.between(1, 5),
        afterMs: 20_000,
        heal: async () => {
          disk.empty();
          // A sequencer that cannot store committed blocks ends some time later. That is correct, and it is the only
          // allowed reason.
          await revive(cluster, target);
        },
      };
    },
  },
  POWER_CUT,
  MOVE_LANES,
];

/** The faults of a run without `--faults`. */
export function defaultFaults({ autoRecover, groups }: { autoRecover: boolean; groups: number }): string[] {
  const isPossible = (fault: Fault): boolean =>
    (autoRecover || fault !== POWER_CUT) && (groups > 0 || fault !== MOVE_LANES);
  return FAULTS.filter(isPossible).map(({ name }) => name);
}

/**
 * Ends a fault that drops bytes. No connection that lost bytes may stay open, because TCP would not allow that either.
 */
function cleanEnd(proxies: readonly TcpProxy[]): void {
  for (const proxy of proxies) {
    proxy.cut();
    proxy.heal();
  }
}

async function endNode(cluster: PrivateCluster, intact: IntactNodes, target: string): Promise<void> {
  const gone = intact.lose(target);
  await cluster.kill(target, 'SIGKILL');
  gone();
}

/** Cuts off up to half of what was appended last. The server has then lost its newest writes and does not know it. */
function truncateAppendOnly(directory: string, prng: Prng): string {
  const folder = join(directory, 'appendonlydir');
  const files = readdirSync(folder)
    .filter((name) => name.endsWith('.incr.aof'))
    .map((name) => join(folder, name));
  const last = files.sort((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs).at(-1);
  if (last === undefined) return 'no append-only file to truncate';
  const { size } = statSync(last);
  const cut = Math.min(size, prng.chance(0.5) ? prng.int(1, 4096) : Math.floor(size * prng.between(0.01, 0.5)));
  truncateSync(last, size - cut);
  return `the last ${cut} of ${size} bytes of its append-only file cut off`;
}

/**
 * Makes every TTL key of the server expire at once, or moves its expiry by `laterMs`. Returns how many keys there were.
 */
async function jump(port: number, laterMs: number | null): Promise<number> {
  await using control = closing(await openControl(port));
  let cursor = '0';
  let count = 0;
  do {
    const [next, keys] = (await control.send('SCAN', cursor, 'MATCH', 'seq:*', 'COUNT', 1000)) as [string, string[]];
    cursor = next;
    for (const key of keys) {
      const left = Number(await control.send('PTTL', key));
      if (left < 0) continue;
      count++;
      await control.send('PEXPIRE', key, laterMs === null ? 1 : left + laterMs);
    }
  } while (cursor !== '0');
  return count;
}
