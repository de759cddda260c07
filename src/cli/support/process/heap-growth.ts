import { setFlagsFromString } from 'node:v8';

/**
 * On a large machine, V8 collects only when the heap has four times its live size. A command that keeps little and
 * allocates much would then hold mostly garbage, often beside a sequencer.
 *
 * Call this after the command's modules are loaded, because V8 ignores code that was cached under other flags.
 */
export function limitHeapGrowth(percent: number): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}
