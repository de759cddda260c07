// Finds the ACL rights that a Redis user lacks, and builds the command that grants exactly those. Inside a script the
// server does not say which command it denied. Each right is tried by ACL DRYRUN, which runs nothing, or else by a
// harmless call. A grant only adds rights, because other applications may share the user.
import { send } from './connection.js';
import { deniedIn, hasCode, lacksCommand } from './error-replies.js';
import type { NodeKeys } from './keys.js';
import { text } from './replies.js';
import { channelsOf, harmlessCalls, keyPattern, rightsOf } from './rights.js';
import { isErrorReply, type Wire } from './wire/wire.js';

export interface RightsAsked {
  keys: NodeKeys;
  channel: string;
  db: number;
  /** The user of the settings, where the server does not tell it. */
  user: string;
}

export interface MissingRights {
  user: string;
  /** `command: what the server says`. null: the server cannot tell. */
  denied: string[] | null;
  /** What `ACL SETUSER` must add, in its own words. */
  words: string[];
}

type Rights = ReturnType<typeof rightsOf>;

interface Denial {
  command: string;
  /** The server's reason. Undefined: it does not know the command, so no right helps. */
  said: string | undefined;
}

/**
 * Before Redis 7.0 there is no DRYRUN, and the user may not be allowed to run it. With `mayCall`, harmless calls then
 * find the `words`. They leave `denied` null, because a start is refused only on the answer of DRYRUN.
 */
export async function missingRights(client: Wire, asked: RightsAsked, mayCall = true): Promise<MissingRights> {
  const named = await whoAmI(client);
  const user = named ?? asked.user;
  const denials = named === null ? null : await denialsOf(client, named, rightsOf(asked.keys, asked.channel));
  const found = denials ?? (mayCall ? await deniedCalls(client, asked) : []);
  return { user, denied: denials?.map(denialText) ?? null, words: wordsOf(found, asked) };
}

async function deniedCalls(client: Wire, { keys, channel }: RightsAsked): Promise<Denial[]> {
  const found = await Promise.all(
    harmlessCalls(keys, channel).map(async ([command, ...args]): Promise<Denial[]> => {
      const [name = command, ...subcommand] = command.split('|');
      try {
        await send(client, name, [...subcommand, ...args]);
        return [];
      } catch (error) {
        if (!isErrorReply(error)) throw error;
        // The server checks the rights first, so any other error means that the call was allowed.
        return hasCode(error, 'NOPERM') ? [{ command, said: error.message }] : [];
      }
    }),
  );
  return found.flat();
}

async function whoAmI(client: Wire): Promise<string | null> {
  try {
    return text(await send(client, 'acl', ['WHOAMI']));
  } catch (error) {
    if (isErrorReply(error)) return null;
    throw error;
  }
}

/** The rights that user `name` lacks, as `command: why`. Null when the server does not tell. */
export async function deniedOf(client: Wire, name: string, rights: Rights): Promise<string[] | null> {
  return (await denialsOf(client, name, rights))?.map(denialText) ?? null;
}

async function denialsOf(client: Wire, name: string, rights: Rights): Promise<Denial[] | null> {
  const found = await Promise.all(
    rights.map(async ([command, ...args]): Promise<Denial[] | null> => {
      try {
        const said = text(await send(client, 'acl', ['DRYRUN', name, ...command.split('|'), ...args]));
        return said === 'OK' ? [] : [{ command, said }];
      } catch (error) {
        if (!isErrorReply(error)) throw error;
        // The command was renamed. Any other error means that DRYRUN itself is unknown or not allowed.
        return lacksCommand(error, 'tried') ? [{ command, said: undefined }] : null;
      }
    }),
  );
  const told = found.filter((one) => one !== null);
  return told.length < found.length ? null : told.flat();
}

function denialText({ command, said }: Denial): string {
  return `${command}: ${said ?? 'the server does not know it (rename-command?)'}`;
}

/** A command → `+command`; a key → the pattern of the keys; a channel → the channels. */
function wordsOf(denials: readonly Denial[], asked: Omit<RightsAsked, 'user'>): string[] {
  const words = denials.flatMap(({ command, said }) => {
    if (said === undefined) return [];
    const what = deniedIn(said);
    return wordsFor(typeof what === 'string' ? what : { command }, asked);
  });
  return [...new Set(words)];
}

/** What the server itself says of a call that it denied. Null where it names nothing, as inside a script. */
export function wordsOfDenial(message: string, asked: Omit<RightsAsked, 'user'>): string[] | null {
  const what = deniedIn(message);
  return what === undefined ? null : wordsFor(what, asked);
}

function wordsFor(what: NonNullable<ReturnType<typeof deniedIn>>, asked: Omit<RightsAsked, 'user'>): string[] {
  if (what === 'key') return [keyPattern(asked.keys)];
  if (what === 'channel') return channelsOf(asked.channel, asked.db);
  // Redis 6.2 names only the parent of a subcommand, and `+script` or `+acl` would grant far too much.
  const subcommands = rightsOf(asked.keys, asked.channel).filter(([name]) => name.startsWith(`${what.command}|`));
  return subcommands.length > 0 ? subcommands.map(([name]) => `+${name}`) : [`+${what.command}`];
}

/** One line for a shell: `|`, `~` and `&` mean something there. */
export function grantCommand(user: string, words: readonly string[]): string {
  return ['ACL SETUSER', ...[user, ...words].map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word}'`))].join(
    ' ',
  );
}

/** `user lim lacks +info +time`. */
export function lackText(user: string, words: readonly string[]): string {
  const shown = words.slice(0, 6).join(' ');
  return `user ${user} lacks ${shown}${words.length > 6 ? ` and ${words.length - 6} more rights` : ''}`;
}
