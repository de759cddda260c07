// Text that was given as an address and is not a valid one may be anything, such as a connection string with its key.
// Guessing where the secret is does not work, so only the part that is certainly a host is ever shown or stored.

/** A host name, an IPv4 address, or an IPv6 address in brackets. For use in patterns with the flag `u`. */
export const HOST = String.raw`(?:\[[0-9A-Fa-f:.]+(?:%[\w.-]*)?\]|[\p{L}\p{N}_][\p{L}\p{N}._-]{0,252})`;

const SCHEME = /^[a-z][a-z0-9+.-]{0,20}:\/\//i;
const LEADING_HOST = new RegExp(String.raw`^${HOST}(:\d{1,5})?(?=$|[\s,;/?#])`, 'u');
const TRAILING_HOST = new RegExp(String.raw`^[^=]*@(${HOST}:\d{1,5})(?:/\d*)?$`, 'u');

/** The scheme, host and port of the text, as far as they are certain. `***` stands for everything else. */
export function hostPartOf(text: string): string {
  const scheme = SCHEME.exec(text)?.[0] ?? '';
  const rest = text.slice(scheme.length);
  if (rest === '') return scheme;
  // A password may contain any character, so what looks like a host before an @ may be a user and a password.
  if (rest.includes('@')) {
    const host = TRAILING_HOST.exec(rest)?.[1];
    return `${scheme}***${host === undefined ? '' : `@${host}`}`;
  }
  const [host, port] = LEADING_HOST.exec(rest) ?? [];
  // A word without a scheme or a port may be a password in the wrong place.
  if (host === undefined || (scheme === '' && port === undefined)) return `${scheme}***`;
  return `${scheme}${host}${host === rest ? '' : `${rest[host.length]!.trim()}***`}`;
}

/** True for the options of a connection string or a query, such as `,password=` and `?sig=`. */
export function hasOptions(text: string): boolean {
  return /[,;?&#]\s*[\w.-]+=/.test(text);
}

/** For a word that may not be an address at all. One that begins like an address loses its options. */
export function withoutAddressOptions(word: string): string {
  const [, flag = '', text = ''] = /^(--[\w-]+=)?(.*)$/s.exec(word)!;
  const isAddress = SCHEME.test(text) || LEADING_HOST.exec(text)?.[1] !== undefined || /^\w+=[^;]*;/.test(text);
  return isAddress && hasOptions(text) ? flag + hostPartOf(text) : word;
}
