// Faults of what stands around a sequencer where it is deployed: its disk, its log collector, its child, the links and
// proxies on its way to the nodes, and credentials that change.
import { readFileSync } from 'node:fs';
import { JOURNAL, TALLY } from '../../plan.js';
import type { PrivateCluster } from '../../private-cluster.js';
import { SlowLink } from '../../tcp-proxy.js';
import { command } from './control.js';
import type { TellServers } from './credentials.js';
import { hangDisk, mayHang } from './hung-disk.js';
import { aPlace, aSequencer, logLock, proxiesAt, type Fault } from './targets.js';

/** A server that another fault pauses or floods takes a command when that fault is over. */
const TELL_LIMIT_MS = 300_000;
const TELL_AGAIN_MS = 200;

export const DEPLOYMENT_FAULTS: readonly Fault[] = [
  {
    name: 'hung-disk',
    help: "every disk sync of a sequencer's store hangs (needs strace and permission to trace)",
    aim: (setting, prng) =>
      mayHang() ? aSequencer(setting, prng) : { skip: 'strace is missing, or is not permitted to trace' },
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const holdMs = ttlMs * prng.between(0.5, 6);
      const disk = await hangDisk(cluster.pid(target));
      return { what: `the disk of ${target} hangs for ${Math.round(holdMs)} ms`, holdMs, heal: () => disk.heal() };
    },
  },
  {
    name: 'stuck-log',
    help: 'the pipe that a sequencer logs into is full, and nobody reads it',
    aim: (setting, prng) => {
      const aimed = aSequencer(setting, prng);
      // The sequencer stays free for other faults: it must lead, stop and start without its log.
      return 'skip' in aimed ? aimed : { target: aimed.target, locks: [logLock(aimed.target)] };
    },
    begin: async ({ logPipes, ttlMs }, target, prng) => {
      const holdMs = ttlMs * prng.between(2, 10);
      const pipe = logPipes.get(target)!;
      pipe.block();
      return {
        what: `the log pipe of ${target} is not read for ${Math.round(holdMs)} ms`,
        holdMs,
        heal: async () => pipe.unblock(),
      };
    },
  },
  {
    name: 'slow-link',
    help: 'throttle connections to a shared bandwidth of 50 kB/s to 4 MB/s in each direction',
    aim: aPlace,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const proxies = proxiesAt(cluster, target);
      const kBPerS = prng.pick([50, 250, 1000, 4000]);
      const holdMs = ttlMs * prng.between(1, 8);
      for (const direction of ['up', 'down'] as const) {
        const link = new SlowLink(kBPerS * 1000);
        for (const proxy of proxies) proxy.set(direction, { link });
      }
      return {
        what: `${target} is throttled to ${kBPerS} kB/s for ${Math.round(holdMs)} ms`,
        holdMs,
        heal: async () => proxies.forEach((proxy) => proxy.heal()),
      };
    },
  },
  {
    name: 'cutting-proxy',
    help: 'a proxy resets each connection whose reply exceeds a limit of 1 to 512 KiB',
    aim: aPlace,
    begin: async ({ cluster, ttlMs }, target, prng) => {
      const proxies = proxiesAt(cluster, target);
      const kib = prng.pick([1, 2, 8, 512]);
      const holdMs = ttlMs * prng.between(1, 8);
      for (const proxy of proxies) proxy.set('down', { cutAboveBytes: kib * 1024 });
      return {
        what: `replies to ${target} that exceed ${kib} KiB are cut off for ${Math.round(holdMs)} ms`,
        holdMs,
        heal: async () => proxies.forEach((proxy) => proxy.heal()),
      };
    },
  },
  {
    name: 'rotation',
    help: 'the password of all nodes is rotated (with --tls also their certificate), then all connections are closed',
    aim: () => ({ target: 'credentials', locks: ['credentials'] }),
    begin: async ({ cluster, credentials, ttlMs }, _target, prng) => {
      await credentials.introduce(serversOf(cluster));
      return {
        what: credentials.tls ? 'a new password and a new certificate' : 'a new password',
        holdMs: ttlMs * prng.between(1, 4),
        mustHeal: true,
        heal: () => credentials.retire(serversOf(cluster)),
      };
    },
  },
  {
    name: 'kill-child',
    help: "SIGKILL of a sequencer's child process (with --producer exec or --apply, on Linux)",
    aim: (setting, prng) =>
      setting.exec ? aSequencer(setting, prng) : { skip: 'it needs --producer exec or --apply' },
    begin: async ({ cluster }, target) => {
      process.kill(childOf(cluster.pid(target)), 'SIGKILL');
      return { what: `kill -9 the child process of ${target}`, holdMs: 0, heal: async () => undefined };
    },
  },
];

function serversOf(cluster: PrivateCluster): TellServers {
  return async (commands) => {
    for (const { name, port } of cluster.servers) {
      const told = async (): Promise<true> => {
        // A server that is down reads the files when it starts.
        if (cluster.state(name) !== 'dead') for (const words of commands) await command(port, ...words);
        return true;
      };
      const what = `${name} to load the new credentials`;
      await cluster.waitFor(what, TELL_LIMIT_MS, () => told().catch(() => undefined), TELL_AGAIN_MS);
    }
  };
}

/** The pid of the sequencer's child. Throws while it has none. */
function childOf(sequencer: number): number {
  const children = readFileSync(`/proc/${sequencer}/task/${sequencer}/children`, 'utf8').match(/\d+/g) ?? [];
  const scriptOf = (pid: string): string => readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')[1] ?? '';
  const child = children.find((pid) => [JOURNAL, TALLY].includes(scriptOf(pid)));
  if (child === undefined) throw new Error('the sequencer has no child process at the moment');
  return Number(child);
}
