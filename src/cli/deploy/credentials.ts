// How a service reaches its nodes: variables, and files that hold secrets. Where the nodes differ, a node has variables
// of its own, numbered by its place in SEQ_NODE (cluster/settings.ts reads them).
import { resolveAsShown } from '../../core/base/working-directory.js';
import { SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import type { ClusterSettings } from '../cluster/settings.js';
import { shownSecretFile } from '../support/flags/secret-file.js';

/** A file that only the sequencer may read. */
export interface SecretFile {
  /** Its name below the folder of secrets, e.g. `redis-password`. */
  name: string;
  /** The variable that names the file for `seq run`. */
  variable: string;
  /** Where it is on the host, as an absolute path. */
  path: string;
  /** How it is made, when the context names no file. '' otherwise. */
  madeBy: string;
}

type Access = ClusterSettings['unlisted'];
type SecretRefs = Pick<Access, 'passwordFile' | 'passwordCommand' | 'passwordEnv'>;

interface Credentials {
  env: Record<string, string>;
  secrets: SecretFile[];
}

/** Where files are looked for that the context does not name. */
const SECRETS_FOLDER = '/etc/seq';
/** A node's own part takes the place of the common one as a whole. */
const PARTS = [userOf, passwordOf, sentinelLoginOf, tlsOf];

export function credentialsOf({ nodes, unlisted }: ClusterSettings): Credentials & { differ: boolean } {
  const parts = PARTS.map((partOf) => {
    const isSame = (one: Access, other: Access): boolean =>
      JSON.stringify(partOf(one, 0)) === JSON.stringify(partOf(other, 0)) &&
      (partOf !== passwordOf || one.passwordCommand === other.passwordCommand) &&
      (partOf !== sentinelLoginOf || one.sentinel?.passwordCommand === other.sentinel?.passwordCommand);
    const [first = unlisted] = nodes;
    const common = nodes.every((node) => isSame(node, first)) ? first : unlisted;
    const own = nodes.flatMap((node, at) => (isSame(node, common) ? [] : [partOf(node, at + 1)]));
    return [partOf(common, 0), ...own];
  });
  return {
    env: Object.fromEntries(parts.flat().flatMap(({ env }) => Object.entries(env))),
    secrets: parts.flat().flatMap(({ secrets }) => secrets),
    differ: parts.some((part) => part.length > 1),
  };
}

/** `place` 0 stands for all nodes. */
function numbered(name: string, place: number): string {
  return place === 0 ? name : `${name}${name.startsWith('SEQ_') ? '_' : '-'}${place}`;
}

function userOf({ username }: Access, place: number): Credentials {
  return { env: username === undefined ? {} : { [numbered('SEQ_USERNAME', place)]: username }, secrets: [] };
}

function passwordOf(access: Access, place: number): Credentials {
  return passwordFileOf(access, numbered('redis-password', place), numbered('SEQ_PASSWORD_FILE', place), place);
}

function sentinelLoginOf({ sentinel, sentinelLogin }: Access, place: number): Credentials {
  const { username, ...refs } = sentinel ?? sentinelLogin ?? {};
  const variable = numbered('SEQ_SENTINEL_PASSWORD_FILE', place);
  return {
    ...passwordFileOf(refs, numbered('sentinel-password', place), variable, place),
    env: username === undefined ? {} : { [numbered('SEQ_SENTINEL_USERNAME', place)]: username },
  };
}

function passwordFileOf(refs: SecretRefs, name: string, variable: string, place: number): Credentials {
  const { passwordFile, passwordCommand, passwordEnv } = refs;
  if (passwordFile !== undefined) return { env: {}, secrets: given(name, variable, passwordFile) };
  if (passwordCommand === undefined && passwordEnv === undefined) return { env: {}, secrets: [] };
  // The command itself may hold a secret, so it is not repeated.
  const madeBy =
    passwordCommand === undefined
      ? `the value of the variable ${passwordEnv}`
      : `the first line that ${place === 0 ? "the context's" : `node ${place}'s`} passwordCommand prints`;
  return { env: {}, secrets: [{ name, variable, path: `${SECRETS_FOLDER}/${name}`, madeBy }] };
}

function tlsOf({ tls = {} }: Access, place: number): Credentials {
  return {
    env: tls.serverName === undefined ? {} : { [numbered('SEQ_TLS_SERVER_NAME', place)]: tls.serverName },
    secrets: (['ca', 'cert', 'key'] as const).flatMap((file) =>
      given(numbered(`tls-${file}`, place), numbered(`SEQ_TLS_${file.toUpperCase()}`, place), tls[file]),
    ),
  };
}

/** The variables of Node.js with which this shell trusts a private CA. Without them, the service could not connect. */
export function trustOf(env: NodeJS.ProcessEnv): Credentials {
  const usesSystemCa =
    env['NODE_USE_SYSTEM_CA'] === '1' || /--use-(system|openssl)-ca\b/.test(env['NODE_OPTIONS'] ?? '');
  return {
    env: usesSystemCa ? { NODE_USE_SYSTEM_CA: '1' } : {},
    secrets: [
      ...given('extra-ca', 'NODE_EXTRA_CA_CERTS', env['NODE_EXTRA_CA_CERTS']),
      ...given('system-ca', 'SSL_CERT_FILE', usesSystemCa ? env['SSL_CERT_FILE'] : undefined),
    ],
  };
}

/** Throws SECRET_UNREADABLE for a text that may be the secret itself, which `seq run` would refuse too. */
export function given(name: string, variable: string, path: string | undefined): SecretFile[] {
  if (path === undefined || path === '') return [];
  if (shownSecretFile(path) !== path)
    throw new SeqError({
      code: 'SECRET_UNREADABLE',
      message: `the file for ${variable} cannot be read`,
      why: 'it does not exist; its name is not shown, because it may be the secret itself',
      changed: 'nothing',
      next: [
        advice('put the secret into a file, and give its path; write ./NAME for a file that you will create later'),
      ],
    });
  return [{ name, variable, path: resolveAsShown(path, process.env), madeBy: '' }];
}
