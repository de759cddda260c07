// With `seq run --again`, an empty flag such as `--backup=` drops a remembered setting, and those that depend on it.
import { HTTP_PROTECTION, type Sources } from '../config/settings.js';
import { RULES, type SettingName } from '../support/flags/settings-table.js';
import { REMEMBERED_SETTINGS, type RunRecord } from './run-record.js';

/**
 * Separates the empty flags from the other arguments, because the parser accepts no empty number and no value for a
 * switch. An empty guard is no drop, since it may come from a blank variable.
 */
export function splitDrops(argv: readonly string[]): { argv: string[]; dropped: SettingName[] } {
  const droppable = REMEMBERED_SETTINGS.filter((name) => !HTTP_PROTECTION.includes(name));
  const rest: string[] = [];
  const dropped: SettingName[] = [];
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at]!;
    const name = droppable.find((one) => word === `--${one}=` || (word === `--${one}` && argv[at + 1] === ''));
    if (name === undefined) {
      rest.push(word);
      continue;
    }
    dropped.push(name);
    if (!word.endsWith('=')) at++;
  }
  return { argv: rest, dropped };
}

/** What remains of the record. The child goes with the setting that runs it. */
export function applyDrops(
  { history: { settings }, origins = {}, child }: RunRecord,
  dropped: readonly SettingName[],
  flags: Sources['flags'],
): Omit<NonNullable<Sources['lastStart']>, 'passwordCommands'> {
  const dependents = RULES.flatMap((rule) => ('needs' in rule && dropped.includes(rule.needs) ? rule.setting : []));
  const gone: readonly string[] = [...dropped, ...dependents];
  const dropsChild =
    settings['child'] === 'apply' ? gone.includes('apply') : gone.includes('producer') || flags['producer'] === 'batch';
  return {
    settings: Object.fromEntries(Object.entries(settings).filter(([name]) => !gone.includes(name))),
    // A drop overrides the config file, as any other flag does.
    origins: { ...origins, ...Object.fromEntries(gone.map((name) => [name, 'flag'])) },
    child: dropsChild ? undefined : child,
  };
}
