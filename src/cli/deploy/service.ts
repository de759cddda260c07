// What one sequencer of this cluster needs, whatever starts it: its environment, and the files that hold secrets. A
// unit or manifest is made from this. It names where a secret is, and never holds one.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { advice, seq } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import type { ClusterSettings } from '../cluster/settings.js';
import { credentialsOf, given, type SecretFile } from './credentials.js';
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

/** Throws SeqError 78 when the sentinels of a node have settings of their own: no variable carries those. */
export function serviceOf({ settings, run, child, applies, drainTimeoutMs, http, files }: ServiceOptions): Service {
  const watched = settings.nodes.find(({ sentinel }) => sentinel !== undefined);
  if (watched !== undefined)
    throw new SeqError({
      code: 'CREDENTIALS_DIFFER',
      message: `the sentinels of ${watched.id ?? watched.url} have credentials of their own`,
      why:
        'a generated service reads its credentials from environment variables, and no such variables ' +
        'exist for sentinels',
      changed: 'nothing',
      next: [seq('config show'), advice('write a unit that runs seq run with its own SEQ_CONFIG')],
    });
  const { env, secrets, differ } = credentialsOf(settings);
  const cluster = settings.pinned ?? settings.cluster;
  return {
    name: serviceName(settings.context),
    context: settings.context ?? '',
    lane: settings.lane,
    args: child.length === 0 ? ['run'] : ['run', ...(applies ? ['--apply'] : ['--producer', 'exec']), '--', ...child],
    env: {
      SEQ_NODE: nodeList(settings.nodes),
      ...(settings.lane === DEFAULT_LANE ? {} : { SEQ_LANE: settings.lane }),
      ...(cluster === '' ? {} : { SEQ_CLUSTER_ID: cluster }),
      ...env,
      ...Object.fromEntries(
        Object.entries(run).map(([flag, value]) => [`SEQ_${flag.toUpperCase().replaceAll('-', '_')}`, value]),
      ),
    },
    secrets: [
      ...secrets,
      ...given('http-token', 'SEQ_HTTP_TOKEN_FILE', files.token),
      ...given('http-cert', 'SEQ_HTTP_CERT', files.cert),
      ...given('http-key', 'SEQ_HTTP_KEY', files.key),
      ...given('http-ca', 'SEQ_HTTP_CA', files.ca),
      ...given('http-client-ca', 'SEQ_HTTP_CLIENT_CA', files.clientCa),
    ],
    credentialsDiffer: differ,
    nodes: settings.nodes.map(({ id, url }) => ({ id, url })),
    hasTlsNodes: settings.nodes.some(usesTls),
    http: { ...http, tls: files.cert !== '' },
    adminPort: files.clientCa === '' ? null : http.port + 1,
    stopSeconds: Math.max(MIN_STOP_SECONDS, Math.ceil(drainTimeoutMs / 1000) + AFTER_DRAIN_SECONDS),
  };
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
