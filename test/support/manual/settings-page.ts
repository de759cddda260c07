// docs/SETTINGS.md, generated from the table of settings. test/unit/cli/support/settings.test.ts keeps the page current.
import { NODE_VARIABLES } from '../../../src/cli/config/variables.js';
import {
  defaultText,
  RULES,
  RUN_GROUPS,
  SETTINGS,
  type DeclaredSetting,
  type Rule,
} from '../../../src/cli/support/flags/settings-table.js';

const INTRODUCTION = `# Settings

<!-- Generated from src/cli/support/flags/settings-table.ts by: npx vitest run test/unit/cli/support/settings.test.ts -u -->

A setting takes its value from the first of these that has one: flag, environment variable, context, config file, default.
\`seq config show --origin\` shows where each value comes from. [CONFIGURATION.md](CONFIGURATION.md#settings-contexts-secrets) describes the config file and secrets.

"Config key" is the name under \`settings\`, at the top level of the config file or in a context. "Service" marks the settings that
\`seq service print\` copies from the environment and the config file to the service that it prints.
`;

const cell = (text: string) => text.replaceAll('|', '\\|').replaceAll('*', '\\*');
const code = (text: string) => `\`${text.replaceAll('|', '\\|')}\``;

function row(one: DeclaredSetting): string {
  const flag = [`--${one.name}`, one.type.placeholder].filter(Boolean).join(' ');
  const key = one.file ? code(one.fileKey) : '';
  const cells = [code(flag), cell(one.help), defaultText(one), code(one.variable), key, one.service ? 'yes' : ''];
  return `| ${cells.join(' | ')} |`;
}

function section(group: string): string {
  const topic = group === 'HTTP' ? group : group[0] + group.slice(1).toLowerCase();
  return [
    `## ${topic}${group in RUN_GROUPS ? ' (`seq run`)' : ''}\n`,
    '| Flag | Meaning | Default | Variable | Config key | Service |',
    '|---|---|---|---|---|---|',
    ...SETTINGS.filter((one) => one.group === group).map(row),
    '',
  ].join('\n');
}

const OUTCOMES: Record<Rule['refused'], string> = {
  always: 'refused',
  'with --http': 'refused if `--http` is set, or if the first setting is given as a flag',
  'as a flag': 'refused only if the first setting is given as a flag',
  never: 'warning',
};

function combinations(): string {
  const flag = (name: string, value = '') => code(`--${name} ${value}`.trim());
  const rows = RULES.map((rule) => {
    const [relation, other] = 'needs' in rule ? ['without', rule.needs] : ['with', rule.excludes];
    return `| ${flag(rule.setting, rule.value)} ${relation} ${flag(other, rule.otherValue)} | ${OUTCOMES[rule.refused]} |`;
  });
  const introduction = 'These rules apply whether a setting comes from a flag, a variable or the config file.\n';
  return ['## Combinations\n', introduction, '| Combination | Outcome |', '|---|---|', ...rows, ''].join('\n');
}

/** The meaning of each variable that is no flag, and the key of a context that does the same. */
const CREDENTIALS: Record<string, [meaning: string, key: string]> = {
  SEQ_USERNAME: ['Redis user', 'username'],
  SEQ_PASSWORD: ['Redis password; the key names a variable that holds it', 'passwordEnv'],
  SEQ_PASSWORD_COMMAND: ['command that prints the password; it runs at most every 5 s', 'passwordCommand'],
  SEQ_PASSWORD_FILE: ['file with the password; spaces and a byte-order mark count as part of it', 'passwordFile'],
  SEQ_SENTINEL_USERNAME: ['user of the Sentinels', 'sentinel.username'],
  SEQ_SENTINEL_PASSWORD_FILE: ['file with the password of the Sentinels', 'sentinel.passwordFile'],
  SEQ_TLS_CA: ['CA (PEM) that verifies the nodes', 'tls.ca'],
  SEQ_TLS_CERT: ['client certificate (PEM) for mutual TLS', 'tls.cert'],
  SEQ_TLS_KEY: ['private key (PEM) of that certificate', 'tls.key'],
  SEQ_TLS_SERVER_NAME: ['name to verify and to send as SNI (default: the host of the address)', 'tls.serverName'],
};

function credentials(): string {
  const rows = NODE_VARIABLES.map((variable) => {
    const described = CREDENTIALS[variable];
    if (described === undefined) throw new Error(`${variable} has no description`);
    return `| ${code(variable)} | ${described[0]} | ${code(described[1])} |`;
  });
  return `## Credentials and the cluster id

These variables have no flag. A number after one applies it to one node of \`SEQ_NODE\`, so \`SEQ_PASSWORD_FILE_2\` is for the second node.
They override the keys of a context, but not those in a node's own entry. Any TLS variable replaces the whole \`tls\` of the context.

| Variable | Meaning | Key in a context |
|---|---|---|
${rows.join('\n')}

\`SEQ_CLUSTER_ID\` pins the nodes of \`SEQ_NODE\` to one cluster. Nothing initialises empty nodes then, and another cluster is refused with WRONG_CLUSTER.
Unlike the \`cluster\` of a context, it accepts every generation. \`SEQ_CONFIG\` names the config file.

An empty variable counts as unset, and an unknown \`SEQ_…\` variable gets a warning.
`;
}

export const settingsPage = (): string =>
  [INTRODUCTION, ...[...new Set(SETTINGS.map(({ group }) => group))].map(section), credentials(), combinations()].join(
    '\n',
  );
