// Errors in how a cluster was named: no nodes, one server twice, an unknown node, another program's keys. Each error
// ends a command before anything is changed.
import { advice, seq } from '../../core/base/steps.js';
import { SeqError } from '../../core/base/errors.js';
import { withoutSecrets } from '../support/node-url.js';

/** `contexts`: the names that the config file knows. */
export function noCluster(contexts: string[]): SeqError {
  const known = contexts.slice(0, 3);
  return new SeqError({
    code: 'NO_CLUSTER',
    message: 'no cluster is named',
    why: 'there is neither --node, nor SEQ_NODE, nor a context in use',
    changed: 'nothing',
    next: [
      ...(known.length > 0 ? known.map((name) => seq('context use', name)) : [seq('lab up')]),
      seq('context ls'),
      advice('add --node redis://HOST:PORT for each node, or -c CONTEXT'),
    ],
  });
}

/** `unknown`: the ids that --on names and that the cluster does not have. */
export function nodeNotFound(unknown: string[], known: string[]): SeqError {
  return new SeqError({
    code: 'NODE_NOT_FOUND',
    message: `--on: there is no node ${unknown.join(', ')}`,
    why: `the cluster's nodes are ${known.join(', ')}`,
    changed: 'nothing',
    next: [seq('node list'), advice(`choose from ${known.join(', ')}`)],
  });
}

/** Throws 78 when two nodes have the same address or the same id. */
export function refuseDuplicates(nodes: { id: string | null; url: string }[]): void {
  const seen = new Map<string, number>();
  nodes.forEach((node, at) => {
    for (const key of node.id === null ? [node.url] : [node.url, `id ${node.id}`]) {
      const first = seen.get(key);
      if (first !== undefined) {
        throw new SeqError({
          code: 'DUPLICATE_NODE',
          message: `nodes ${first + 1} and ${at + 1} are both ${withoutSecrets(key)}`,
          why: 'one server counted twice would make a quorum out of a minority',
          changed: 'nothing',
          next: [advice('name every node once, each with its own address and id')],
        });
      }
      seen.set(key, at);
    }
  });
}

/** `seq` never writes to nodes that hold another program's keys. */
export function readOnlyDialect(command: string): SeqError {
  return new SeqError({
    code: 'READ_ONLY_DIALECT',
    message: `${command} does not run against the streams of another program`,
    why:
      'with --dialect fuel nothing is ever written: those keys belong to another program, which has ' +
      'its own rules and its own tools',
    changed: 'nothing',
    next: [
      advice('read with seq status, seq stream inspect, verify or diff, and seq check'),
      advice('leave --dialect (SEQ_DIALECT, the setting in the context) out to act on a cluster of seq'),
    ],
  });
}
