// One rule for every setting: flag → SEQ_* → context → config file → default. The origin is kept, so that `config show
// --origin` can show it.
import { seq } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import type { ConfigFile, ContextEntry } from './config-types.js';
import type { Parser } from '../support/flags/setting-types.js';
import { declarationOf, type SettingName, type SettingValue } from '../support/flags/settings-table.js';

type Origin = 'flag' | 'environment' | 'context' | 'config file' | 'default';

export interface Setting<T> {
  value: T;
  origin: Origin;
  /** The exact origin: `--timeout`, `SEQ_TIMEOUT`, `context lab`, a path. */
  from: string;
  /** It comes from the record of the last start. */
  isRepeated?: true;
}

export interface Sources {
  flags: Record<string, unknown>;
  env: NodeJS.ProcessEnv;
  config: ConfigFile | null;
  configPath: string;
  context: { name: string; entry: ContextEntry } | null;
  /** With `seq run --again`. Its settings take the place of the environment, the context and the config file. */
  lastStart?: {
    settings: Readonly<Record<string, string>>;
    /** As in the record. */
    origins: Readonly<Record<string, string>>;
    child: { command: string; args: string[]; cwd?: string | undefined } | undefined;
    /** By the text that says where each one is. */
    passwordCommands: ReadonlyMap<string, string>;
  };
}

/** `fallback` replaces the declared default, for a command that has its own. */
export function setting<Name extends SettingName>(sources: Sources, name: Name): Setting<SettingValue<Name>>;
export function setting<Name extends SettingName>(
  sources: Sources,
  name: Name,
  fallback: NonNullable<SettingValue<Name>>,
): Setting<NonNullable<SettingValue<Name>>>;
export function setting(sources: Sources, name: SettingName, fallback?: unknown): Setting<unknown> {
  const declared = declarationOf(name);
  return settingAs<unknown>(sources, name, declared.type.parse, fallback ?? declared.default);
}

/** The setting as it was written in the environment or the config file. */
export function settingText(sources: Sources, name: SettingName): Setting<string> {
  return settingAs(sources, name, (text) => text, '');
}

/**
 * Resolves a setting with a parser of the caller's. `parse` reads the text of the environment and the file; flags are
 * already parsed. An empty variable counts as unset.
 */
export function settingAs<T>(sources: Sources, name: SettingName, parse: Parser<T>, fallback: T): Setting<T> {
  const { variable, fileKey } = declarationOf(name);
  const given = sources.flags[name];
  if (given !== undefined && given !== false) return { value: given as T, origin: 'flag', from: `--${name}` };
  if (sources.lastStart) {
    const remembered = sources.lastStart.settings[name];
    if (remembered === undefined) return { value: fallback, origin: 'default', from: 'default' };
    const value = parse(remembered, `--${name} of the last start`);
    return { value, origin: 'environment', from: 'the last start', isRepeated: true };
  }
  const text = sources.env[variable];
  if (text !== undefined && text !== '') return { value: parse(text, variable), origin: 'environment', from: variable };
  const inContext = sources.context?.entry.settings?.[fileKey];
  if (sources.context && inContext !== undefined) {
    return {
      value: fromFile(parse, inContext, `context ${sources.context.name}: ${fileKey}`),
      origin: 'context',
      from: `context ${sources.context.name}`,
    };
  }
  const inFile = sources.config?.settings?.[fileKey];
  if (inFile !== undefined)
    return {
      value: fromFile(parse, inFile, `${sources.configPath}: ${fileKey}`),
      origin: 'config file',
      from: sources.configPath,
    };
  return { value: fallback, origin: 'default', from: 'default' };
}

export const HTTP_PROTECTION: readonly SettingName[] = [
  'http-token-file',
  'http-cert',
  'http-key',
  'http-client-ca',
  'http-ca',
];

/**
 * For a server, an empty flag among these counts as unset, as an empty variable does. `--http-token-file "$FILE"` with
 * a blank variable must not switch off what the context sets.
 */
export function withoutEmptyProtection(given: Sources): { sources: Sources; warnings: string[] } {
  const empty = HTTP_PROTECTION.filter((name) => given.flags[name] === '');
  const sources = {
    ...given,
    flags: { ...given.flags, ...Object.fromEntries(empty.map((name) => [name, undefined])) },
  };
  const warnings = empty.flatMap((name) => {
    const { value, from } = settingText(sources, name);
    return value === '' ? [] : `--${name} is empty and is ignored; ${value} is used (from ${from})`;
  });
  return { sources, warnings };
}

/** A bad value in a file is bad configuration (78), not bad usage (64). */
function fromFile<T>(parse: Parser<T>, value: unknown, what: string): T {
  try {
    return parse(String(value), what);
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    throw new SeqError({
      code: 'BAD_CONFIG',
      message: error.message,
      why: 'the config file holds a value that cannot be read',
      changed: 'nothing',
      next: [seq('config validate'), ...error.steps],
    });
  }
}
