// Servers that anyone on the network can use. Pure.
import { advice } from '../../errors/steps.js';
import type { Declarations } from '../view/findings/topic.js';
import type { CheckedNode, DoctorObservation, DoctorOptions, DoctorTopic } from './doctor-finding.js';

const FINDINGS = {
  NODE_OPEN: { kind: 'checkup', severity: 'WARN', check: 'access', explanation: 'shared' },
} satisfies Declarations;

type Found = DoctorObservation<keyof typeof FINDINGS>;

export const OPEN_SERVERS: DoctorTopic<typeof FINDINGS> = { findings: FINDINGS, rule: findOpenServers };

function findOpenServers(nodes: readonly CheckedNode[], { allowsOpenNodes }: DoctorOptions): Found[] {
  return nodes
    .filter(({ checkup }) => checkup.outcome === 'accepted' && checkup.value.isOpen)
    .map(({ id, url }) => ({
      code: 'NODE_OPEN',
      node: id,
      severity: allowsOpenNodes ? 'INFO' : undefined,
      what: `${url} asks for no credentials, so anyone who reaches it can read the items and change the chain`,
      fix: advice('require a password (docs/SECURITY.md), or set SEQ_ALLOW_OPEN_NODES=true on a trusted network'),
    }));
}
