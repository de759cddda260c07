// Settings of the garbage collector, for work that its defaults do not fit.
import { setFlagsFromString } from 'node:v8';

/**
 * Reading millions of entries creates garbage faster than the collector removes it: V8 expects a long life. With 15 MB
 * in use the heap grew by 60 MB before a collection. This setting starts a collection when the heap has grown by a
 * quarter of the live data. It costs a few per cent of the time.
 */
export function keepHeapLean(growingPercent = 25): void {
  setFlagsFromString(`--heap-growing-percent=${growingPercent}`);
}

/**
 * V8 learns which places in the code make objects that live long, and then makes them among the old ones. The start of
 * a thousand lanes teaches it that for every timer and every call. Only a full collection removes those, and it stops
 * all lanes.
 */
export function keepGarbageYoung(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}

/** A reading of many lanes has little to keep. Helper threads then cost more than they save: a tenth of a listing. */
export function collectAlone(): void {
  setFlagsFromString('--no-parallel-scavenge');
}
