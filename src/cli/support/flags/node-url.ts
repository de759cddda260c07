// `[ID=]URL` → one node's address. A password in a URL would show in every process list and shell history. So it is
// refused, and the error says how to pass it.
import { advice, blank, seq, type NextStep } from '../../../core/errors/steps.js';
import { SeqError } from '../../../core/errors/errors.js';
import { hasOptions, HOST, hostPartOf, withoutAddressOptions } from '../../../core/text/address.js';

export interface NodeUrl {
  /**
   * Without user and secrets: redis://host:port/db, rediss://…, unix:/path?db=N,
   * sentinel://host:port,host:port/name/db.
   */
  url: string;
  username?: string;
}

/** Any TLS setting turns TLS on, whatever the scheme. */
export function usesTls({ url, tls }: { url: string; tls?: object }): boolean {
  return tls !== undefined || url.startsWith('rediss:');
}

const ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;
const SERVER = new RegExp(String.raw`^(${HOST})(?::(\d*))?(?:/([^?#]*))?$`, 'u');
const SENTINEL = new RegExp(String.raw`^${HOST}(?::\d{1,5})?$`, 'u');
/** As in a query, or in the connection string of Azure. In a list, `password=KEY` would pass for `ID=HOST`. */
const PASSWORD_OPTION = /(?:^|[?&,;\s])(?:password|passwd|pwd)\s*=|[?&]auth=/i;

function badUrl(shown: string, why: string, next?: readonly NextStep[]): SeqError {
  return new SeqError({
    code: 'BAD_NODE_URL',
    message: `invalid node address '${shown}': ${why}`,
    why: 'a node is written as [ID=]URL, and several are separated by commas',
    changed: 'nothing',
    next: next ?? [advice('use redis://HOST:PORT, rediss://HOST:PORT, unix:/PATH or sentinel://HOST:PORT/MASTER')],
  });
}

/**
 * The printable part of a text that may hold a password. Of everything before the last @ only the user is kept, even
 * when the rest is malformed.
 */
export function withoutSecrets(text: string): string {
  // In a list, everything between the first port and a later user name would look like a password.
  return isNodeList(text) ? text : maskCredentials(withoutAddressOptions(text));
}

function maskCredentials(text: string): string {
  return text
    .replace(
      /^([^=:/?@]+=)?((?:rediss?|redis\+unix|unix|sentinel|https?):\/*|[a-z][a-z+.-]*:\/\/|\/*)(.*)@/is,
      (_, id: string | undefined, scheme: string, user: string) =>
        `${id ?? ''}${scheme}${/[:@]/.test(user) ? `${user.split(/[:@]/)[0]}:***` : user}@`,
    )
    .replace(/([?&](?:password|passwd|auth|token)=)[^&\s]*/gi, '$1***');
}

function port(text: string, shown: string): string {
  if (text !== '' && (!/^\d{1,5}$/.test(text) || Number(text) < 1 || Number(text) > 65535))
    throw badUrl(shown, 'the port is not between 1 and 65535');
  return text || '6379';
}

function database(text: string, shown: string): string {
  if (text === '') return '';
  if (!/^\d{1,5}$/.test(text)) throw badUrl(shown, 'the database is not a number');
  return Number(text) === 0 ? '' : `/${Number(text)}`;
}

/** Checks and normalises one address: two spellings of the same address come out equal. */
export function checkUrl(text: string): NodeUrl {
  const shown = hostPartOf(text);
  if (PASSWORD_OPTION.test(text)) throw passwordInAddress(shown);
  if (text.startsWith('/')) return checkUrl(`unix://${text}`);
  if (/^unix:\/(?!\/)/.test(text)) return checkUrl(`unix://${text.slice('unix:'.length)}`);
  const scheme = /^([a-z][a-z+]*):\/\//.exec(text)?.[1];
  if (!scheme) return checkUrl(/^[^\s/@?#=]+(:\d+)?(\/\d+)?$/.test(text) ? `redis://${text}` : missing(shown));
  const rest = text.slice(scheme.length + 3);
  const at = rest.lastIndexOf('@');
  const userinfo = at < 0 ? '' : rest.slice(0, at);
  if (userinfo.includes(':')) throw passwordInAddress(shown);
  if (hasOptions(userinfo)) throw badUrl(shown, 'expected HOST, HOST:PORT or HOST:PORT/DB');
  let username: string | undefined;
  try {
    username = userinfo === '' ? undefined : decodeURIComponent(userinfo);
  } catch {
    throw badUrl(shown, 'the user name is not percent-encoded correctly (write @ as %40)');
  }
  const where = at < 0 ? rest : rest.slice(at + 1);
  const done = (url: string): NodeUrl => (username === undefined ? { url } : { url, username });

  if (scheme === 'unix' || scheme === 'redis+unix') {
    const [path = '', query = ''] = where.split('?');
    if (!path.startsWith('/')) throw badUrl(shown, 'a unix socket needs an absolute path');
    if (hasOptions(path) || !/^(db=[^&]*)?$/.test(query))
      throw badUrl(shown, 'only ?db=N may follow the path of a unix socket');
    const db = database(new URLSearchParams(query).get('db') ?? '', shown);
    return done(`unix:${path}${db ? `?db=${db.slice(1)}` : ''}`);
  }
  if (scheme === 'sentinel') {
    const match = /^([^/?#]+)\/([A-Za-z0-9._-]+)(?:\/(\d+))?$/.exec(where);
    if (!match?.[1]?.split(',').every(isSentinelAddress))
      throw badUrl(shown, 'a sentinel address is sentinel://HOST:PORT,HOST:PORT/MASTER');
    const hosts = match[1].split(',').map((host) => (/:\d+$/.test(host) ? host : `${host}:26379`).toLowerCase());
    return done(`sentinel://${hosts.join(',')}/${match[2]}${database(match[3] ?? '', shown)}`);
  }
  if (scheme !== 'redis' && scheme !== 'rediss')
    throw badUrl(shown, 'the scheme is not one of redis, rediss, unix, sentinel');
  const match = SERVER.exec(where);
  if (!match) throw badUrl(shown, where === '' ? 'there is no host' : 'expected HOST, HOST:PORT or HOST:PORT/DB');
  const host = (match[1] as string).toLowerCase();
  return done(`${scheme}://${host}:${port(match[2] ?? '', shown)}${database(match[3] ?? '', shown)}`);
}

/** `HOST[:PORT]`. */
export function isSentinelAddress(text: string): boolean {
  return SENTINEL.test(text);
}

function passwordInAddress(shown: string): SeqError {
  return badUrl(shown, 'a password must not be part of an address', [
    advice('write the address as redis://HOST:PORT, or as rediss://HOST:PORT for TLS'),
    advice('pass the password in SEQ_PASSWORD_FILE, SEQ_PASSWORD or SEQ_PASSWORD_COMMAND'),
    seq('context set', blank('NAME'), { node: blank('URL'), 'password-file': blank('FILE') }),
    advice('a context also takes --password-command or --password-env'),
  ]);
}

/**
 * redis-cli reads `redis://WORD@HOST` as a password. A user name is only sent with a password, so without one the word
 * is most likely that.
 */
export function refuseUserWithoutPassword(
  { url, username }: NodeUrl,
  access: { passwordFile?: string; passwordCommand?: string; passwordEnv?: string },
): void {
  const password = access.passwordFile ?? access.passwordCommand ?? access.passwordEnv;
  if (username === undefined || username === 'default' || password !== undefined) return;
  throw badUrl(url, 'it has a user name or a password before the @, and no password is set', [
    advice('write the address without the part up to the @'),
    advice('pass a password in SEQ_PASSWORD_FILE, and a user name in SEQ_USERNAME'),
    advice('a context takes them as --password-file and --username'),
  ]);
}

function missing(shown: string): never {
  throw badUrl(shown, 'expected a URL or HOST:PORT');
}

/** `n1=redis://…` or `redis://…`. */
export function parseNodeFlag(text: string): NodeUrl & { id?: string } {
  const match = /^([^=:/?]+)=(.*)$/s.exec(text);
  if (!match || PASSWORD_OPTION.test(text)) return checkUrl(text);
  const id = match[1] as string;
  if (!ID.test(id)) throw badUrl(hostPartOf(text), "an id may contain only A-Z, a-z, 0-9, '.', '_' and '-'");
  return { id, ...checkUrl(match[2] as string) };
}

const SCHEME = '[a-z][a-z+]*://';
/** One node of a list. A comma also separates Sentinel hosts, and may be part of a socket path or a user name. */
const LIST_ENTRY = new RegExp(
  '\\s*((?:[^=:/?,]+=)?(?:' +
    'sentinel://[^/]*[^,]*|' +
    `(?:(?:redis\\+)?unix:)?/(?:[^,]|,(?!\\s*(?:[^=:/?,]+=|/|unix:|${SCHEME}|[^,/]+:\\d|$)))*|` +
    `${SCHEME}(?:[^/]*@)?[^,]*|` +
    '[^,]+))',
  'g',
);

/** `a,b,c` → one `[ID=]URL` for each node. */
export function splitNodes(text: string): string[] {
  const entries = listEntries(text);
  // A password can contain anything. A list that may hold one is refused in one piece, so that all of it is masked.
  const mayHoldSecret = (text.includes('@') || PASSWORD_OPTION.test(text)) && !isNodeList(text);
  return entries.length === 0 || mayHoldSecret ? [text] : entries;
}

/** True for one or more valid addresses. They hold no password, because `checkUrl` refuses one. */
export function isNodeList(text: string): boolean {
  try {
    return listEntries(text).map(parseNodeFlag).length > 0;
  } catch {
    return false;
  }
}

function listEntries(text: string): string[] {
  return [...text.matchAll(LIST_ENTRY)].map(([, entry = '']) => entry.trim()).filter(Boolean);
}
