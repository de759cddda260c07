// A command that reads a thousand lanes has ended before optimized code pays. To make that code took a third of its
// processor time. So the optimizing compiler begins later, for commands that run on.
import { setFlagsFromString } from 'node:v8';

const AFTER_MS = 3000;

export function optimizeLater(): void {
  setFlagsFromString('--no-turbofan');
  setTimeout(() => setFlagsFromString('--turbofan'), AFTER_MS).unref();
}
