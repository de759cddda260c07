// Reads the leases of `seq lock`, and vouches for nodes that are in doubt about them (docs/PROTOCOL.md section 13).
// Anybody may do this at any time: the leader of the default lane does, and so does every `seq lock`.
import type { NodePort } from '../../ports/ports.js';
import { agreedAmong, vouchers, type Agreed } from '../../protocol/lock.js';
import type { LocksView } from '../../protocol/types.js';
import { askAll, type AskOptions } from '../ask-all.js';

/** No lock has this name, so the answer lists no lease. */
const NO_NAME = '+';

/** Null: no quorum answers under one configuration. `name`: '' for every lock. */
export async function readLocks(
  nodes: readonly NodePort[],
  name: string,
  options: AskOptions,
): Promise<Agreed<LocksView> | null> {
  const replies = await askAll(nodes, (node) => node.call({ script: 'read_locks', name }, options.limitMs), options);
  return agreedAmong(replies.map((reply, at) => ({ id: nodes[at]!.id, reply })));
}

/** Returns how many nodes have learnt something. */
export async function vouchForLocks(nodes: readonly NodePort[], options: AskOptions): Promise<number> {
  const agreed = await readLocks(nodes, NO_NAME, options);
  const replies = await askAll(
    agreed === null ? [] : vouchers(agreed),
    ({ id, call }) => nodes.find((node) => node.id === id)!.call(call, options.limitMs),
    options,
  );
  return replies.filter(({ outcome }) => outcome === 'accepted').length;
}
