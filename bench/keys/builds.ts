// The clusters of the key benches.
import { join } from 'node:path';
import { startBuild, type Build, type BuildOptions } from '../support/build.js';

/** Runs the program and the client library in `folder`, with a window of this many keys in each lane. */
export function startWithWindow(
  name: string,
  folder: string,
  keys: number,
  options: Partial<BuildOptions> = {},
): Promise<Build> {
  const files = { bin: join(folder, 'bin/run.js'), library: join(folder, 'dist/index.js') };
  return startBuild({ name, ...files, initFlags: ['--dedup-items', String(keys)], ...options });
}

/** Ascending keys as long as a UUID. They are the best case for a B-tree. */
export function counterKeys(): () => string {
  let count = 0;
  return () => String((count += 1)).padStart(36, '0');
}
