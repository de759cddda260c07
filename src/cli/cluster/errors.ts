// Errors in how a cluster was named: no nodes, one server twice, an unknown node, another program's keys. Each error
// ends a command before anything is changed.
import { advice, seq, shellLine } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import { FOREIGN_NODE_VARIABLES } from '../support/flags/other-tool-hints.js';
import { withoutSecrets } from '../support/flags/node-url.js';

/** `contexts`: the names that the config file knows. */
export function noCluster(contexts: string[], env: NodeJS.ProcessEnv = {}): SeqError {
  const known = contexts.slice(0, 3);
  const ignored = FOREIGN_NODE_VARIABLES.find((name) => env[name]);
  // The variable's value is never shown, because it often holds a password.
  const useIgnored = ignored === undefined ? [] : [shellLine(`export SEQ_NODE="$${ignored}"`)];
  return new SeqError({
    code: 'NO_CLUSTER',
    message: 'no cluster is configured',
    why:
      ignored === undefined
        ? 'nodes come from --node, SEQ_NODE or a context, and none of them is set'
        : `${ignored} is set, but nodes are read only from --node, SEQ_NODE or a context`,
    changed: 'nothing',
    next: [
      ...useIgnored,
      ...(known.length > 0 ? known.map((name) => seq('context use', name)) : [seq('lab up')]),
      seq('context ls'),
      advice('add --node HOST:PORT,HOST:PORT,HOST:PORT or -c CONTEXT to the command'),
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
          why: 'a server that is counted twice could let a minority act as a quorum',
          changed: 'nothing',
          next: [advice('list each node once, with its own address and id')],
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
    message: `${command} is not available with --dialect fuel`,
    why: 'the Redis keys of the fuel dialect belong to fuel-core, so they are read-only',
    changed: 'nothing',
    next: [
      advice('use seq status, seq check, or seq stream inspect, verify or diff'),
      advice('to act on a seq cluster, remove --dialect, SEQ_DIALECT and the dialect setting of the context'),
    ],
  });
}
