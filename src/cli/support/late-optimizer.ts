// A burst of work on a thousand lanes is over before optimized code pays. To make that code took a third of the
// processor time of a listing, and a seventh of that of a drain. So the optimizing compiler waits for what runs on.
import { setFlagsFromString } from 'node:v8';

const AFTER_MS = 3000;
let resume: NodeJS.Timeout | undefined;

/** Code that is optimized already stays so. */
export function optimizeLater(): void {
  clearTimeout(resume);
  setFlagsFromString('--no-turbofan');
  resume = setTimeout(() => setFlagsFromString('--turbofan'), AFTER_MS).unref();
}
