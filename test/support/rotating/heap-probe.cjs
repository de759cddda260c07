// Preloaded with --expose-gc. On SIGUSR2 it writes the size of the heap after a full collection to HOME/heap-PID.
process.on('SIGUSR2', () => {
  globalThis.gc();
  globalThis.gc();
  const { writeFileSync } = require('node:fs');
  writeFileSync(`${process.env.HOME}/heap-${process.pid}`, String(process.memoryUsage().heapUsed));
});
