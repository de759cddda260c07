// Temporary folders for the snapshots that `seq replay` gives to a child, or lets it write.
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ScratchFolder } from '../../core/ports/snapshots.js';
import { snapshotFolder } from './folder.js';

export async function scratchFolder(parent: string = tmpdir()): Promise<ScratchFolder> {
  const { path, remove } = await mkdtempDisposable(join(parent, 'seq-replay-'));
  return { path, snapshots: (chain) => snapshotFolder(path, chain), remove };
}
