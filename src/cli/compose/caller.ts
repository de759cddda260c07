// How a command calls the HTTP servers of sequencers: with which token, whom it trusts, and what it shows to a server
// that asks for a certificate.
import { Flags } from '@oclif/core';
import { SeqError } from '../../core/base/errors.js';
import type { ClientTls } from '../../core/base/http-call.js';
import { pemPair, readAuthorities } from '../../core/adapters/serve/http-files.js';
import { readCaFile } from '../../core/adapters/serve/listen.js';
import { readTokenFile } from '../../core/adapters/serve/tokens.js';

export const CALLER_FLAGS = {
  'http-token-file': Flags.string({ helpValue: 'FILE', description: 'bearer token of the sequencers' }),
  'http-ca': Flags.string({ helpValue: 'FILE', description: "CA that signed the sequencers' TLS certificate" }),
  'http-cert': Flags.string({
    helpValue: 'FILE',
    dependsOn: ['http-key'],
    description: 'client certificate (PEM), if the sequencers require one',
  }),
  'http-key': Flags.string({ helpValue: 'FILE', dependsOn: ['http-cert'], description: 'private key of --http-cert' }),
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

/** `get` gives the value of a setting, '' for none. */
export async function callerFiles(get: (flag: keyof CallerFiles) => Promise<string>): Promise<CallerFiles> {
  return {
    'http-token-file': await get('http-token-file'),
    'http-ca': await get('http-ca'),
    'http-cert': await get('http-cert'),
    'http-key': await get('http-key'),
  };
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
