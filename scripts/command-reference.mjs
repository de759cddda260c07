// Makes two files from the manifest: docs/COMMANDS.md (an index of the commands) and test/cli/interface.txt (every
// command, argument and flag, one line each). The build writes them and `--check` compares them, so that the
// documentation matches the program. Pure.
const SHARED_GROUPS = ['CHANGE', 'WATCH', 'FUEL DIALECT', 'CLUSTER', 'OUTPUT'];

/** The groups of these flags: none (''), the command's own groups in their order, then those that commands share. */
export function groupsOf(flags) {
  const groups = new Set(['', ...flags.map((flag) => flag.helpGroup ?? '')]);
  return [...groups].sort((a, b) => SHARED_GROUPS.indexOf(a) - SHARED_GROUPS.indexOf(b));
}

/** In a table cell `|` ends the cell, and `<…>` would be read as HTML. */
const cell = (text) =>
  String(text ?? '')
    .replaceAll('|', '\\|')
    .replaceAll('<', '&lt;')
    .replaceAll('\n', ' ')
    .trim();
export const filled = (text) => text.replaceAll('<%= config.bin %>', 'seq').replaceAll('<%= command.id %>', '');
export const words = (id) => id.replaceAll(':', ' ');
const anchor = (id) => `seq-${id.replaceAll(':', '-')}`;

/** The names of the flags that every command has. */
const sharedFlags = (commands) =>
  Object.keys(commands[0].flags).filter((name) => commands.every((command) => command.flags[name]));

/** What follows the flag's name: '' for a switch. */
export const flagValue = (flag) =>
  flag.type === 'boolean' ? '' : (flag.helpValue ?? (flag.options ? flag.options.join('|') : 'VALUE'));
export const flagName = (flag) => (flag.allowNo ? `--[no-]${flag.name}` : `--${flag.name}`);

/** What holds for the flag besides its description. */
export function flagNotes(flag) {
  const options =
    flag.options && flag.helpValue && !flag.options.every((option) => flag.description?.includes(option))
      ? `one of ${flag.options.join(', ')}`
      : '';
  return [
    flag.required ? 'required' : '',
    flag.default !== undefined && flag.default !== false ? `default ${flag.default}` : '',
    options,
    flag.dependsOn ? `needs ${flag.dependsOn.map((other) => `--${other}`).join(', ')}` : '',
    flag.exclusive ? `not with ${flag.exclusive.map((other) => `--${other}`).join(', ')}` : '',
  ].filter(Boolean);
}

export function usage(command) {
  if (command.usage) return filled([command.usage].flat()[0]);
  const args = Object.values(command.args).map((arg) =>
    arg.required ? arg.name.toUpperCase() : `[${arg.name.toUpperCase()}]`,
  );
  return [words(command.id), ...args, '[flags]', ...(command.id === 'run' ? ['[-- CMD …]'] : [])].join(' ');
}

export function commandReference({ commands: byId }) {
  const commands = Object.values(byId)
    .filter((command) => !command.hidden)
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  return [
    '# Commands',
    '',
    '<!-- Generated from oclif.manifest.json by `npm run build`. Do not edit. -->',
    '',
    'For the arguments, flags and examples of a command, add `--help` or read its manual page, such as `man seq-lane-add`.',
    '[SCRIPTING.md](SCRIPTING.md) describes what all commands share: exit codes, output formats and confirmations.',
    '',
    '| command | what it does |',
    '|---|---|',
    ...commands.map(({ id, summary }) => `| <a id="${anchor(id)}"></a>\`seq ${words(id)}\` | ${cell(summary)} |`),
    '',
    '## On every command',
    '',
    sharedFlags(commands)
      .map((name) => `\`--${name}\``)
      .join(', '),
    '',
  ].join('\n');
}

/** What scripts rely on, one line each: every command, argument and flag, with its letter and its values. */
export function interfaceLines({ commands }) {
  return Object.values(commands)
    .flatMap((command) => [
      words(command.id),
      ...Object.values(command.args).map(
        (arg) =>
          `${words(command.id)} ` +
          `${arg.required ? arg.name : `[${arg.name}]`}${arg.options ? ` ${arg.options.join('|')}` : ''}`,
      ),
      ...Object.values(command.flags).map(
        (flag) =>
          `${words(command.id)} ` +
          `--${flag.name}${flag.allowNo ? ` --no-${flag.name}` : ''}${flag.char ? ` -${flag.char}` : ''}${flag.type === 'boolean' ? '' : ` =${flag.options ? flag.options.join('|') : ''}`}${flag.multiple ? ' …' : ''}${flag.required ? ' required' : ''}`,
      ),
    ])
    .sort();
}

/**
 * The list with new lines added. A removed flag or command stays in the list, and a test reports it. Whoever removes
 * one on purpose also deletes its line.
 */
export function interfaceList(manifest, before) {
  return `${[...new Set([...before.split('\n').filter(Boolean), ...interfaceLines(manifest)])].sort().join('\n')}\n`;
}
