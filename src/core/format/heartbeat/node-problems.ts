// The leader's view of the nodes: the fact `nodeProblems` of its presence record. A command may reach a node that the
// leader cannot, so only the leader can report this. Nodes without a problem are not listed. Pure.

const KINDS = [
  /** The leader's calls get no response. `code`: TIMEOUT, CONNECTION_FAILED or ADDRESS_UNCONFIRMED. */
  'unreachable',
  /** The server rejects the leader's calls. `code`: its reason, such as NOAUTH, NOPERM, OOM or WRONG_CLUSTER. */
  'refused',
  /**
   * The node needs a re-admission, and none is in progress. `code`: NO_READMIT, or WAITING if the leader will do it.
   */
  'not-admitted',
  /** The leader is copying the chain to the node. */
  'readmitting',
  /** The node contradicts the leader's chain. The leader ignores it until the term ends or a repair is requested. */
  'quarantined',
  /** The node responds, but the leader has not claimed it, for example because another term holds its lock. */
  'unclaimed',
] as const;

export interface NodeProblem {
  node: string;
  kind: (typeof KINDS)[number];
  /** '' for the kinds that have no code. */
  code: string;
  /** The cause, for people. */
  detail: string;
}

const MAX_DETAIL_LENGTH = 200;

export function writeNodeProblems(problems: readonly NodeProblem[]): string {
  return JSON.stringify(problems.map((one) => ({ ...one, detail: one.detail.slice(0, MAX_DETAIL_LENGTH) })));
}

/** Skips malformed entries, and kinds that a later release has added. */
export function readNodeProblems(text: string): NodeProblem[] | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (!Array.isArray(parsed)) return undefined;
  return parsed.filter(isNodeProblem).map(({ node, kind, code, detail }) => ({ node, kind, code, detail }));
}

function isNodeProblem(value: unknown): value is NodeProblem {
  const { node, kind, code, detail } = (value ?? {}) as Record<string, unknown>;
  return KINDS.some((known) => known === kind) && [node, code, detail].every((field) => typeof field === 'string');
}

/** For example "seq-a cannot reach r3 (no response within 100 ms)". */
export function describeNodeProblem(leader: string, { node, kind, code, detail }: NodeProblem): string {
  const cause = detail === '' ? '' : ` (${detail})`;
  switch (kind) {
    case 'unreachable':
      return `${leader} cannot reach ${node}${cause}`;
    case 'refused':
      return `${leader} cannot write to ${node}${cause}`;
    case 'not-admitted':
      return code === 'NO_READMIT'
        ? `${leader} does not re-admit ${node} because it runs with --no-readmit`
        : `${leader} has not started to re-admit ${node} yet`;
    case 'readmitting':
      return `${leader} is re-admitting ${node}`;
    case 'quarantined':
      return `${leader} has quarantined ${node}${cause}`;
    case 'unclaimed':
      return `${leader} has not acquired the lease on ${node}${cause}`;
  }
}
