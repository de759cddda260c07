// Resolves names in a child process, for commands that must end at their timeout. A lookup inside this process cannot
// be cancelled, and Node does not exit before it has returned, which takes 10 s or more when DNS is silent.
import type { LookupAddress } from 'node:dns';
import { isIP } from 'node:net';
import { resolver, type LookUp } from '../../../core/net/resolver.js';

/** It calls getaddrinfo as Node does, so /etc/hosts and search domains apply. */
const GETENT = '/usr/bin/getent';
const EXIT_NOT_FOUND = 2;
/** getent does not say why it has failed. A failure that took this long was a timeout. */
const TIMED_OUT_MS = 1000;

const inProcess: LookUp = resolver.lookUp;

export function resolveInChildProcesses(): void {
  resolver.lookUp = lookUpInChild;
}

/** `inProcess` answers where there is no getent, and supplies the error code of a name that fails at once. */
async function lookUpInChild(host: string): Promise<LookupAddress[]> {
  if (host === 'localhost' || host.startsWith('-')) return inProcess(host);
  const startedAt = performance.now();
  const { exit, output } = await getent(host).catch(() => ({ exit: undefined, output: '' }));
  const found = addressesIn(output);
  if (found.length > 0) return found;
  if (exit !== EXIT_NOT_FOUND || performance.now() - startedAt < TIMED_OUT_MS) return inProcess(host);
  throw Object.assign(new Error(`getaddrinfo EAI_AGAIN ${host}`), { code: 'EAI_AGAIN', hostname: host });
}

async function getent(host: string): Promise<{ exit: unknown; output: string }> {
  const { execFile } = await import('node:child_process');
  return new Promise((resolve) => {
    const stop = (): void => void child.kill('SIGKILL');
    const child = execFile(GETENT, ['ahosts', host], (error, output) => {
      process.off('exit', stop);
      resolve({ exit: error?.code, output });
    });
    process.setMaxListeners(0).once('exit', stop);
  });
}

function addressesIn(output: string): LookupAddress[] {
  const words = new Set(output.split('\n').map((line) => line.split(/\s/, 1)[0]!));
  return [...words].map((address) => ({ address, family: isIP(address) })).filter(({ family }) => family !== 0);
}
