// On SIGUSR1, Node.js opens a debugger without authentication, through which any local user can run code in the
// process. Log rotation hooks send that signal to every process of a service.
import { createRequire } from 'node:module';

/** Call it first in every process. A debugger that the user has asked for with `--inspect` stays open. */
export function refuseDebuggerSignal(): void {
  process.on('SIGUSR1', () => undefined);
  const isRequested = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''].join(' ').includes('--inspect');
  if (isRequested || !process.features.inspector) return;
  // The signal may have arrived while Node.js was starting, before any listener could exist.
  const inspector = createRequire(process.execPath)('node:inspector') as typeof import('node:inspector');
  const close = (): void => {
    if (inspector.url() !== undefined) inspector.close();
  };
  close();
  // Node.js acts on the signal in its event loop.
  setImmediate(() => setImmediate(close));
}
