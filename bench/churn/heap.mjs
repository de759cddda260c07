// node --import ./heap.mjs PROGRAM: on SIGUSR2, collects garbage and writes the bytes of heap that are still in use to
// $BENCH_HEAP_DIR/PID.
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

process.on('SIGUSR2', () => {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc(); gc();');
  const file = join(process.env.BENCH_HEAP_DIR, String(process.pid));
  writeFileSync(`${file}.part`, String(process.memoryUsage().heapUsed));
  renameSync(`${file}.part`, file);
});
