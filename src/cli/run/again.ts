// `seq run --again`: the settings come from the flags and from the store's record, and from nowhere else. The shell's
// SEQ_* variables and current context may belong to another cluster.
import { SeqError } from '../../core/errors/errors.js';
import { advice, seq } from '../../core/errors/steps.js';
import { clusterIdOf } from '../../core/format/chain/generation.js';
import { surroundings, type ClusterSettings, type Surroundings } from '../cluster/settings.js';
import type { ConfigFile } from '../config/config-types.js';
import { setting, type Sources } from '../config/settings.js';
import { usesTls } from '../support/flags/node-url.js';
import type { SettingName } from '../support/flags/settings-table.js';
import { applyDrops } from './again-drops.js';
import { ignoredWarnings } from './again-warnings.js';
import { mapTexts, passwordCommandsOf, S3_VARIABLES, type RunRecord } from './run-record.js';

export interface RepeatedStart extends Surroundings {
  /** Variables to set in this process, or to remove from it. The S3 client reads them there. */
  variables: Record<string, string | undefined>;
  warnings: string[];
}

interface RepeatOptions {
  dir: string;
  record: RunRecord;
  /** The file at the record's `configPath`. It supplies only password commands and the cluster's generation. */
  config: ConfigFile | null;
  dropped: readonly SettingName[];
}

/** Throws SECRET_UNREADABLE or BAD_CONFIG (78) rather than start with less protection than the recorded start had. */
export async function repeatStart(
  given: Sources,
  { dir, record, config, dropped }: RepeatOptions,
): Promise<RepeatedStart> {
  const { flags } = given;
  const keepsBackup = flags['backup'] === undefined && !dropped.includes('backup');
  const variables =
    keepsBackup && record.history.settings['backup']?.startsWith('s3://')
      ? Object.fromEntries(S3_VARIABLES.map((name) => [name, record.s3Variables[name]]))
      : {};
  const passwordCommands = passwordCommandsOf({ env: given.env, config });
  const sources: Sources = {
    ...given,
    flags: { ...flags, store: dir },
    env: { ...given.env, ...variables },
    ...(flags['context'] === undefined && { configPath: record.configPath, context: null }),
    lastStart: { ...applyDrops(record, dropped, flags), passwordCommands },
  };
  const missing = new Set(keepsBackup ? record.s3SecretVariables.filter((name) => !given.env[name]) : []);
  const restore = (recorded: ClusterSettings): ClusterSettings =>
    mapTexts(recorded, (key, text) => {
      if (key === 'passwordEnv' && !given.env[text]) missing.add(text);
      if (key !== 'passwordCommand') return text;
      if (!passwordCommands.has(text)) missing.add(text);
      return passwordCommands.get(text) ?? '';
    });
  // These two are resolved as usual, so that they are checked as usual.
  const { lane, nodeTimeoutMs, ...named } = await clusterOfFlags(sources, record.cluster);
  const recorded = inCurrentGeneration(record.cluster, config);
  const nodes =
    flags['context'] !== undefined
      ? named
      : restore(flags['node'] === undefined ? recorded : atNewAddresses(recorded, named.nodes));
  const cluster = { ...nodes, on: named.on, lane, nodeTimeoutMs };
  if (missing.size > 0) throw secretsMissing([...missing]);
  requireSameGuards(record.cluster, cluster);
  const warnings = [...ignoredWarnings(given, sources, record, config), ...processWarnings(sources, record)];
  return { sources, clusterSettings: () => cluster, variables, warnings };
}

/** A recovery outdates the recorded generation. The context may name a later one, but never another cluster. */
function inCurrentGeneration(recorded: ClusterSettings, config: ConfigFile | null): ClusterSettings {
  if (recorded.cluster === '') return recorded;
  const id = clusterIdOf(recorded.cluster);
  const cluster = config?.contexts[recorded.context ?? '']?.cluster ?? '';
  return clusterIdOf(cluster) === id ? { ...recorded, cluster } : { ...recorded, cluster: '', pinned: id };
}

async function clusterOfFlags(sources: Sources, recorded: ClusterSettings): Promise<ClusterSettings> {
  const { flags, env } = sources;
  const hasContext = flags['context'] !== undefined;
  const resolved = {
    context: flags['context'],
    node: flags['node'] ?? (hasContext ? undefined : recorded.nodes.map(({ url }) => url)),
    lane: setting(sources, 'lane').value,
    'node-timeout': setting(sources, 'node-timeout').value,
    on: flags['on'],
  };
  return (await surroundings(resolved, hasContext ? env : {}, !hasContext)).clusterSettings();
}

/** The nodes of `--node`, with the recorded credentials. */
function atNewAddresses(recorded: ClusterSettings, listed: ClusterSettings['nodes']): ClusterSettings {
  const nodes = listed.map((node) => {
    const known = recorded.nodes.find(({ url }) => url === node.url);
    const sameId = recorded.nodes.find(({ id, sentinel }) => id !== null && id === node.id && sentinel === undefined);
    return { ...recorded.unlisted, ...(known ?? sameId), ...node };
  });
  return { ...recorded, nodes, nodesFrom: '--node' };
}

const NODE_GUARDS: Record<string, (node: ClusterSettings['nodes'][number]) => boolean> = {
  TLS: usesTls,
  'a verified certificate': (node) => usesTls(node) && node.tls?.verify !== false,
};

function requireSameGuards(before: ClusterSettings, now: ClusterSettings): void {
  for (const [guard, has] of Object.entries(NODE_GUARDS)) {
    const lacking = now.nodes.find((node) => !has(node) && !node.url.startsWith('unix:'));
    if (lacking === undefined || !before.nodes.every(has)) continue;
    throw new SeqError({
      code: 'BAD_CONFIG',
      message: `the last start reached every node with ${guard}, and this one would reach ${lacking.url} without`,
      why: '--again never starts a sequencer with weaker guards',
      changed: 'nothing',
      next: [advice('correct the address, or start the sequencer with all of its flags and without --again')],
    });
  }
}

function secretsMissing(names: readonly string[]): SeqError {
  return new SeqError({
    code: 'SECRET_UNREADABLE',
    message: `the last start had ${names.join(' and ')}, and this one does not`,
    why: 'a store remembers where a password or a key came from, but never the secret or the command that prints it',
    changed: 'nothing',
    next: [advice(`set ${names.join(' and ')}, and run the command again`), seq('run', { help: true })],
  });
}

function processWarnings({ lastStart }: Sources, { launch }: RunRecord): string[] {
  return [
    ...(lastStart?.child ? ["the child's environment is not remembered, so the child gets that of this process"] : []),
    ...(launch?.by === 'systemd'
      ? [`the last start was by ${launch.unit}, which cannot start while this one runs`]
      : []),
    ...(launch?.by === 'supervisor' ? [`the last start had a supervisor, whose restart step is: ${launch.hint}`] : []),
  ];
}
