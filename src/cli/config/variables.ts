// Which variables of the environment look like settings and are none? Ignored silently, a near miss does harm:
// SEQ_NODES names no nodes.
import { suggest } from '../support/suggest.js';

/** Flags that are read from the environment as well (settings.ts), by what they are for. */
export const VARIABLE_FLAGS = [
  'context',
  'node',
  'on',
  'lane',
  'node-timeout',
  'timeout',
  'dialect',
  'lease-key',
  'quorum-budget',
  'output',
  'interval',
  'no-color',
  'no-input',
  'id',
  'store',
  'ttl',
  'block-time',
  'eager',
  'priority',
  'producer',
  'bootstrap',
  'no-readmit',
  'log-level',
  'adopt-nodes',
  'adopt-producer',
  'lanes',
  'rest',
  'capacity',
  'drain-timeout',
  'backup',
  'backup-every',
  'backup-keep',
  'keep',
  'snapshot-every',
  'apply',
  'max-block-bytes',
  'retain-blocks',
  'retain-bytes',
  'dedup-items',
  'dedup-window',
  'peer',
  'admin',
  'advertise',
  'http',
  'http-ca',
  'http-cert',
  'http-client-ca',
  'http-key',
  'http-token-file',
];
/** How nodes are reached. With `_2` after it, one of these belongs to the second node of SEQ_NODE alone. */
export const NODE_VARIABLES = [
  'SEQ_USERNAME',
  'SEQ_PASSWORD',
  'SEQ_PASSWORD_COMMAND',
  'SEQ_PASSWORD_FILE',
  'SEQ_TLS_CA',
  'SEQ_TLS_CERT',
  'SEQ_TLS_KEY',
  'SEQ_TLS_SERVER_NAME',
];
/** Variables that are no flags. */
const OTHERS = ['SEQ_CONFIG', 'SEQ_DISABLE', 'SEQ_HANDED_OVER', 'SEQ_ASCII', 'SEQ_REDIS_SERVER', ...NODE_VARIABLES];
const KNOWN = [...VARIABLE_FLAGS.map((flag) => `SEQ_${flag.toUpperCase().replaceAll('-', '_')}`), ...OTHERS];
/** What Kubernetes sets in every container beside a service whose name begins with `seq`. */
const KUBERNETES = /_SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)$|_PORT(_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?$/;
/** Variables of scripts and tests of this package. */
const OWN_SCRIPTS = /^SEQ_(TEST|LINT|CHECK)_/;

/** One sentence for each. */
export function unknownVariables(env: NodeJS.ProcessEnv): string[] {
  return Object.keys(env)
    .filter((name) => /^SEQ_./.test(name) && !KNOWN.includes(name))
    .filter((name) => !KUBERNETES.test(name) && !OWN_SCRIPTS.test(name))
    .filter((name) => !(env['SEQ_NODE'] && NODE_VARIABLES.includes(name.replace(/_[1-9]\d?$/, ''))))
    .sort()
    .map((name) => {
      const [near] = suggest(name, KNOWN);
      return `${name} is no setting and is ignored${near ? `; did you mean ${near}?` : ''}`;
    });
}
