// What one sequencer of this cluster needs, whatever starts it: its environment, and the files that hold secrets. A
// unit or manifest is made from this. It names where a secret is, and never holds one.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { advice } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import { sentinelUrl, withSentinelEntry } from '../cluster/sentinel-entry.js';
import type { ClusterSettings, NodeSettings } from '../cluster/settings.js';
import { credentialsOf, given, trustOf, type SecretFile } from './credentials.js';
import { usesTls } from '../support/flags/node-url.js';

const MIN_STOP_SECONDS = 30;
const AFTER_DRAIN_SECONDS = 20;

export interface Service {
  /** `seq`, or `seq-CONTEXT`. */
  name: string;
  /** Of the context. '' when nodes were named by hand. */
  context: string;
  lane: string;
  /** The arguments of the program: `run`, and the command of an exec producer. */
  args: string[];
  env: Record<string, string>;
  secrets: SecretFile[];
  /** Some nodes have a user, password or TLS settings of their own. */
  credentialsDiffer: boolean;
  /** `id` is null where the context gives none. */
  nodes: { id: string | null; url: string }[];
  hasTlsNodes: boolean;
  http: { host: string; port: number; tls: boolean };
  /** The port of health and metrics, where the main one asks its callers for certificates. null: the main one. */
  adminPort: number | null;
  /** The time that the process has to hand its lanes over, release the lease and sync the store. */
  stopSeconds: number;
}

export interface ServiceOptions {
  settings: ClusterSettings;
  /** The context's own settings that `seq run` reads, by flag name. */
  run: Record<string, string>;
  /** The command of an exec producer. Empty: there is none. */
  child: string[];
  /** That command is a state machine (--apply), and no producer. */
  applies?: boolean;
  drainTimeoutMs: number;
  http: { host: string; port: number };
  /** On the host. '' when there is none. */
  files: { token: string; cert: string; key: string; ca: string; clientCa: string };
}

/** Throws SeqError 78 for a node that SEQ_NODE cannot describe. */
export function serviceOf({ settings, run, child, applies, drainTimeoutMs, http, files }: ServiceOptions): Service {
  const entries = settings.nodes.map(withSentinelEntry);
  const nodes = entries.map((node) => ({ id: node.id, url: addressForVariable(node) }));
  const { env, secrets, differ } = credentialsOf({ ...settings, nodes: entries });
  // A CA that is given to seq replaces those of Node.js.
  const needsTrustOfNode =
    settings.nodes.some((node) => usesTls(node) && node.tls?.ca === undefined) ||
    (files.cert !== '' && files.ca === '') ||
    run['backup']?.startsWith('s3://');
  const trust = trustOf(needsTrustOfNode ? process.env : {});
  const cluster = settings.pinned ?? settings.cluster;
  return {
    name: serviceName(settings.context),
    context: settings.context ?? '',
    lane: settings.lane,
    args: child.length === 0 ? ['run'] : ['run', ...(applies ? ['--apply'] : ['--producer', 'exec']), '--', ...child],
    env: {
      SEQ_NODE: nodeList(nodes),
      ...(settings.lane === DEFAULT_LANE ? {} : { SEQ_LANE: settings.lane }),
      ...(cluster === '' ? {} : { SEQ_CLUSTER_ID: cluster }),
      ...env,
      ...trust.env,
      ...Object.fromEntries(
        Object.entries(run).map(([flag, value]) => [`SEQ_${flag.toUpperCase().replaceAll('-', '_')}`, value]),
      ),
    },
    secrets: [
      ...secrets,
      ...trust.secrets,
      ...given('http-token', 'SEQ_HTTP_TOKEN_FILE', files.token),
      ...given('http-cert', 'SEQ_HTTP_CERT', files.cert),
      ...given('http-key', 'SEQ_HTTP_KEY', files.key),
      ...given('http-ca', 'SEQ_HTTP_CA', files.ca),
      ...given('http-client-ca', 'SEQ_HTTP_CLIENT_CA', files.clientCa),
    ],
    credentialsDiffer: differ,
    nodes,
    hasTlsNodes: settings.nodes.some(usesTls),
    http: { ...http, tls: files.cert !== '' },
    adminPort: files.clientCa === '' ? null : http.port + 1,
    stopSeconds: Math.max(MIN_STOP_SECONDS, Math.ceil(drainTimeoutMs / 1000) + AFTER_DRAIN_SECONDS),
  };
}

/** A `sentinel://` address uses TLS only where a variable of TLS is set. */
function addressForVariable({ id, url, tls, sentinel }: NodeSettings): string {
  if (sentinel === undefined) return url;
  if (!usesTls({ url, tls }) || (tls?.ca ?? tls?.cert ?? tls?.serverName) !== undefined)
    return sentinelUrl(url, sentinel);
  throw new SeqError({
    code: 'CREDENTIALS_DIFFER',
    message: `node ${id ?? url} uses Sentinel and TLS, but names no CA`,
    why: 'a generated service would reach that node without TLS',
    changed: 'nothing',
    next: [advice('set tls.ca for that node in the context')],
  });
}

export function serviceName(context: string | null): string {
  return context === null ? 'seq' : `seq-${context.toLowerCase().replace(/[^a-z0-9-]/g, '-')}`;
}

export function hasChild({ args }: Service): boolean {
  return args.includes('--');
}

/** Whether a word of a child's command looks like a file of code, whether or not this host has it. */
export function isScriptPath(word: string): boolean {
  return /^\.\.?\/|^[\w./-]+\.([cm]?[jt]s|py|rb|sh|jar|wasm)$/.test(word);
}

/** Undefined without a backup, and for a bucket. */
export function backupDirectory({ env }: Service): string | undefined {
  return env['SEQ_BACKUP']?.startsWith('/') ? env['SEQ_BACKUP'] : undefined;
}

/** The value of SEQ_NODE. */
export function nodeList(nodes: Service['nodes']): string {
  return nodes.map(({ id, url }) => (id === null ? url : `${id}=${url}`)).join(' ');
}

/** The variables that name the secrets, when they are in that folder. */
export function secretVariables({ secrets }: Service, folder: string): Record<string, string> {
  return Object.fromEntries(secrets.map(({ name, variable }) => [variable, `${folder}/${name}`]));
}

/** Comment lines: how to make the files that the context does not name. */
export function secretComments({ secrets }: Service): string[] {
  return secrets.flatMap(({ path, madeBy }) => (madeBy === '' ? [] : [`# ${path} must hold ${madeBy}.`]));
}
