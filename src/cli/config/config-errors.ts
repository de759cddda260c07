// The errors of the config file: a file that cannot be used, and a context that is not in it.
import { advice, blank, seq, type NextStep } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import type { ConfigFile } from './config-types.js';
import { suggest } from '../support/flags/suggest.js';

export function badConfig(
  path: string,
  message: string,
  {
    why = 'the config file is invalid',
    next = [advice(`edit ${path}`), seq('config validate')],
  }: { why?: string; next?: readonly NextStep[] } = {},
): SeqError {
  return new SeqError({
    code: 'BAD_CONFIG',
    message: `${path}: ${message}`,
    why,
    changed: 'nothing',
    next,
  });
}

export function contextNotFound(name: string, config: ConfigFile | null, path: string): SeqError {
  const known = Object.keys(config?.contexts ?? {});
  return new SeqError({
    code: 'CONTEXT_NOT_FOUND',
    message: `there is no context '${name}'`,
    why: config ? `${path} defines ${known.join(', ') || 'no contexts'}` : `there is no config file at ${path}`,
    changed: 'nothing',
    next: [
      ...suggest(name, known).map((near) => advice(`did you mean ${near}?`)),
      // The context of a lab is made by the lab itself.
      ...(name === 'lab' ? [seq('lab up')] : []),
      seq('context ls'),
      seq('context set', name, { node: ['URL', 'URL', 'URL'].map(blank) }),
    ],
  });
}
