// The settings of `seq run` as other commands see them: which ones a printed service gets, and what is wrong with them.
import { SeqError } from '../../core/errors/errors.js';
import { checkTiming, DEFAULT_TIMING, type Timing } from '../../core/timings/config.js';
import { findViolations, lowValues } from '../config/rules.js';
import { checkServiceData } from './data-checks.js';
import { logLevelOf } from './settings.js';
import { setting, settingAs, settingText, type Sources } from '../config/settings.js';
import { checkAddressSetting } from '../support/flags/address-flags.js';
import {
  declarationOf,
  RUN_GROUPS,
  RUN_SETTINGS,
  SETTINGS,
  type DeclaredSetting,
  type SettingName,
} from '../support/flags/settings-table.js';

/** As text by flag name. Throws for a value that cannot be parsed, because the service would fail with it. */
export function runFlagsOf(sources: Sources): Record<string, string> {
  return Object.fromEntries(
    SETTINGS.filter(({ service }) => service).flatMap(({ name, type }) => {
      const { value, origin, from } = settingAs<unknown>(sources, name, (text) => text, '');
      if (origin === 'default') return [];
      if (origin === 'flag') return [[name, type.format?.(value) ?? String(value)]];
      type.parse(String(value), from);
      return [[name, String(value)]];
    }),
  );
}

/** The settings that have a value, and are neither copied nor among those that the caller has `used`. */
export function omittedSettings(
  sources: Sources,
  used: readonly SettingName[],
): (DeclaredSetting & { from: string })[] {
  return SETTINGS.filter(({ name, service }) => !service && !used.includes(name)).flatMap((declared) => {
    const { origin, from } = settingText(sources, declared.name);
    // Flags such as --output are meant for the printing command itself.
    const isOwnFlag = origin === 'flag' && !(declared.group in RUN_GROUPS);
    return origin === 'default' || isOwnFlag ? [] : { ...declared, from };
  });
}

/** A service with half of its TLS settings is never printed. Neither is a group without lanes. */
const REFUSED_IN_SERVICE: readonly SettingName[] = ['http-client-ca', 'http-key', 'http-cert', 'group'];

/**
 * Checks the settings of a service, which are those that are copied and those in `used`. Returns warnings for what the
 * operator can still complete in the printed file.
 */
export function checkServiceSettings(given: Sources, used: readonly SettingName[]): string[] {
  // Every service listens.
  const sources = { ...given, flags: { ...given.flags, http: 'HOST:PORT' } };
  const names = RUN_SETTINGS.filter((name) => declarationOf(name).service || used.includes(name));
  // A printed service repeats the text of each setting.
  for (const name of names) checkAddressSetting(name, String(settingText(given, name).value));
  checkServiceData(given);
  const broken = findViolations(sources, names).map(({ rule, text, error }) => {
    if (error && REFUSED_IN_SERVICE.includes(rule.setting)) throw error;
    return error ? `the service will not start: ${text}` : `${text}; --${rule.setting} is ignored`;
  });
  return [...broken, ...valueWarnings(sources, names, 'the service will not start')];
}

/** Flags and variables of `seq run` may complete a config file, so nothing here makes the file invalid. */
export function configFileWarnings(sources: Sources): string[] {
  const broken = findViolations(sources, RUN_SETTINGS)
    .filter(({ rule }) => !('needs' in rule) || declarationOf(rule.needs).file)
    .map(({ text }) => `for seq run, ${text}`);
  return [...broken, ...valueWarnings(sources, RUN_SETTINGS, 'with this file alone, seq run will not start')];
}

/** `consequence` introduces each value that `seq run` refuses. */
function valueWarnings(sources: Sources, names: readonly SettingName[], consequence: string): string[] {
  const timing: Timing = {
    ...DEFAULT_TIMING,
    ttlMs: setting(sources, 'ttl').value,
    blockTimeMs: setting(sources, 'block-time').value,
    nodeTimeoutMs: setting(sources, 'node-timeout').value,
  };
  const refusals = [() => logLevelOf(sources), () => checkTiming(timing)].flatMap(refusalsOf);
  return [...lowValues(sources, names), ...refusals.map((message) => `${consequence}: ${message}`)];
}

function refusalsOf(check: () => unknown): string[] {
  try {
    check();
    return [];
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    return [error.message];
  }
}
