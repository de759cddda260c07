// Detects that the process is out of file descriptors. Node.js then closes each new connection without any error, while
// the open connections to the nodes keep working, so nothing else shows it.
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

const EVERY_MS = 2000;
/** A process at its limit has a free descriptor whenever a connection has just ended. */
const CLEAR_AFTER_CHECKS = 3;

/** Keeps `facts.outOfDescriptors` up to date. Returns a function that stops it. */
export function watchDescriptors(facts: { outOfDescriptors?: boolean | undefined }): () => void {
  let passedChecks = CLEAR_AFTER_CHECKS;
  const timer = setInterval(() => {
    passedChecks = isOutOfDescriptors() ? 0 : passedChecks + 1;
    facts.outOfDescriptors = passedChecks < CLEAR_AFTER_CHECKS || undefined;
  }, EVERY_MS).unref();
  return () => clearInterval(timer);
}

function isOutOfDescriptors(): boolean {
  try {
    closeSync(openSync(devNull, 'r'));
    return false;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'EMFILE' || code === 'ENFILE';
  }
}
