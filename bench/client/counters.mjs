// Counts what a Node process creates, from outside the product:   node --import ./counters.mjs PROGRAM
// SIGUSR2 starts a pass, and the next SIGUSR2 ends it. Each is answered in $BENCH_COUNTERS_DIR/PID.json.
import { createHook } from 'node:async_hooks';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { GCProfiler, getHeapStatistics } from 'node:v8';

const COUNTED = { PROMISE: 'promises', Timeout: 'timers', Immediate: 'immediates', FSREQCALLBACK: 'fileCalls' };

function countResources() {
  const counts = Object.fromEntries(Object.values(COUNTED).map((name) => [name, 0]));
  const hook = createHook({
    init(_id, type) {
      if (type in COUNTED) counts[COUNTED[type]] += 1;
    },
  }).enable();
  return () => {
    hook.disable();
    return counts;
  };
}

/** The growth of the heap, plus what each garbage collection has freed. */
function countHeapBytes() {
  const profiler = new GCProfiler();
  const usedBefore = getHeapStatistics().used_heap_size;
  profiler.start();
  return () => {
    let heapBytes = getHeapStatistics().used_heap_size - usedBefore;
    for (const { beforeGC, afterGC } of profiler.stop().statistics)
      heapBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    return { heapBytes };
  };
}

/** Of all threads. */
function countCpuTime() {
  const before = process.cpuUsage();
  return () => {
    const { user, system } = process.cpuUsage(before);
    return { cpuUs: user + system };
  };
}

/** Counting takes time and allocates, so each kind has a pass of its own, in this order. */
const passes = [countCpuTime, countHeapBytes, countResources];
let pass = 0;
let stop;

process.on('SIGUSR2', () => {
  const counts = stop?.();
  stop = counts === undefined ? passes[pass++ % passes.length]() : undefined;
  const file = join(process.env.BENCH_COUNTERS_DIR, `${process.pid}.json`);
  writeFileSync(`${file}.part`, JSON.stringify(counts ?? {}));
  renameSync(`${file}.part`, file);
});
