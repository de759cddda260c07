// Makes the calls of a real process for one path or host name hang, crawl or fail (faulty-calls.c). Needs Linux and cc.
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

export const FAULTS = ['hangs', 'is slow', 'fails'] as const;
export type Fault = (typeof FAULTS)[number];

export interface FaultyCalls {
  /** The variables of the process. */
  env: Record<string, string>;
  begin(fault: Fault): void;
  end(): void;
}

/** `dir` is a folder for its files. */
export function faultyCalls(dir: string, match: string): FaultyCalls {
  const library = join(dir, 'faulty-calls.so');
  const file = join(dir, 'fault');
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, resolve('test/support/faulty-calls.c'), '-ldl']);
  return {
    env: { LD_PRELOAD: library, FAULT_FILE: file, FAULT_MATCH: match },
    begin: (fault) => writeFileSync(file, fault),
    end: () => rmSync(file, { force: true }),
  };
}
