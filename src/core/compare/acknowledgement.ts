// Decides whether a client can hold a receipt for a block that is not the committed one. Only an orphan that a later
// term has outranked was certainly never acknowledged, and not even that after a conflict or a lossy recovery.
import { findCommonHeight } from '../format/chain/rewinds.js';
import { readDecidedHeights } from '../format/node-records/repair-record.js';
import type { MatrixOptions } from '../inspect/stream/matrix.js';
import { askAll } from '../nodes/ask-all.js';
import { membershipOf } from '../nodes/discovery/membership.js';
import type { NodeProbe } from '../nodes/node-probe.js';
import { quorumOf } from '../protocol/quorum.js';
import type { Height } from '../protocol/types.js';
import type { Acknowledgement, BlockVersion } from './types.js';

/** As many as a bundle has. */
const AUDIT_RECORDS = 1000;

/** Why a recovery may have replaced the committed block at this height. */
export function findRecoveryDoubt(height: Height, probes: readonly NodeProbe[], cluster?: string): string | undefined {
  const { configuration } = membershipOf(probes, cluster);
  if (configuration === null) return 'the history of recoveries could not be read';
  const isCut = findCommonHeight(configuration.settings, height, 0) !== undefined;
  return isCut ? 'a recovery may have lost committed blocks at this height' : undefined;
}

/** Why an operator may have discarded a committed block at this height. `sinceMs`: the time of the oldest version. */
export async function findChoiceDoubt(
  height: Height,
  sinceMs: number,
  options: MatrixOptions,
): Promise<string | undefined> {
  const readable = options.nodes.filter((node) => node.readAudit !== undefined);
  const replies = await askAll(readable, (node) => node.readAudit!(AUDIT_RECORDS, options.limitMs), options);
  const logs = replies.flatMap((reply) => (reply.outcome === 'accepted' ? [reply.value] : []));
  if (logs.flat().some((record) => readDecidedHeights(record).includes(height)))
    return 'an operator chose between two blocks at this height';
  const complete = logs.filter((log) => log.length < AUDIT_RECORDS || Number(log.at(-1)!['at']) < sinceMs);
  if (complete.length >= quorumOf(options.nodes.length)) return undefined;
  return 'the audit log could not be read far enough to rule out an earlier conflict';
}

/** `doubt`: what the functions above have found, or a present conflict. */
export function judgeAcknowledgement(
  version: BlockVersion,
  committed: BlockVersion | undefined,
  doubt: string | undefined,
): Acknowledgement {
  const store = version.holders.find(({ place }) => place === 'store');
  if (store) return { answer: 'yes', why: `${store.name} holds it as committed` };
  if (doubt !== undefined) return { answer: 'unknown', why: doubt };
  if (version.state === 'undecided') return { answer: 'unknown', why: 'it may be the committed block' };
  const isSibling = committed === undefined || committed.parent === version.parent;
  const isOutranked = version.holders.some(
    ({ place, epoch, note }) =>
      place === 'superseded' ||
      (place === 'stream' && note === '' && committed?.holders.some((winner) => winner.epoch! > epoch!)),
  );
  if (isSibling && isOutranked) return { answer: 'no', why: 'a later leader committed another block instead' };
  return { answer: 'unknown', why: 'nothing shows that a later leader superseded it' };
}
