// Hands `seq 1 5` to the next `seq` on PATH. It skips this program, links to it and the shims of package managers, so
// that seq never calls itself in an endless loop.
import { accessSync, closeSync, constants, openSync, readSync, realpathSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';

// Every hop adds its choice to this variable. A wrapper of this program that cannot be recognised is therefore tried
// only once.
const TRIED = 'SEQ_HANDED_OVER';

/** Replaces this process with that program. It returns only if there is none. */
export function handOver(argv, self) {
  const tried = (process.env[TRIED] ?? '').split(delimiter).filter(Boolean);
  const next = nextSeq(self, tried);
  if (!next) {
    process.stderr.write(
      'NO_OTHER_SEQ: there is no other seq on PATH to hand these arguments to\n' +
        `  why:     'seq ${argv.join(' ')}' is for the seq that prints numbers (coreutils)\n` +
        '  changed: nothing\n  next:    install coreutils, or see seq --help for the commands of this program\n',
    );
    process.exitCode = 66;
    return;
  }
  // Node.js ignores these signals, and the program would inherit that. A handled signal gets its default effect back.
  for (const signal of ['SIGPIPE', 'SIGXFSZ']) process.on(signal, () => undefined);
  try {
    process.execve(next, [next, ...argv], { ...process.env, [TRIED]: [...tried, next].join(delimiter) });
  } catch (error) {
    process.stderr.write(`seq: cannot run ${next}: ${error.code}\n`);
    process.exit(126);
  }
}

function nextSeq(self, tried) {
  for (const folder of (process.env.PATH ?? '').split(delimiter).filter(Boolean)) {
    const path = join(folder, 'seq');
    if (!tried.includes(path) && isOther(path, self)) return path;
  }
  return null;
}

function isOther(path, self) {
  try {
    const real = realpathSync(path);
    if (real === self || !statSync(real).isFile()) return false;
    accessSync(real, constants.X_OK);
    return !isShim(real);
  } catch {
    return false;
  }
}

/** True for a script that names this package: another copy of it, or a shim that starts it. */
function isShim(path) {
  const file = openSync(path, 'r');
  try {
    const head = Buffer.alloc(4096);
    const text = head.toString('latin1', 0, readSync(file, head, 0, head.length, 0));
    return text.startsWith('#!') && text.includes('seqctl');
  } finally {
    closeSync(file);
  }
}
