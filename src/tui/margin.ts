// The words for a negative margin. Pure.

/** A watch that is locked out or cut off cannot tell whether the leader has a quorum. */
export function noQuorumText({ reasonCode }: { reasonCode: string }): string {
  return reasonCode === 'NODES_UNREACHED' || reasonCode === 'NODE_DENIED' ? 'quorum unknown' : 'no quorum';
}
