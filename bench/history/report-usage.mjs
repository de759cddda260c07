// Loaded into a command with --import. The last line of its stderr then has its CPU time and peak memory.
import { readFileSync, writeSync } from 'node:fs';

process.on('exit', () => {
  const { user, system } = process.cpuUsage();
  // The peak of getrusage includes that of the parent before the exec.
  const peakKb = Number(/VmHWM:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]);
  writeSync(2, `\n${JSON.stringify({ cpuS: (user + system) / 1e6, peakMb: peakKb / 1024 })}`);
});
