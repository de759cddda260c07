// docs/SETTINGS.md, generated from the table of settings. test/unit/cli/support/settings.test.ts keeps the page current.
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

export const settingsPage = (): string =>
  [INTRODUCTION, ...[...new Set(SETTINGS.map(({ group }) => group))].map(section), combinations()].join('\n');
