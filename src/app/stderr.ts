// What the kit has to tell the operator goes to stderr, which `seq` writes to its log.
import { format } from 'node:util';

/** An error is written with its stack. */
export function tell(what: unknown): void {
  process.stderr.write(`${format(what)}\n`);
}
