// A server that answers and cannot be a node: it is in cluster mode, lacks a command, or does not show the ids by which
// lost data is recognised (docs/PROTOCOL.md section 8). Waiting does not help, so this is never "unreachable".
// Pure.
import { EXIT, SeqError } from './errors.js';
import { type NodeReply, serverOf } from '../protocol/types.js';
import { correctAddressStep } from './wrong-server.js';
import { advice, seq } from './steps.js';

const OTHER_SERVER = 'use a standalone Redis 6.2 or newer, or Valkey, instead';

/** The error for a refusal UNSUPPORTED. Null for every other reply. */
export function cannotServe(server: { id: string; url: string }, reply: NodeReply<unknown>): SeqError | null {
  if (reply.outcome !== 'refused' || reply.reason !== 'UNSUPPORTED') return null;
  const name = `${server.id} (${server.url})`;
  const parts = { exit: EXIT.config, changed: 'nothing' } as const;
  if (reply.detail.why === 'cluster-mode')
    return new SeqError({
      ...parts,
      code: 'REDIS_CLUSTER',
      message: `${name} is part of a Redis Cluster`,
      why: 'Redis Cluster shards keys and fails over by itself, but seq needs independent standalone servers',
      next: [advice('use independent redis-server processes without cluster-enabled')],
    });
  const correction = correctAddressStep(server.url, reply.detail.message ?? '');
  if (correction)
    return new SeqError({
      ...parts,
      code: 'SERVER_UNSUPPORTED',
      message: `${name} cannot be used as a node: ${reply.detail.message}`,
      why: 'a redis:// address must lead to the server that stores the data',
      next: [correction],
    });
  const lacksCommand = reply.detail.why === 'command';
  return new SeqError({
    ...parts,
    code: 'SERVER_UNSUPPORTED',
    message: `${name} cannot be used as a node: ${reply.detail.message ?? 'it gave no reason'}`,
    why: lacksCommand
      ? 'seq runs Lua scripts that call Redis commands by their standard names'
      : 'seq detects data loss from run_id and master_replid in INFO. Without these fields, a server ' +
        'that lost its data would keep its vote, and the chain could fork',
    next: [
      advice(lacksCommand ? `remove rename-command from its configuration, or ${OTHER_SERVER}` : OTHER_SERVER),
      seq('explain', 'SERVER_UNSUPPORTED'),
    ],
  });
}

export function refuseUnsupported(server: { id: string; url: string }, reply: NodeReply<unknown>): void {
  const error = cannotServe(server, reply);
  if (error !== null) throw error;
}

/**
 * Throws 78 when two addresses lead to one server (same run id): it would vote twice. Call this wherever the views of
 * all nodes are at hand.
 */
export function refuseSameServer(views: Iterable<{ url: string; runId: string }>): void {
  const seen = new Map<string, string>();
  for (const { url, runId: dataId } of views) {
    const runId = serverOf(dataId);
    if (runId === '') continue;
    const first = seen.get(runId);
    if (first !== undefined) {
      throw new SeqError({
        code: 'SAME_SERVER',
        message: `${first} and ${url} are the same server (run id ${runId.slice(0, 8)}…)`,
        why: 'a server that votes twice would let a minority of servers form a quorum',
        changed: 'nothing',
        next: [advice('list each server only once')],
      });
    }
    seen.set(runId, url);
  }
}
