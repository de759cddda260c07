// Writes a next step for a server as a `redis-cli` line that reaches the node as seq does: TLS, user, password, unix
// socket, Sentinel. Pure. No password ever stands on a command line: redis-cli reads REDISCLI_AUTH, or asks.
import { commandLine, shellWord, type StepLine } from '../../../core/errors/step-lines.js';
import type { RedisStep } from '../../../core/errors/steps.js';
import { usesTls } from '../flags/node-url.js';

/** How seq reaches a node. Passwords are references, never values. */
export interface NodeAccess {
  url: string;
  username?: string;
  passwordFile?: string;
  passwordCommand?: string;
  passwordEnv?: string;
  tls?: { ca?: string; cert?: string; key?: string; serverName?: string; verify?: boolean };
}

/** `others`: what a node has that is not listed. */
export function redisCliLine(step: RedisStep, nodes: readonly NodeAccess[], others: Omit<NodeAccess, 'url'>): StepLine {
  const url = withoutUser(step.url);
  const access = nodes.find((node) => withoutUser(node.url) === url) ?? { url, ...others };
  const words = ['redis-cli', ...addressWords(url), ...tlsWords(url, access)];
  const { label, text } = commandLine(step.words);
  const { username } = access;
  if (step.denial !== undefined || (step.admin && username !== undefined && username !== 'default'))
    return { label: 'advice', text: [...words, '--user ADMIN --askpass', text].join(' ') };
  const secret = secretOf(access);
  if (username !== undefined && secret !== null) words.push(`--user ${shellWord(username)}`);
  return { label, text: [...(secret === null ? [] : [`REDISCLI_AUTH=${secret}`]), ...words, text].join(' ') };
}

/** redis-cli takes the word before @ for a password. */
function withoutUser(url: string): string {
  return url.replace(/^([a-z+]+:\/\/)[^@/]*@/, '$1');
}

function addressWords(url: string): string[] {
  const socket = /^unix:([^?]+)(?:\?db=(\d+))?/.exec(url);
  if (socket !== null) return [`-s ${shellWord(socket[1] as string)}`, ...(socket[2] ? [`-n ${socket[2]}`] : [])];
  const watched = /^sentinel:\/\/([^:/,]+):(\d+)[^/]*\/([^/]+)(?:\/(\d+))?$/.exec(url);
  if (watched === null) return [`-u ${shellWord(url)}`];
  const [, host, port, master, db] = watched;
  const ask = `redis-cli -h ${host} -p ${port} sentinel get-master-addr-by-name ${master}`;
  return [`-u redis://"$(${ask} | paste -sd:)"${db ? `/${db}` : ''}`];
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

function secretOf({ passwordFile, passwordCommand, passwordEnv }: NodeAccess): string | null {
  if (passwordFile !== undefined) return `"$(cat ${shellWord(passwordFile)})"`;
  if (passwordCommand !== undefined) return `"$(${passwordCommand})"`;
  return passwordEnv === undefined ? null : `"$${passwordEnv}"`;
}
