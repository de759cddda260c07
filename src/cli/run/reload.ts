// Reloads what is rotated while a sequencer runs (docs/SECURITY.md): on SIGHUP, and when a TLS file of the HTTP server
// changes. The passwords and certificates of nodes are read at every connect anyway. SIGHUP reads them too, so that it
// reports at once which of them cannot be used.
import { isDeepStrictEqual } from 'node:util';
import { SeqError } from '../../core/errors/errors.js';
import type { HostLog, Level } from '../../core/ports/log.js';
import type { HttpFiles } from '../../adapters/http-server/auth/http-files.js';
import { INVALID_FILE_EFFECT } from '../../adapters/http-server/auth/watch-tokens.js';
import type { HttpServer } from '../../adapters/http-server/server.js';
import { secretCopies } from './launch.js';
import { credentialsRead, unusableCredentials, type NodeAddress } from '../cluster/address.js';

const POLL_MS = 1000;
/** Polls between two warnings about the same unusable files. */
const POLLS_PER_WARNING = 60;
const SECRET_VARIABLE = /^(SEQ_PASSWORD(_\d+)?|AWS_SECRET_ACCESS_KEY)$/;

export interface Reloadable {
  files: HttpFiles;
  http: Pick<HttpServer, 'useCertificate'> | undefined;
  nodes: readonly NodeAddress[];
  log: Pick<HostLog, 'line'>;
  /** Reconnects to the nodes whose names have moved, and returns those names. */
  followMovedNames(): Promise<string[]>;
  /** Called when certificates may have changed. */
  onReloaded(): void;
}

export async function reload({ files, http, nodes, log, followMovedNames, onReloaded }: Reloadable): Promise<void> {
  const problems: unknown[] = [...(await files.source.refresh()), ...files.reload()];
  if (files.certificate) http?.useCertificate(files.certificate);
  await Promise.allSettled(nodes.map((node) => Promise.resolve(node.renew?.())));
  await credentialsRead();
  problems.push(...unusableCredentials());
  for (const problem of problems)
    log.line('warn', `SIGHUP: ${describe(problem)}`, { event: 'hangup', code: codeOf(problem) });
  const { level, message } = describeOutcome(problems.length, process.env);
  log.line(level, `SIGHUP: ${message}`, { event: 'hangup' });
  onReloaded();
  for (const host of await followMovedNames())
    log.line('info', `SIGHUP: ${host} now resolves to another address; reconnecting`, { event: 'hangup' });
}

/** Names the secrets that this process cannot read again, so that nobody takes the old ones for rotated. */
export function describeOutcome(problems: number, env: NodeJS.ProcessEnv): { level: Level; message: string } {
  const copies = secretCopies(env);
  if (copies === 'restart')
    return {
      level: 'warn',
      message:
        'changed tokens, certificates and passwords were not applied, because this unit copies them only at its ' +
        'start; restart the service, and print the unit again to get systemctl reload',
    };
  const result = problems === 0 ? 'all were read' : `${problems} could not be used`;
  const origin = copies === 'reload' ? ' (the files are copies, which systemctl reload renews)' : '';
  const fixed = Object.keys(env).filter((name) => SECRET_VARIABLE.test(name) && env[name]);
  const rest = fixed.length === 0 ? '' : `; to change ${fixed.join(', ')}, restart the sequencer`;
  return { level: 'info', message: `tokens, certificates and passwords were read again: ${result}${origin}${rest}` };
}

/** Tools such as cert-manager replace the files and send no signal. Returns a function that stops the watch. */
export function watchTlsFiles({ files, http, log, onReloaded }: Reloadable): () => void {
  let failedPolls = 0;
  const timer = setInterval(() => {
    if (failedPolls === 0 && files.tlsProblems.length === 0 && files.tlsVersion === files.readTlsVersion) return;
    const before = files.certificate;
    const [problem] = files.reload('tls');
    if (files.certificate && !isDeepStrictEqual(files.certificate, before)) http?.useCertificate(files.certificate);
    failedPolls = problem === undefined ? 0 : failedPolls + 1;
    // The first failure may have come between the writes of a certificate and its key.
    if (problem && failedPolls % POLLS_PER_WARNING === 2)
      log.line('warn', describe(problem), { event: 'certificate', code: problem.code });
    if (problem) return;
    log.line('info', 'the TLS files of the HTTP server have changed, and were reloaded', { event: 'certificate' });
    onReloaded();
  }, POLL_MS).unref();
  return () => clearInterval(timer);
}

function describe(problem: unknown): string {
  const why = problem instanceof SeqError ? ` (${problem.why})` : '';
  if (codeOf(problem) === 'HTTP_TOKEN_FILE') return `${(problem as Error).message}${why}. ${INVALID_FILE_EFFECT}`;
  return `${(problem as Error).message}${why}; the previously loaded version remains in use`;
}

function codeOf(problem: unknown): string {
  return problem instanceof SeqError ? problem.code : 'BUG';
}
