// How a command calls the HTTP servers of sequencers: with which token, whom it trusts, and what it shows to a server
// that asks for a certificate.
import * as Flags from '@oclif/core/flags';
import { SeqError } from '../../core/errors/errors.js';
import type { ClientTls } from '../../core/net/http-call.js';
import { pemPair, readAuthorities } from '../../adapters/http-server/auth/http-files.js';
import { readCaFile } from '../../adapters/http-server/listener/listen.js';
import { readTokenFile } from '../../adapters/http-server/auth/tokens.js';
import { checkSettings } from '../config/rules.js';
import { setting, type Sources } from '../config/settings.js';

export const CALLER_FLAGS = {
  'http-token-file': Flags.string({ helpValue: 'FILE', description: 'bearer token of the sequencers' }),
  'http-ca': Flags.string({ helpValue: 'FILE', description: "CA that signed the sequencers' TLS certificate" }),
  'http-cert': Flags.string({
    helpValue: 'FILE',
    description: 'client certificate (PEM), if the sequencers require one',
  }),
  'http-key': Flags.string({ helpValue: 'FILE', description: 'private key of --http-cert' }),
};

/** For a command that asks the sequencers of a lane, not its nodes. */
export const HTTP_FLAG = {
  http: Flags.string({
    multiple: true,
    multipleNonGreedy: true,
    helpValue: 'URL',
    description: "a sequencer's HTTP address (repeat; default: those announced on the nodes)",
  }),
};

export interface CallerAccess {
  token?: string;
  tls: ClientTls;
  /** Reads the files again. For one that cannot be used, the last valid content is returned. */
  renew?: () => CallerAccess;
}

export type CallerFiles = Record<keyof typeof CALLER_FLAGS, string>;

/** '' stands for a file that is not given. */
export function callerFiles(sources: Sources, warn: (text: string) => void): CallerFiles {
  const names = Object.keys(CALLER_FLAGS) as (keyof CallerFiles)[];
  for (const text of checkSettings(sources, names)) warn(text);
  const { flags, env } = sources;
  // A script may have set the variable for other commands, so honouring it could send its items to another lane.
  if (Array.isArray(flags['http']) && flags['lane'] === undefined && env['SEQ_LANE'])
    warn('SEQ_LANE is ignored with --http; pass --lane to select or check the lane');
  return Object.fromEntries(names.map((name) => [name, setting(sources, name).value])) as CallerFiles;
}

/** Throws SeqError 78. */
export function readCallerFiles(files: CallerFiles): CallerAccess {
  const { 'http-token-file': tokens, 'http-ca': caPath, 'http-cert': cert, 'http-key': key } = files;
  const readToken = () => (tokens === '' ? {} : { token: readTokenFile(tokens) });
  const readPair = () => (cert === '' ? {} : pemPair(cert, key));
  let token = readToken();
  let ca = caPath === '' ? undefined : readCaFile(caPath);
  let pair = readPair();
  const current = (): CallerAccess => ({ ...token, tls: { ...(ca === undefined ? {} : { ca }), ...pair } });
  const renew = (): CallerAccess => {
    token = unlessUnusable(readToken) ?? token;
    if (ca !== undefined) ca = unlessUnusable(() => readAuthorities(caPath, ca)) ?? ca;
    pair = unlessUnusable(readPair) ?? pair;
    return current();
  };
  return { ...current(), renew };
}

function unlessUnusable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof SeqError) return undefined;
    throw error;
  }
}
