// `chain.mdb`, the file in which release 0.1.0 keeps the chain of a process that runs one lane. In every store that
// this version has opened, a small marker stands under that name. An earlier release refuses the marker as a newer
// format; without it, that release would begin an empty chain beside the real one.
import { renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { exists } from '../../../core/base/missing-file.js';
import { isMarker, readAbout, syncDirectory, writeMarker, type About, type ChainFile } from '../chain-file.js';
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

/** Replaces `chain.mdb` in one step by a file that `fill` has written. The caller holds the writer's lock. */
export async function replaceFirstChain(dir: string, fill: (file: ChainFile) => Promise<void>): Promise<void> {
  const path = chainPath(dir);
  const draft = `${chainPath(dir)}.draft`;
  const removeDraft = (): void => [draft, `${draft}-lock`].forEach((each) => rmSync(each, { force: true }));
  removeDraft();
  try {
    const environment = openEnvironment(dir, draft, {});
    await fill(wholeFile(environment)).finally(() => environment.root.close());
    // LMDB's table of readers belongs to the file that goes.
    rmSync(`${path}-lock`, { force: true });
    renameSync(draft, path);
    // Without one, the store could not be opened once its disk is full. An older reader may have made one just now.
    if (!exists(`${path}-lock`)) renameSync(`${draft}-lock`, `${path}-lock`);
    syncDirectory(dir);
  } finally {
    removeDraft();
  }
}

export function markFirstChain(dir: string): Promise<void> {
  return replaceFirstChain(dir, (file) => writeMarker(file, dir, { cluster: '', lane: '', generation: 0 }));
}
