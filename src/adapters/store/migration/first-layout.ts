// `chain.mdb` is the file of the first store layout, which holds the chain of one lane. Opening a store leaves a small
// marker under that name. A program that knows only that layout refuses the marker as a newer format. Without it, that
// program would begin an empty chain beside the real one.
import { renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { syncPath } from '../../../core/base/descriptor.js';
import { exists } from '../../../core/base/missing-file.js';
import { isMarker, readAbout, writeMarker, type About, type ChainFile } from '../chain-file.js';
import { openEnvironment, wholeFile, type Environment, type Opening } from '../lmdb/environment.js';
import { readFailed } from '../store-errors.js';

export const chainPath = (dir: string): string => join(dir, 'chain.mdb');

export interface FirstChain {
  file: ChainFile;
  about: About;
  environment: Environment;
  close(): Promise<void>;
}

/** 'none': there is no such file, or no sequencer has claimed it. Throws STORE_UNREADABLE (78). */
export function openFirstChain(dir: string, opening: Opening): FirstChain | 'marker' | 'none' {
  const path = chainPath(dir);
  if (!exists(path) || statSync(path).size === 0) return 'none';
  const environment = openEnvironment(dir, path, opening);
  const file = wholeFile(environment);
  let about: About | undefined;
  try {
    if (isMarker(file)) return 'marker';
    about = readAbout(file, dir);
    return about === undefined ? 'none' : { file, about, environment, close: () => environment.root.close() };
  } catch (error) {
    throw readFailed(dir, error);
  } finally {
    if (about === undefined) void environment.root.close();
  }
}

/** Replaces `chain.mdb` in one step by a marker. The caller holds the writer's lock. */
export async function markFirstChain(dir: string): Promise<void> {
  const path = chainPath(dir);
  const draft = `${chainPath(dir)}.draft`;
  const removeDraft = (): void => [draft, `${draft}-lock`].forEach((each) => rmSync(each, { force: true }));
  removeDraft();
  try {
    const environment = openEnvironment(dir, draft, {});
    const about = { cluster: '', lane: '', generation: 0 };
    await writeMarker(wholeFile(environment), dir, about).finally(() => environment.root.close());
    // LMDB's table of readers belongs to the file that goes.
    rmSync(`${path}-lock`, { force: true });
    renameSync(draft, path);
    // Without one, the store could not be opened once its disk is full. A reader may have made one just now.
    if (!exists(`${path}-lock`)) renameSync(`${draft}-lock`, `${path}-lock`);
    syncPath(dir);
  } finally {
    removeDraft();
  }
}
