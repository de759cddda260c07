// A package manager may replace Node.js or seq under a running sequencer, which starts processes and loads code from
// their files for as long as it runs.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';

/** Linux keeps the file of a running program available here, even after it was deleted. */
const RUNNING_NODE = '/proc/self/exe';
/** The entry points name their chunks by hash, so they change with any code. Installing the same build changes none. */
const SEQ_FILES = ['./io-main.js', '../../commands/run.js', '../../../package.json'].map((path) =>
  fileURLToPath(new URL(path, import.meta.url)),
);
/** The errors that show a removal. Any other, such as a lack of file descriptors, shows nothing. */
const GONE: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'ESTALE'];

const nodeAtStart = nodeFileId();
const seqAtStart = SEQ_FILES.map((path) => (existsSync(path) ? readFileSync(path, 'latin1') : ''));

export function isNodeReplaced(): boolean {
  return nodeFileId() !== nodeAtStart;
}

/** The path that starts the Node.js of this process. The usual one is preferred, because `top` shows its name. */
export function nodeExecutable(): string {
  return isNodeReplaced() && existsSync(RUNNING_NODE) ? RUNNING_NODE : process.execPath;
}

export async function isSeqReplaced(): Promise<boolean> {
  const changes = SEQ_FILES.map((path, at) =>
    readFile(path, 'latin1').then(
      (content) => content !== seqAtStart[at],
      ({ code }: NodeJS.ErrnoException) => GONE.includes(code) && seqAtStart[at] !== '',
    ),
  );
  return (await Promise.all(changes)).includes(true);
}

function nodeFileId(): string | undefined {
  try {
    const { dev, ino } = statSync(process.execPath);
    return `${dev} ${ino}`;
  } catch {
    return undefined;
  }
}
