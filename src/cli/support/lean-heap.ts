// Reading millions of entries creates garbage faster than the collector removes it: V8 expects a long life. With 15 MB
// in use the heap grew by 60 MB before a collection. This setting starts a collection when the heap has grown by a
// quarter of the live data. It costs a few per cent of the time.
import { setFlagsFromString } from 'node:v8';

export function keepHeapLean(growingPercent = 25): void {
  setFlagsFromString(`--heap-growing-percent=${growingPercent}`);
}
