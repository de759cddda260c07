// Reads secret files with blocking calls, for commands that have nothing else to do meanwhile.
import { readFileSync, statSync } from 'node:fs';
import type { SecretFiles } from '../../../core/ports/secret-files.js';

export const directFiles: SecretFiles = {
  open: async () => undefined,
  version(path) {
    try {
      const { ino, size, mtimeMs, ctimeMs } = statSync(path);
      return `${ino} ${size} ${mtimeMs} ${ctimeMs}`;
    } catch {
      return '';
    }
  },
  size: (path) => statSync(path).size,
  read: (path) => readFileSync(path),
  refresh: async () => [],
  pendingChange: () => undefined,
};
