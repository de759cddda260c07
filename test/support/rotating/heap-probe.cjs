// Preloaded with --expose-gc. On SIGUSR2 it writes the size of the heap after a full collection to HOME/heap-PID,
// and then the part of it that is compiled code.
process.on('SIGUSR2', () => {
  globalThis.gc();
  globalThis.gc();
  const { heapUsed } = process.memoryUsage();
  const code = require('node:v8').getHeapCodeStatistics();
  const { writeFileSync } = require('node:fs');
  writeFileSync(
    `${process.env.HOME}/heap-${process.pid}`,
    `${heapUsed} ${code.code_and_metadata_size + code.bytecode_and_metadata_size}`,
  );
});
