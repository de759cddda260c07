// Tries a changed password on a new connection. Open connections stay logged in, so they hide a wrong one.
import { closing } from '../../core/base/disposable.js';
import type { NodePort } from '../../core/ports/ports.js';

const LOGIN_TIMEOUT_MS = 2000;

export class NodeLogins {
  #acceptedRevision: number;

  /** `revision` changes whenever the credentials of a node do. */
  constructor(private readonly revision: () => number) {
    this.#acceptedRevision = revision();
  }

  /** Connects only after a change, and then until no node refuses. A node that does not respond is not at fault. */
  async findProblems(nodes: readonly NodePort[]): Promise<Error[]> {
    const revision = this.revision();
    if (revision === this.#acceptedRevision) return [];
    const refusing = (await Promise.all(nodes.map(async (node) => ((await refusesLogin(node)) ? node.id : [])))).flat();
    if (refusing.length > 0) return [new Error(`the changed password is not accepted by ${refusing.join(', ')}`)];
    this.#acceptedRevision = revision;
    return [];
  }
}

async function refusesLogin(node: NodePort): Promise<boolean> {
  if (!node.elsewhere) return false;
  await using fresh = closing(node.elsewhere(node.url));
  const reply = await fresh.call({ script: 'read_lease' }, LOGIN_TIMEOUT_MS);
  return reply.outcome === 'refused' && reply.reason === 'NOAUTH';
}
