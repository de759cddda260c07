// A deploy points a link such as `current` at the next release, and `process.cwd()` names the release behind the link.
import { realpathSync } from 'node:fs';
import { isAbsolute, resolve } from 'node:path';
import { readIfExists } from './missing-file.js';

/** The current directory as the shell shows it, with its links. Throws if the directory was deleted. */
export function workingDirectory(env: NodeJS.ProcessEnv): string {
  const shown = env['PWD'];
  try {
    // A program that changes the directory without a shell leaves an outdated PWD.
    return shown && resolve(shown) === shown && realpathSync(shown) === process.cwd() ? shown : process.cwd();
  } catch {
    return process.cwd();
  }
}

/** An absolute path that keeps those links. `..` leaves the real directory, so such a path is resolved against that. */
export function resolveAsShown(path: string, env: NodeJS.ProcessEnv): string {
  return isAbsolute(path) || path.split('/').includes('..') ? resolve(path) : resolve(workingDirectory(env), path);
}

/** Names the target of a link too. */
export function describeDirectory(path: string): string {
  const real = readIfExists(() => realpathSync(path)) ?? path;
  return real === path ? path : `${path}, which is ${real}`;
}
