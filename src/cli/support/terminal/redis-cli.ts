// Writes a next step for a server as a `redis-cli` line that reaches the node as seq does: TLS, user, password, unix
// socket, Sentinel. Pure. No password ever stands on a command line: redis-cli reads REDISCLI_AUTH, or asks.
import { commandLine, shellWord, type StepLine } from '../../../core/errors/step-lines.js';
import type { RedisStep } from '../../../core/errors/steps.js';
import { usesTls } from '../flags/node-url.js';

const SENTINEL_URL = /^sentinel:\/\/([^:/,]+):(\d+)[^/]*\/([^/]+)(?:\/(\d+))?$/;

/** How seq reaches a node. Passwords are references, never values. */
export interface NodeAccess extends Login {
  url: string;
  tls?: { ca?: string; cert?: string; key?: string; serverName?: string; verify?: boolean };
  sentinel?: Login;
  sentinelLogin?: Login;
}

interface Login {
  username?: string;
  passwordFile?: string;
  passwordCommand?: string;
  passwordEnv?: string;
}

/** `others`: what a node has that is not listed. */
export function redisCliLine(step: RedisStep, nodes: readonly NodeAccess[], others: Omit<NodeAccess, 'url'>): StepLine {
  const url = withoutUser(step.url);
  const access = nodes.find((node) => withoutUser(node.url) === url) ?? { url, ...others };
  const words = [...addressWords(url), ...tlsWords(url, access)];
  const { label, text } = commandLine(step.words);
  const { username } = access;
  const lookup = masterLookup(url, access);
  if (step.denial !== undefined || (step.admin && username !== undefined && username !== 'default'))
    return { label: 'advice', text: lookup + ['redis-cli', ...words, '--user ADMIN --askpass', text].join(' ') };
  return { label, text: lookup + loggedIn(access, words, text) };
}

function loggedIn(login: Login, words: string[], command: string): string {
  const secret = secretOf(login);
  if (secret === null) return ['redis-cli', ...words, command].join(' ');
  const user = login.username === undefined ? [] : [`--user ${shellWord(login.username)}`];
  return [`REDISCLI_AUTH=${secret}`, 'redis-cli', ...words, ...user, command].join(' ');
}

/** Sets MASTER. Without an answer the line ends here, because redis-cli would otherwise log in to localhost. */
function masterLookup(url: string, access: NodeAccess): string {
  const [, host, port, master] = SENTINEL_URL.exec(url) ?? [];
  if (master === undefined) return '';
  const words = [`-h ${host} -p ${port}`, ...tlsWords(url, access)];
  const ask = loggedIn(
    access.sentinel ?? access.sentinelLogin ?? {},
    words,
    `sentinel get-master-addr-by-name ${master}`,
  );
  return `MASTER=$(${ask} | paste -sd: | grep ':[0-9]') && `;
}

/** redis-cli takes the word before @ for a password. */
function withoutUser(url: string): string {
  return url.replace(/^([a-z+]+:\/\/)[^@/]*@/, '$1');
}

function addressWords(url: string): string[] {
  const socket = /^unix:([^?]+)(?:\?db=(\d+))?/.exec(url);
  if (socket !== null) return [`-s ${shellWord(socket[1] as string)}`, ...(socket[2] ? [`-n ${socket[2]}`] : [])];
  const watched = SENTINEL_URL.exec(url);
  if (watched === null) return [`-u ${shellWord(url)}`];
  return [`-u "redis://$MASTER${watched[4] ? `/${watched[4]}` : ''}"`];
}

function tlsWords(url: string, access: NodeAccess): string[] {
  if (!usesTls(access)) return [];
  const { tls = {} } = access;
  // seq sends the host name by itself, and redis-cli does not.
  const name = /^rediss?:\/\/([\w.-]*[a-z][\w.-]*)/i.exec(url)?.[1];
  const file = (flag: string, path: string | undefined): string[] =>
    path === undefined ? [] : [`${flag} ${shellWord(path)}`];
  return [
    ...(url.startsWith('rediss:') ? [] : ['--tls']),
    ...file('--cacert', tls.ca),
    ...file('--cert', tls.cert),
    ...file('--key', tls.key),
    ...file('--sni', tls.serverName ?? name),
    ...(tls.verify === false ? ['--insecure'] : []),
  ];
}

function secretOf({ passwordFile, passwordCommand, passwordEnv }: Login): string | null {
  if (passwordFile !== undefined) return `"$(cat ${shellWord(passwordFile)})"`;
  if (passwordCommand !== undefined) return `"$(${passwordCommand})"`;
  return passwordEnv === undefined ? null : `"$${passwordEnv}"`;
}
