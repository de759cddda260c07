// Compares the output that a page shows with what the program prints, and types commands into a real terminal.
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bin, environment } from '../spawn-seq.js';
import { Terminal } from './tmux.js';

/** An environment with `seq` on PATH. On a busy machine a healthy node must not look silent. */
export function shellEnvironment(home: string): NodeJS.ProcessEnv {
  mkdirSync(join(home, 'bin'), { recursive: true });
  const program = join(home, 'bin', 'seq');
  writeFileSync(program, `#!/bin/sh\nexec "${process.execPath}" "${bin}" "$@"\n`);
  chmodSync(program, 0o755);
  return environment(home, { PATH: `${join(home, 'bin')}:${process.env['PATH']}`, SEQ_NODE_TIMEOUT: '700ms' });
}

/** Numbers, hashes, line breaks and the winner of an election differ from run to run. */
function normalised(text: string): string {
  return text
    .replace(/\b[0-9a-f]{6,}\b/g, '#')
    .replace(/(?<![a-z])\d+(\.\d+)?/g, '#')
    .replace(/\bseq-[ab]\b/g, 'seq-#')
    .replace(/\s+/g, ' ')
    .trim();
}

/** The lines of `shown` that `printed` does not contain in this order. `…` stands for text that the page leaves out. */
export function missingLines(shown: string, printed: string): string[] {
  const text = normalised(printed);
  let from = 0;
  return shown.split(/[\n…]/).filter((line) => {
    const at = text.indexOf(normalised(line), from);
    if (at >= 0) from = at + normalised(line).length;
    return at < 0;
  });
}

/** The lines that a command leaves on a terminal of 80 columns. It confirms a plan by typing its digest. */
export async function onTerminal(home: string, line: string): Promise<string[]> {
  const terminal = new Terminal(80, 200, { ...shellEnvironment(home), LANG: 'C.UTF-8' }, home);
  try {
    await terminal.until('a prompt', (screen) => screen[0]?.trim() === '$');
    terminal.type(line);
    let isConfirmed = false;
    return await terminal.until(line, (screen) => {
      const lines = screen.join('\n').trimEnd().split('\n');
      const digest = /type ([0-9a-f]{8}) to confirm:$/.exec(lines.join(' ').replace(/\s+/g, ' '))?.[1];
      if (digest !== undefined && !isConfirmed) terminal.type(digest);
      isConfirmed ||= digest !== undefined;
      return lines.length > 1 && lines.at(-1) === '$' && lines.slice(1, -1);
    });
  } finally {
    terminal.close();
  }
}
