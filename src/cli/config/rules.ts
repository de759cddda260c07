// Checks the values and the combinations of settings against the settings table, whatever their source.
import { SeqError } from '../../core/errors/errors.js';
import type { CodeWithExit } from '../../core/errors/error-codes.js';
import { advice, seq } from '../../core/errors/steps.js';
import { usageError } from '../support/terminal/failure.js';
import { shownSecretFile } from '../support/flags/secret-file.js';
import { asList } from '../support/flags/setting-types.js';
import { declarationOf, RULES, type Rule, type SettingName } from '../support/flags/settings-table.js';
import { HTTP_PROTECTION, setting, settingText, type Setting, type Sources } from './settings.js';

const SECRET_FILES = [
  ['http-token-file', 'HTTP_TOKEN_FILE'],
  ['http-key', 'CERTIFICATE_UNREADABLE'],
] as const;

export interface Violation {
  rule: Rule;
  /** Says which setting is wrong, where it comes from, and why. */
  text: string;
  /** Undefined if the command may continue. */
  error: SeqError | undefined;
}

/** The rules of the settings in `used` that these sources break. */
export function findViolations(sources: Sources, used: readonly SettingName[]): Violation[] {
  return RULES.filter((rule) => used.includes(rule.setting)).flatMap((rule) => violationOf(sources, rule, used) ?? []);
}

/** Throws for the first combination that is refused, and returns warnings about the others. */
export function checkSettings(sources: Sources, used: readonly SettingName[]): string[] {
  const violations = findViolations(sources, used);
  for (const { error } of violations) if (error) throw error;
  const read = used.filter((name) => !violations.some(({ rule }) => rule.setting === name));
  for (const [name, code] of SECRET_FILES) if (read.includes(name)) refuseSecretAsFile(sources, name, code);
  return [...violations.map(({ rule, text }) => `${text}; --${rule.setting} is ignored`), ...lowValues(sources, used)];
}

/** The error of reading the file would quote its name, and the error of a start is published on the nodes. */
function refuseSecretAsFile(sources: Sources, name: SettingName, code: CodeWithExit): void {
  const given = settingText(sources, name);
  if (shownSecretFile(given.value) === given.value) return;
  throw new SeqError({
    code,
    message: `${describe(name, given)}: the file cannot be read`,
    why: 'it does not exist; its name is not shown, because it may be the secret itself',
    changed: 'nothing',
    next: [advice(`put the secret into a file, and give the path of that file as --${name}`)],
  });
}

/** Warns of values that a variable may have, although the flag refuses them. */
export function lowValues(sources: Sources, used: readonly SettingName[]): string[] {
  return used.flatMap((name) => {
    const { flagMin } = declarationOf(name);
    const given = flagMin === undefined ? undefined : setting(sources, name);
    if (given === undefined || Number(given.value) >= flagMin!) return [];
    const value = Number(given.value);
    return `${describe(name, given)} is ${value}, which does not mean "no limit"; use at least ${flagMin}`;
  });
}

function violationOf(sources: Sources, rule: Rule, used: readonly SettingName[]): Violation | undefined {
  const own = findGiven(sources, rule.setting, rule.value);
  if (own === undefined) return undefined;
  const isNeeded = 'needs' in rule;
  const otherName = isNeeded ? rule.needs : rule.excludes;
  const other = findGiven(sources, otherName, rule.otherValue);
  if (isNeeded === (other !== undefined)) return undefined;
  const relation = isNeeded ? 'needs' : 'cannot be combined with';
  const ownText = describe(rule.setting, own, rule.value);
  const otherText = describe(otherName, other, rule.otherValue);
  const message = `${ownText} ${relation} ${otherText}`;
  const isServing = used.includes('http') && findGiven(sources, 'http') !== undefined;
  const isFlag = own.origin === 'flag';
  const isRefused = { always: true, 'with --http': isFlag || isServing, 'as a flag': isFlag, never: false }[
    rule.refused
  ];
  const next = [
    advice(`${isNeeded ? 'add' : 'remove'} ${otherText}${howToDrop(otherName, other)}`),
    advice(`or remove ${ownText}${howToDrop(rule.setting, own)}`),
    ...(isFlag || own.isRepeated ? [] : [seq('config show', { origin: true })]),
  ];
  const error = (): SeqError =>
    isFlag || rule.code === undefined
      ? usageError(message, next, 'USAGE', rule.why)
      : new SeqError({ code: rule.code, message, why: rule.why, changed: 'nothing', next });
  return { rule, text: `${message} (${rule.why})`, error: isRefused ? error() : undefined };
}

/** Undefined unless the setting is given and switched on, with `wanted` as its value if there is one. */
function findGiven(sources: Sources, name: SettingName, wanted?: string): Setting<unknown> | undefined {
  const { type } = declarationOf(name);
  // Other types are not parsed, so that a bad value of a setting that is ignored does no harm.
  const given = type.flag === 'switch' || wanted !== undefined ? setting(sources, name) : settingText(sources, name);
  const { context } = sources;
  if (given.origin === 'default' && name === 'lane' && context?.entry.lane)
    return { value: context.entry.lane, origin: 'context', from: `context ${context.name}` };
  if (wanted !== undefined) return given.value === wanted ? given : undefined;
  return given.origin !== 'default' && given.value !== false && asList(String(given.value)).length > 0
    ? given
    : undefined;
}

function describe(name: SettingName, given: Setting<unknown> | undefined, value?: string): string {
  const flag = value === undefined ? `--${name}` : `--${name} ${value}`;
  return given === undefined || given.origin === 'flag' ? flag : `${flag} (from ${given.from})`;
}

function howToDrop(name: SettingName, given: Setting<unknown> | undefined): string {
  return given?.isRepeated && !HTTP_PROTECTION.includes(name) ? ` with --${name}=` : '';
}
