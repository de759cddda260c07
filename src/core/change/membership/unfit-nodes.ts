// Refuses servers that cannot be nodes, by what they say of themselves. A bootstrap, a change of members and the start
// of a sequencer all ask it.
import { configStep, EVICTION_CAVEAT } from '../../errors/config-step.js';
import type { ErrorCode } from '../../errors/error-codes.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import type { NodePort } from '../../ports/ports.js';
import { advice, type NextStep } from '../../errors/steps.js';
import { serverOf, type NodeView } from '../../protocol/types.js';

const OLDEST = [6, 2] as const;

/** Checks the servers before anything is written to any of them. */
export function refuseUnfit(seen: readonly { port: Pick<NodePort, 'id' | 'url'>; view: NodeView }[]): void {
  const byRun = new Map<string, (typeof seen)[number]>();
  for (const one of seen) {
    const { port, view } = one;
    const run = serverOf(view.runId);
    const other = run === '' ? undefined : byRun.get(run);
    if (other !== undefined) {
      throw unfit(
        'SAME_SERVER',
        `${other.port.id} (${other.port.url}) and ${port.id} (${port.url}) are the same server`,
        'both addresses report the same run id, and a server that votes twice would let a minority of ' +
          'servers form a quorum',
        advice('list each server only once'),
      );
    }
    byRun.set(run, one);
    const version = versionOf(view);
    const [major = 0, minor = 0] = version.split('.').map(Number);
    if (version !== '' && (major < OLDEST[0] || (major === OLDEST[0] && minor < OLDEST[1]))) {
      throw unfit(
        'REDIS_TOO_OLD',
        `${port.id} (${port.url}) is Redis ${version}; ${OLDEST.join('.')} or newer is needed`,
        'the Lua scripts of seq use commands that this version lacks',
        advice('install a newer redis-server there'),
      );
    }
    if (view.info['cluster_enabled'] === '1' || view.info['redis_mode'] === 'cluster') {
      throw unfit(
        'REDIS_CLUSTER',
        `${port.id} (${port.url}) is part of a Redis Cluster`,
        'Redis Cluster shards keys and fails over by itself, but seq needs independent standalone servers',
        advice('use independent redis-server processes'),
      );
    }
    const policy = view.info['maxmemory_policy'];
    if (policy !== undefined && policy !== 'noeviction') {
      throw unfit(
        'EVICTION',
        `${port.id} (${port.url}) has maxmemory-policy ${policy}`,
        `a server that evicts keys can lose its votes, which can fork the chain; ${EVICTION_CAVEAT}`,
        configStep({ url: port.url, info: view.info }, 'maxmemory-policy', 'noeviction'),
      );
    }
    if (view.info['role'] === 'slave') {
      throw unfit(
        'REPLICA',
        `${port.id} (${port.url}) is a replica`,
        'a replica is read-only and holds the data of its primary',
        advice('use primaries that are independent of each other'),
      );
    }
  }
}

function unfit(code: ErrorCode, message: string, why: string, next: NextStep): SeqError {
  return new SeqError({ code, exit: EXIT.config, message, why, changed: 'nothing', next: [next] });
}

export function versionOf(view: NodeView): string {
  // Valkey keeps redis_version at 7.2.4, the version whose commands it offers.
  return view.info['redis_version'] ?? '';
}
