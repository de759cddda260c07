// node --import ./heap.mjs PROGRAM: on SIGUSR2, collects garbage and writes the bytes of heap that are still in use to
// $BENCH_HEAP_DIR/PID.
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { getHeapCodeStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

process.on('SIGUSR2', () => {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc(); gc();');
  const file = join(process.env.BENCH_HEAP_DIR, String(process.pid));
  const total = process.memoryUsage().heapUsed;
  const { code_and_metadata_size: code, bytecode_and_metadata_size: bytecode } = getHeapCodeStatistics();
  writeFileSync(`${file}.part`, JSON.stringify({ total, withoutCode: total - code - bytecode }));
  renameSync(`${file}.part`, file);
});
