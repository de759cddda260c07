// Which variables of the environment look like settings and are none? Ignored silently, a near miss does harm:
// SEQ_NODES names no nodes.
import { equivalentFlags } from '../support/flags/other-tool-hints.js';
import { checkFile } from '../support/flags/path-value.js';
import { SETTINGS } from '../support/flags/settings-table.js';
import { suggest } from '../support/flags/suggest.js';

/** How nodes are reached. With `_2` after it, one of these belongs to the second node of SEQ_NODE alone. */
export const NODE_VARIABLES = [
  'SEQ_USERNAME',
  'SEQ_PASSWORD',
  'SEQ_PASSWORD_COMMAND',
  'SEQ_PASSWORD_FILE',
  'SEQ_SENTINEL_USERNAME',
  'SEQ_SENTINEL_PASSWORD_FILE',
  'SEQ_TLS_CA',
  'SEQ_TLS_CERT',
  'SEQ_TLS_KEY',
  'SEQ_TLS_SERVER_NAME',
];
const FILE_VARIABLE = /^SEQ_((SENTINEL_)?PASSWORD_FILE|TLS_(CA|CERT|KEY))(_[1-9]\d?)?$/;
/** Variables that are no flags. */
const OTHERS = ['SEQ_CLUSTER_ID', 'SEQ_CONFIG', 'SEQ_HANDED_OVER', 'SEQ_ASCII', 'SEQ_REDIS_SERVER', ...NODE_VARIABLES];
const KNOWN = [...SETTINGS.map(({ variable }) => variable), ...OTHERS];
/** What Kubernetes sets in every container beside a service whose name begins with `seq`. */
const KUBERNETES = /_SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)$|_PORT(_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?$/;
/** Variables of the scripts, tests and examples of this package. */
const OWN_SCRIPTS = /^SEQ_(TEST|LINT|CHECK)_|^SEQ_URLS$|^SEQ_TOKEN$/;

function meantVariable(name: string): string | undefined {
  const [flag] = equivalentFlags(name.slice('SEQ_'.length).toLowerCase().replaceAll('_', '-'));
  return SETTINGS.find((setting) => setting.name === flag)?.variable ?? suggest(name, KNOWN)[0];
}

/** Checks the files that the node variables name. Throws BAD_VALUE. */
export function checkFileVariables(env: NodeJS.ProcessEnv): void {
  for (const [name, path = ''] of Object.entries(env)) if (FILE_VARIABLE.test(name)) checkFile(path, name);
}

/** One sentence for each. */
export function unknownVariables(env: NodeJS.ProcessEnv): string[] {
  return Object.keys(env)
    .filter((name) => /^SEQ_./.test(name) && !KNOWN.includes(name))
    .filter((name) => !KUBERNETES.test(name) && !OWN_SCRIPTS.test(name))
    .filter((name) => !(env['SEQ_NODE'] && NODE_VARIABLES.includes(name.replace(/_[1-9]\d?$/, ''))))
    .sort()
    .map((name) => {
      const near = meantVariable(name);
      return `${name} is not a setting and is ignored${near ? `; did you mean ${near}?` : ''}`;
    });
}
