// The form of the config file, checked with zod. Loaded only when there is a file to read, because yaml and zod cost
// start-up time. For the same reason it uses zod/mini, of which the build keeps only what is used.
import { LANE_NAME_OR_DEFAULT } from '../../core/text/lane-name.js';
import { advice, blank, seq } from '../../core/errors/steps.js';
import { parseDocument } from 'yaml';
import { findMisreadValue } from './yaml-values.js';
import * as z from 'zod/mini';
import english from 'zod/v4/locales/en.js';
import { SeqError } from '../../core/errors/errors.js';
import { formatNewer } from '../../core/format/versions/newer.js';
import { badConfig } from './config-errors.js';
import type { ConfigFile } from './config-types.js';
import { baseUrlProblem } from '../../core/net/base-url.js';
import { checkUrl, isSentinelAddress } from '../support/flags/node-url.js';
import { checkFile } from '../support/flags/path-value.js';
import type { Parser } from '../support/flags/setting-types.js';
import { SETTINGS } from '../support/flags/settings-table.js';

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;

const optionalText = z.optional(z.string());
const nonEmpty = z.string().check(z.minLength(1));
const matching = (pattern: RegExp): z.ZodMiniString<string> => z.string().check(z.regex(pattern));
const isSequencerAddress = (url: string): boolean => baseUrlProblem(url) === undefined;

const secrets = {
  passwordFile: z.optional(nonEmpty),
  passwordCommand: z.optional(nonEmpty),
  passwordEnv: z.optional(matching(/^[A-Za-z_][A-Za-z0-9_]*$/)),
};
const tls = z.strictObject({
  ca: optionalText,
  cert: optionalText,
  key: optionalText,
  serverName: optionalText,
  verify: z.optional(z.boolean()),
});
const sentinel = z.strictObject({
  ...secrets,
  name: nonEmpty,
  nodes: z.array(z.string().check(z.refine(isSentinelAddress, 'expected HOST:PORT'))).check(z.minLength(1)),
  username: optionalText,
});
const node = z.strictObject({
  ...secrets,
  id: z.optional(matching(NAME)),
  url: nonEmpty,
  username: optionalText,
  tls: z.optional(tls),
  sentinel: z.optional(sentinel),
});
const settings = z.record(z.string(), z.union([z.string(), z.number(), z.boolean()]));
const context = z.strictObject({
  ...secrets,
  nodes: z.array(node).check(z.minLength(1)),
  lane: z.optional(matching(LANE_NAME_OR_DEFAULT)),
  cluster: z.optional(matching(/^[A-Za-z0-9_-]+\.\d+$/)),
  username: optionalText,
  tls: z.optional(tls),
  sequencers: z.optional(z.array(z.string().check(z.refine(isSequencerAddress, 'expected http://HOST:PORT')))),
  settings: z.optional(settings),
});
/** A file without `version` has this version, so the key is never written. */
const VERSION = 1;
const file = z.strictObject({
  version: z.optional(z.literal(VERSION)),
  current: optionalText,
  contexts: z._default(z.record(matching(NAME), context), {}),
  settings: z.optional(settings),
});

const FILE_SETTINGS = new Map(SETTINGS.filter((one) => one.file).map((one) => [one.fileKey, one.type.parse]));

function checkSettings(values: Record<string, unknown> | undefined, where: string, path: string): void {
  for (const [name, value] of Object.entries(values ?? {})) {
    const reader = FILE_SETTINGS.get(name);
    if (!reader)
      throw badConfig(path, `${where}.${name}: unknown setting (known: ${[...FILE_SETTINGS.keys()].join(', ')})`);
    checkValue(reader, String(value), `${where}.${name}`, path);
  }
}

const FILE_KEYS = ['passwordFile', 'ca', 'cert', 'key'];

/** A context, each of its nodes and their sentinels can all name files. */
function checkFiles(entry: object, where: string, path: string): void {
  for (const [key, value] of Object.entries(entry) as [string, unknown][]) {
    if (typeof value === 'object' && value !== null) checkFiles(value, `${where}.${key}`, path);
    else if (FILE_KEYS.includes(key)) checkValue(checkFile, String(value), `${where}.${key}`, path);
  }
}

function checkValue(parse: Parser<unknown>, value: string, where: string, path: string): void {
  try {
    parse(value, where);
  } catch (error) {
    if (!(error instanceof SeqError)) throw badConfig(path, String(error));
    throw badConfig(path, error.message, { next: [...error.steps, advice(`edit ${path}`), seq('config validate')] });
  }
}

/**
 * Aliases that multiply, that point nowhere or at themselves, and endless nesting are errors of the file like any
 * other.
 */
function readYaml(text: string, path: string): { content: unknown; misread: string | undefined } {
  try {
    const document = parseDocument(text);
    // An unknown tag, as in `!env NAME`, would be dropped.
    const error = document.errors[0] ?? document.warnings.find(({ code }) => code === 'TAG_RESOLVE_FAILED');
    if (error) throw error;
    const content: unknown = document.toJS({ maxAliasCount: 10 });
    return { content: content ?? {}, misread: findMisreadValue(document, FILE_SETTINGS) };
  } catch (error) {
    throw badConfig(path, `invalid YAML: ${wrongYaml(error)}`);
  }
}

/** Says what is wrong and where, without quoting the file: a secret may be in the wrong place. */
function wrongYaml(error: unknown): string {
  const { code, linePos } = error as { code?: string; linePos?: { line: number; col: number }[] };
  if (code === undefined) return 'an alias (YAML *name) is undefined, refers to itself, or is used too often';
  const at = linePos?.[0];
  return `${code.toLowerCase().replaceAll('_', ' ')}${at ? ` at line ${at.line}, column ${at.col}` : ''}`;
}

/**
 * A plain word as a key is a typing error and is named in the message. Any other text might be a secret in the wrong
 * place.
 */
const WORD = /^[A-Za-z-]{1,16}$/;

function wrongForm(issue: z.core.$ZodIssue | undefined): string {
  const where = issue?.path.join('.') || 'top level';
  if (issue?.code === 'unrecognized_keys')
    return (
      `${where}: unrecognized key${issue.keys.length === 1 ? '' : 's'} ` +
      `${issue.keys.map((key) => (WORD.test(key) ? `'${key}'` : '(hidden, because it may be a secret)')).join(', ')}`
    );
  return `${where}: ${issue?.message ?? 'wrong form'}`;
}

export function parseConfig(text: string, path: string): ConfigFile {
  const { content, misread } = readYaml(text, path);
  const { version } = content as { version?: unknown };
  if (typeof version === 'number' && version > VERSION)
    throw formatNewer(`${path} is a config file of version ${version}, and this release reads version ${VERSION}`);
  const result = file.safeParse(content, { error: english().localeError });
  if (!result.success) {
    throw badConfig(path, wrongForm(result.error.issues[0]));
  }
  if (misread !== undefined) throw badConfig(path, misread);
  const config = result.data as ConfigFile;
  if (config.current !== undefined && !config.contexts[config.current])
    throw badConfig(path, `current: there is no context '${config.current}'`, {
      next: [seq('context ls'), seq('context use', blank('NAME'))],
    });
  checkSettings(config.settings, 'settings', path);
  for (const [name, entry] of Object.entries(config.contexts)) {
    checkSettings(entry.settings, `contexts.${name}.settings`, path);
    checkFiles(entry, `contexts.${name}`, path);
    for (const each of entry.nodes) {
      try {
        checkUrl(each.url);
      } catch (error) {
        throw badConfig(
          path,
          `contexts.${name}: ${(error as Error).message}`,
          error instanceof SeqError ? { next: error.steps } : {},
        );
      }
      const ways = [each.passwordFile, each.passwordCommand, each.passwordEnv].filter((way) => way !== undefined);
      if (ways.length > 1)
        throw badConfig(
          path,
          `contexts.${name}: node ${each.id ?? each.url} has ${ways.length} password sources, and only one is allowed`,
        );
    }
  }
  return config;
}
