// Runs command lines one after the other, as a reader of a page would.
import { newHome, runUnchecked, type RunOptions } from './spawn-seq.js';

export interface Case {
  argv: string[];
  env?: Record<string, string>;
}
export interface Answer {
  argv: string[];
  code: number;
  stdout: string;
  stderr: string;
}

/** Each of these words stands for the last value that an earlier command printed after the flag. */
const PLACEHOLDERS = { DIGEST: /--confirm ([0-9a-f]{8,})/, HASH: /--choose-block ([0-9a-f]{8,})/ };
const TIMEOUT_MS = 290_000;

/** The answers in the order of the cases. Rejects if a command is killed or does not end. */
export async function runBatch(home: string, cases: readonly Case[], options: RunOptions = {}): Promise<Answer[]> {
  const cwd = newHome();
  const printed = new Map<string, string | undefined>();
  const answers: Answer[] = [];
  for (const { argv, env = {} } of cases) {
    const words = argv.map((word) => printed.get(word) ?? word);
    const { code, signal, stdout, stderr } = await runUnchecked(home, words, {
      env,
      cwd,
      limitMs: TIMEOUT_MS,
      ...options,
    });
    if (code === null) throw new Error(`seq ${argv.join(' ')} ended with ${signal}\n${stderr.slice(-2000)}`);
    for (const [name, pattern] of Object.entries(PLACEHOLDERS))
      printed.set(name, pattern.exec(stdout)?.[1] ?? printed.get(name));
    answers.push({ argv, code, stdout, stderr });
  }
  return answers;
}
