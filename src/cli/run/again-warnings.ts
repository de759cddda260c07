// What `seq run --again` ignores although the original command, typed again in this shell, would apply it.
import { isDeepStrictEqual } from 'node:util';
import { SeqError } from '../../core/errors/errors.js';
import { clusterIdOf } from '../../core/format/chain/generation.js';
import { clusterSettings, type ClusterSettings, type NodeSettings } from '../cluster/settings.js';
import type { ConfigFile } from '../config/config-types.js';
import { settingText, type Sources } from '../config/settings.js';
import { NODE_VARIABLES } from '../config/variables.js';
import { SETTINGS, type SettingName } from '../support/flags/settings-table.js';
import { recordedCluster, recordedText, REMEMBERED_SETTINGS, S3_VARIABLES, type RunRecord } from './run-record.js';

/** `given` are the sources of this shell, and `config` is the file that the last start has read, as it is now. */
export function ignoredWarnings(
  given: Sources,
  repeated: Sources,
  record: RunRecord,
  config: ConfigFile | null,
): string[] {
  const file = fileSources(given, record, config);
  const variables = [...ignoredVariables(given, repeated, record), ...ignoredS3Variables(given, repeated)];
  const isContextGone = record.cluster.context !== null && file.context === null;
  const settings = isContextGone ? [] : changedSettings(file, repeated);
  return [
    variables.length > 0 && `--again ignores ${variables.join(', ')}; only flags override the last start`,
    settings.length > 0 &&
      `--again ignores these changes in ${file.configPath}: ${settings.join(', ')}; ` +
        'give them as flags, or start without --again',
    ...(given.flags['context'] === undefined ? clusterWarnings(given, file, record) : []),
  ].filter((text) => text !== false);
}

/** The config file and the context of the last start, unless this shell has a file of its own with that context. */
function fileSources(given: Sources, record: RunRecord, recordedConfig: ConfigFile | null): Sources {
  const name = (given.flags['context'] as string | undefined) ?? record.cluster.context;
  const usesShell = given.config !== null && (name === null || given.config.contexts[name] !== undefined);
  const { config, configPath } = usesShell ? given : { config: recordedConfig, configPath: record.configPath };
  const entry = name === null ? undefined : config?.contexts[name];
  return { flags: {}, env: {}, config, configPath, context: entry ? { name: name!, entry } : null };
}

function ignoredVariables(given: Sources, { flags, lastStart }: Sources, { cluster }: RunRecord): string[] {
  const differs = (name: SettingName): boolean => {
    if (name === 'context') return given.env['SEQ_CONTEXT'] !== cluster.context;
    if (name === 'node') return !isDeepStrictEqual(resolveCluster(given)?.nodes.map(urlOf), cluster.nodes.map(urlOf));
    return comparableText(given, name) !== lastStart?.settings[name];
  };
  return SETTINGS.filter(
    ({ name, group, variable }) =>
      given.env[variable] && group !== 'OUTPUT' && flags[name] === undefined && differs(name),
  ).map(({ variable }) => variable);
}

function ignoredS3Variables(given: Sources, repeated: Sources): string[] {
  return S3_VARIABLES.filter((name) => given.env[name] && given.env[name] !== repeated.env[name]);
}

function changedSettings(file: Sources, { flags, lastStart }: Sources): string[] {
  return REMEMBERED_SETTINGS.flatMap((name) => {
    const origin = lastStart?.origins[name];
    if (flags[name] !== undefined || origin === 'flag' || origin === 'environment') return [];
    const before = lastStart?.settings[name];
    // A context may name the lane outside its settings.
    const now = comparableText(file, name) ?? ((name === 'lane' && file.context?.entry.lane) || undefined);
    // Without a recorded origin, a value that the file lacks may have been a flag.
    if (now === before || (now === undefined && origin === undefined)) return [];
    return `--${name} ${now ?? 'was removed'} (this start has ${before ?? 'none'})`;
  });
}

const urlOf = ({ url }: NodeSettings): string => url;
const passwordOf = (of: ClusterSettings['unlisted']): unknown =>
  of.passwordFile ?? of.passwordCommand ?? of.passwordEnv;

const CONNECTION_PARTS: Record<string, (cluster: ClusterSettings) => unknown[]> = {
  addresses: ({ nodes }) => nodes.map(urlOf),
  user: ({ nodes }) => nodes.map(({ username }) => username),
  'password source': ({ nodes }) => nodes.map(passwordOf),
  'TLS settings': ({ nodes }) => nodes.map(({ tls }) => JSON.stringify(tls)),
  sentinels: ({ nodes }) => nodes.map(({ sentinel }) => JSON.stringify(sentinel)),
  'cluster id': ({ cluster, pinned }) => [clusterIdOf(pinned ?? cluster) || undefined],
};

function clusterWarnings(given: Sources, file: Sources, { cluster, origins }: RunRecord): (string | false)[] {
  const { context } = cluster;
  if (context !== null && file.context === null)
    return [
      `context ${context} cannot be read from ${file.configPath} any more, so a start without --again would fail`,
    ];
  const current = file.config?.current;
  const hasSwitched =
    context !== null && origins !== undefined && !origins['context'] && current && current !== context;
  const parts = changedConnection(given, file, cluster);
  return [
    Boolean(hasSwitched) && `--again keeps context ${context}, although the current context is now ${current}`,
    parts.length > 0 &&
      `--again ignores changes in how the nodes are reached (${parts.join(', ')}); to apply them, ` +
        (context === null ? 'start without --again' : `add -c ${context}`),
  ];
}

/** Names the parts only, because their values say where secrets are. */
function changedConnection(given: Sources, file: Sources, before: ClusterSettings): string[] {
  const urls = before.nodes.map(urlOf);
  const isListedByHand = before.nodesFrom === '--node' || before.nodesFrom === 'SEQ_NODE';
  const isForNodes = (name: string): boolean =>
    [...NODE_VARIABLES, 'SEQ_CLUSTER_ID'].some((one) => name.startsWith(one));
  const env = Object.fromEntries(Object.entries(given.env).filter(([name]) => isForNodes(name)));
  const now = resolveCluster({ ...file, env: { ...env, ...(isListedByHand && { SEQ_NODE: urls.join() }) } });
  if (now === undefined) return [];
  return Object.entries(CONNECTION_PARTS).flatMap(([part, valuesOf]) => {
    // `--again` exists for a shell that lacks the variables of the last start.
    const isUnset = isListedByHand && valuesOf(now).every((value) => value === undefined);
    return isUnset || isDeepStrictEqual(new Set(valuesOf(now)), new Set(valuesOf(before))) ? [] : part;
  });
}

function resolveCluster(sources: Sources): ClusterSettings | undefined {
  return unlessInvalid(() => recordedCluster(sources, clusterSettings(sources)), undefined);
}

function comparableText(sources: Sources, name: SettingName): string | undefined {
  return unlessInvalid(() => recordedText(sources, name), settingText(sources, name).value);
}

/** A value that is ignored must not refuse the start. */
function unlessInvalid<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof SeqError) return fallback;
    throw error;
  }
}
