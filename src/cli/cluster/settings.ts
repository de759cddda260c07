// Which cluster is meant? Turns flags, SEQ_*, context and config file into the settings of one cluster. Opens nothing.
// Secrets stay references (address.ts reads them).
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { advice } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import type { Member } from '../../core/protocol/configuration.js';
import { contextNotFound } from '../config/config-errors.js';
import type { ConfigFile, ContextEntry, SecretRefs, TlsEntry } from '../config/config-types.js';
import { configPath, readConfig } from '../config/file.js';
import { setting, settingText, type Sources } from '../config/settings.js';
import { asLane } from '../support/flags/setting-types.js';
import type { SettingName } from '../support/flags/settings-table.js';
import { checkFileVariables, NODE_VARIABLES } from '../config/variables.js';
import { checkUrl, parseNodeFlag, refuseUserWithoutPassword, splitNodes } from '../support/flags/node-url.js';
import { noCluster, nodeNotFound, refuseDuplicates } from './errors.js';

/** One node as configured; secrets are still references. */
export interface NodeSettings extends SecretRefs {
  /** null: still to be discovered. */
  id: string | null;
  /** Normalised, without secrets. */
  url: string;
  username?: string;
  tls?: TlsEntry;
  sentinel?: SecretRefs & { name: string; nodes: string[]; username?: string };
  /** From the variables. It applies only if the node is behind Sentinel. */
  sentinelLogin?: { username?: string; passwordFile: string };
}

export interface ClusterSettings {
  context: string | null;
  nodes: NodeSettings[];
  /**
   * Credentials for members of the cluster that are not listed: user, password and TLS settings that belong to no
   * particular node.
   */
  unlisted: Omit<NodeSettings, 'id' | 'url'>;
  nodesFrom: string;
  on: string[] | null;
  lane: string;
  /** '' when it is still to be discovered. */
  cluster: string;
  /** SEQ_CLUSTER_ID (pinned-cluster.ts). */
  pinned?: string;
  nodeTimeoutMs: number;
  sequencers: string[];
}

/** What a command knows about its environment before it opens anything. */
export interface Surroundings {
  sources: Sources;
  /** Throws 78 when no cluster is named or when its settings are wrong. */
  clusterSettings(): ClusterSettings;
}

/**
 * Reads the config file and picks the context. `tolerant`: a broken file counts as no file (for commands that repair
 * it).
 */
export async function surroundings(
  flags: Record<string, unknown>,
  env: NodeJS.ProcessEnv,
  tolerant = false,
): Promise<Surroundings> {
  const path = configPath(env);
  let config: ConfigFile | null = null;
  try {
    config = await readConfig(path, Boolean(env['SEQ_CONFIG']));
  } catch (error) {
    if (!tolerant) throw error;
  }
  const sources: Sources = {
    flags,
    env,
    config,
    configPath: path,
    context: pickContext(flags, env, config, path, tolerant),
  };
  return { sources, clusterSettings: () => clusterSettings(sources) };
}

function pickContext(
  flags: Record<string, unknown>,
  env: NodeJS.ProcessEnv,
  config: ConfigFile | null,
  path: string,
  tolerant: boolean,
): Sources['context'] {
  const byFlag = flags['context'] as string | undefined;
  // Nodes named by hand are a different cluster from the current context's. The context's secrets and lane must not be
  // used for them.
  if (byFlag === undefined && (Array.isArray(flags['node']) || (env['SEQ_NODE'] ?? '') !== '')) return null;
  const name = byFlag ?? (env['SEQ_CONTEXT'] || config?.current);
  if (name === undefined) return null;
  const entry = config?.contexts[name];
  if (entry) return { name, entry };
  if (tolerant) return null;
  throw contextNotFound(name, config, path);
}

export function clusterSettings(sources: Sources): ClusterSettings {
  const byFlag = (sources.flags['node'] as string[] | undefined)?.flatMap(splitNodes);
  const byEnv = (sources.env['SEQ_NODE'] ?? '')
    .split(/,*\s[\s,]*/)
    .filter(Boolean)
    .flatMap(splitNodes);
  const entry = sources.context?.entry;
  const [nodes, nodesFrom] =
    byFlag && byFlag.length > 0
      ? [nodesByHand(byFlag, sources), '--node']
      : sources.flags['context'] === undefined && byEnv.length > 0
        ? [nodesByHand(byEnv, sources, (node, at) => withOwnVariables(node, at + 1, sources.env)), 'SEQ_NODE']
        : entry
          ? [nodesOfContext(entry, sources.env), `context ${sources.context?.name}`]
          : [[], ''];
  if (nodes.length === 0) throw noCluster(Object.keys(sources.config?.contexts ?? {}), sources.env);
  refuseDuplicates(nodes);
  checkFileVariables(sources.env);
  const pinned = nodesFrom === 'SEQ_NODE' && sources.env['SEQ_CLUSTER_ID'];
  return {
    context: sources.context?.name ?? null,
    nodes,
    unlisted: unlistedOf(nodes, entry !== undefined && nodesFrom.startsWith('context') ? entry : undefined, sources),
    nodesFrom,
    on: setting(sources, 'on').value ?? null,
    lane: asLane(setting(sources, 'lane', entry?.lane ?? DEFAULT_LANE).value, '--lane'),
    cluster: entry?.cluster ?? '',
    ...(pinned && { pinned }),
    nodeTimeoutMs: nodeTimeout(sources),
    sequencers: entry?.sequencers ?? [],
  };
}

function nodesByHand(
  texts: string[],
  sources: Sources,
  complete: (node: NodeSettings, at: number) => NodeSettings = (node) => node,
): NodeSettings[] {
  const common = credentialsByHand(sources);
  return texts.map((text, at) => {
    const address = parseNodeFlag(text);
    const { id, url, username } = address;
    const node = complete({ id: id ?? null, url, ...common, ...(username ? { username } : {}) }, at);
    refuseUserWithoutPassword(address, node);
    return node;
  });
}

/** SEQ_USERNAME_2, SEQ_PASSWORD_FILE_2, SEQ_TLS_CA_2 and so on belong to the second node of SEQ_NODE. */
function withOwnVariables(node: NodeSettings, place: number, env: NodeJS.ProcessEnv): NodeSettings {
  const suffix = `_${place}`;
  const own: NodeJS.ProcessEnv = { ...env };
  for (const name of NODE_VARIABLES) own[name] = env[`${name}${suffix}`];
  const { passwordFile, passwordCommand, passwordEnv, ...rest } = node;
  const username = own['SEQ_USERNAME'];
  const secrets = secretsOfEnv(own);
  const tls = tlsOfEnv(own);
  if (secrets.passwordEnv !== undefined) secrets.passwordEnv += suffix;
  return {
    ...(Object.keys(secrets).length > 0 ? { ...rest, ...secrets } : node),
    ...(username ? { username } : {}),
    ...(tls ? { tls } : {}),
    ...sentinelLoginOfEnv(own),
  };
}

function credentialsByHand({ env, context }: Sources): ClusterSettings['unlisted'] {
  const entry = context?.entry;
  const username = env['SEQ_USERNAME'] || entry?.username;
  const tls = tlsOfEnv(env) ?? entry?.tls;
  return {
    ...secretsOf({ ...secretsOf(entry ?? {}), ...secretsOfEnv(env) }),
    ...(username ? { username } : {}),
    ...(tls ? { tls } : {}),
    ...sentinelLoginOfEnv(env),
  };
}

/**
 * Treated as a listed node without credentials of its own. If all listed nodes have the same user, that user is taken
 * too.
 */
function unlistedOf(
  listed: readonly NodeSettings[],
  entry: ContextEntry | undefined,
  sources: Sources,
): ClusterSettings['unlisted'] {
  const common = entry === undefined ? credentialsByHand(sources) : credentialsOf(entry, {}, sources.env);
  const [first, ...others] = listed.map(({ username }) => username);
  return first !== undefined && others.every((one) => one === first) ? { ...common, username: first } : common;
}

function nodesOfContext(entry: ContextEntry, env: NodeJS.ProcessEnv): NodeSettings[] {
  return entry.nodes.map((each) => {
    const address = checkUrl(each.url);
    const { url, username } = address;
    const user = each.username ?? username;
    const own = { ...each, ...(user === undefined ? {} : { username: user }) };
    const node: NodeSettings = { id: each.id ?? null, url, ...credentialsOf(entry, own, env) };
    refuseUserWithoutPassword(address, node);
    if (each.sentinel) node.sentinel = each.sentinel;
    return node;
  });
}

/** The node's own credentials come first, then the environment's, then the context's. */
function credentialsOf(
  entry: ContextEntry,
  own: SecretRefs & Pick<NodeSettings, 'username' | 'tls'>,
  env: NodeJS.ProcessEnv,
): ClusterSettings['unlisted'] {
  const secrets = [secretsOf(own), secretsOfEnv(env), secretsOf(entry)].find((refs) => Object.keys(refs).length > 0);
  const username = own.username ?? (env['SEQ_USERNAME'] || entry.username);
  const tls = own.tls ?? tlsOfEnv(env) ?? entry.tls;
  return { ...secrets, ...(username ? { username } : {}), ...(tls ? { tls } : {}), ...sentinelLoginOfEnv(env) };
}

function secretsOf(from: SecretRefs): SecretRefs {
  const { passwordFile, passwordCommand, passwordEnv } = from;
  return passwordFile !== undefined
    ? { passwordFile }
    : passwordCommand !== undefined
      ? { passwordCommand }
      : passwordEnv !== undefined
        ? { passwordEnv }
        : {};
}

/**
 * SEQ_PASSWORD_FILE, SEQ_PASSWORD_COMMAND, SEQ_PASSWORD: the password of every node that has no password of its own.
 */
function secretsOfEnv(env: NodeJS.ProcessEnv): SecretRefs {
  if (env['SEQ_PASSWORD_FILE']) return { passwordFile: env['SEQ_PASSWORD_FILE'] };
  if (env['SEQ_PASSWORD_COMMAND']) return { passwordCommand: env['SEQ_PASSWORD_COMMAND'] };
  return env['SEQ_PASSWORD'] ? { passwordEnv: 'SEQ_PASSWORD' } : {};
}

function sentinelLoginOfEnv(env: NodeJS.ProcessEnv): Pick<NodeSettings, 'sentinelLogin'> {
  const { SEQ_SENTINEL_USERNAME: username, SEQ_SENTINEL_PASSWORD_FILE: passwordFile } = env;
  return passwordFile ? { sentinelLogin: { passwordFile, ...(username ? { username } : {}) } } : {};
}

function tlsOfEnv(env: NodeJS.ProcessEnv): TlsEntry | undefined {
  const tls: TlsEntry = {};
  if (env['SEQ_TLS_CA']) tls.ca = env['SEQ_TLS_CA'];
  if (env['SEQ_TLS_CERT']) tls.cert = env['SEQ_TLS_CERT'];
  if (env['SEQ_TLS_KEY']) tls.key = env['SEQ_TLS_KEY'];
  if (env['SEQ_TLS_SERVER_NAME']) tls.serverName = env['SEQ_TLS_SERVER_NAME'];
  return Object.keys(tls).length > 0 ? tls : undefined;
}

/** The calls to nodes use plain timers, and Node fires one of more than 24.8 days at once. */
const MOST_NODE_TIMEOUT_MS = 24 * 86_400_000;

function nodeTimeout(sources: Sources): number {
  const { value, from } = setting(sources, 'node-timeout');
  if (value > MOST_NODE_TIMEOUT_MS)
    throw new SeqError({
      code: 'BAD_CONFIG',
      message: `${from}: the node timeout is longer than 24d`,
      why: 'Node.js timers cannot wait that long',
      changed: 'nothing',
      next: [advice('use at most 24d (the default is 100ms)')],
    });
  if (value >= 1) return value;
  throw new SeqError({
    code: 'BAD_CONFIG',
    message: `${from}: the node timeout is 0`,
    why: 'every request to a node would time out',
    changed: 'nothing',
    next: [advice('use at least 1ms (the default is 100ms)')],
  });
}

/** Whether some node is given a password or a client certificate. */
export function hasNodeCredentials({ nodes }: Pick<ClusterSettings, 'nodes'>): boolean {
  return nodes.some((node) => Object.keys(secretsOf(node)).length > 0 || node.tls?.cert !== undefined);
}

/** Whether `seq run --http` needs a token file that these sources do not supply. Invalid values count as given. */
export function lacksTokenFile(sources: Sources, cluster: ClusterSettings): boolean {
  const isGiven = (name: SettingName): boolean => !['', 'false'].includes(settingText(sources, name).value);
  return (
    hasNodeCredentials(cluster) && !(['http-token-file', 'http-client-ca', 'http-anonymous'] as const).some(isGiven)
  );
}

/** The remembered members, with the credentials of the listed nodes. */
export function asRemembered(
  listed: ClusterSettings,
  { cluster, members }: { cluster: string; members: readonly Member[] },
): ClusterSettings {
  const nodes = members.map(({ id, url, since }) => {
    const known = listed.nodes.find((node) => node.url === url) ?? listed.nodes.find((node) => node.id === id);
    return known ? { ...known, id, url: since === undefined ? known.url : url } : { id, url, ...listed.unlisted };
  });
  return { ...listed, nodes, cluster };
}

/** The nodes that --on names; all when it is absent. */
export function chosen<Node extends { id: string }>(nodes: Node[], on: string[] | null): Node[] {
  if (on === null) return nodes;
  const unknown = on.filter((id) => !nodes.some((node) => node.id === id));
  if (unknown.length === 0) return nodes.filter((node) => on.includes(node.id));
  throw nodeNotFound(
    unknown,
    nodes.map((node) => node.id),
  );
}
