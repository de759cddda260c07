// Next steps that reach the same sequencers as the command that suggests them.
import { shellWord } from '../../core/errors/step-lines.js';
import { isSeq, seq, shellLine, type NextStep, type StepFlags } from '../../core/errors/steps.js';
import { withoutSecrets } from '../support/flags/node-url.js';

const FILE_FLAGS = ['http-token-file', 'http-ca', 'http-cert', 'http-key'] as const;

export type HttpFlags = Partial<Record<(typeof FILE_FLAGS)[number], string>> & { http?: string[] };

/** The addresses and credentials of this command, for another one. */
export function callerFlags(flags: HttpFlags): StepFlags {
  const http = flags.http?.map((url) => withoutSecrets(url));
  const files = Object.fromEntries(FILE_FLAGS.map((name) => [name, flags[name]]));
  return { http, ...files };
}

export function addCallerFlagsToTraceSteps(steps: readonly NextStep[], flags: HttpFlags): NextStep[] {
  const caller = callerFlags(flags);
  return steps.map((step) => (isSeq(step, 'trace') ? { ...step, flags: { ...step.flags, ...caller } } : step));
}

/** A token file may have comments, and a token may have scopes behind it. */
const FIRST_TOKEN = `awk '$1 ~ /^[^#]/ {print $1; exit}'`;

/** A sequencer that was named by its address need not belong to any cluster that this machine knows. */
export function readChainStep(from: number, to: number, flags: HttpFlags): NextStep {
  const url = flags.http?.[0];
  if (url === undefined) return seq('stream tail', { items: true, from });
  const token = flags['http-token-file'];
  const tls = [
    ['--cacert', flags['http-ca']] as const,
    ['--cert', flags['http-cert']] as const,
    ['--key', flags['http-key']] as const,
  ].flatMap(([option, file]) => (file === undefined ? [] : [`${option} ${shellWord(file)}`]));
  const header = token === undefined ? [] : [`-H "Authorization: Bearer $(${FIRST_TOKEN} ${shellWord(token)})"`];
  const blocks = `${withoutSecrets(url).replace(/\/+$/, '')}/v1/blocks?from=${from}&to=${to}`;
  return shellLine(['curl -fsS', ...header, ...tls, shellWord(blocks)].join(' '));
}
