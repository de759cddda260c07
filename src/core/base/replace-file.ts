// Replaces a config or state file, so that a reader finds either all of the old text or all of the new text.
// write-file-atomic does not notice a short write on a full disk, so the text is written in its hook, which does.
import { chmodSync, writeFileSync } from 'node:fs';
import writeFileAtomic from 'write-file-atomic';

export interface ReplaceOptions {
  mode: number;
  /** Syncs the text to disk before the rename. */
  flush: boolean;
  /** Runs last before the rename. If it throws, the old file stays. */
  beforeRename?: () => void;
}

/** The file keeps its owner if this user is allowed to set it. */
export function replaceFile(path: string, text: string, { mode, flush, beforeRename }: ReplaceOptions): void {
  const tmpfileCreated = (draft: string): void => {
    // The final mode may be read-only.
    chmodSync(draft, 0o600);
    writeFileSync(draft, text, { flush });
    beforeRename?.();
  };
  writeFileAtomic.sync(path, '', { mode, fsync: false, tmpfileCreated });
}
