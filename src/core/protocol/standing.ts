// This type is part of the client's declarations, which must not depend on the rest of the protocol.

/** What a node's answers are worth to a term. */
export type Standing =
  /** promote_leader is under way. */
  | 'promoting'
  /** The node acknowledged its promotion before the first claim was sent. */
  | 'promoted'
  /** The node accepted the claim: what it accepts from now on counts. */
  | 'claimed'
  /** The node does not count for now. It is probed again later. */
  | 'unclaimed'
  /**
   * The node is damaged, or contradicts this term. It does not count again in this term, unless a repair asks for it.
   */
  | 'quarantined';
