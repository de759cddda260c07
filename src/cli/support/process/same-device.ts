// Tells whether a backup shares the device of its store, so that one failure would lose both.
import { stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';

/** A target that does not exist yet will be created on the device of its nearest parent. A bucket is on none. */
export async function isOnDeviceOf(target: string, dir: string): Promise<boolean> {
  if (target.startsWith('s3://')) return false;
  const [ofTarget, ofDir] = await Promise.all([deviceOf(resolve(target)), deviceOf(resolve(dir))]);
  return ofTarget === ofDir;
}

async function deviceOf(path: string): Promise<bigint | undefined> {
  const found = await stat(path, { bigint: true }).catch(() => undefined);
  return found?.dev ?? (dirname(path) === path ? undefined : deviceOf(dirname(path)));
}
