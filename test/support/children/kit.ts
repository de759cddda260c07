// Programs that use a kit, each in a project of its own, as a user has it.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { newHome, root } from '../spawn-seq.js';

export const PYTHON = spawnSync('python3', ['-c', 'import sys; sys.exit(sys.version_info < (3, 10))']).status === 0;

/** The command that runs `source`. `serve` is imported in front of it, unless it does that itself. */
export function kitProgram(language: 'js' | 'ts' | 'py', source: string): string[] {
  const project = newHome();
  const file = join(project, language === 'py' ? 'app.py' : `app.m${language}`);
  const head = language === 'py' ? 'from seqapp import serve\n' : "import { serve } from 'seqctl/app';\n";
  writeFileSync(file, source.includes(head) ? source : head + source);
  if (language === 'py') {
    copyFileSync(join(root, 'examples/seqapp.py'), join(project, 'seqapp.py'));
    return ['python3', file];
  }
  mkdirSync(join(project, 'node_modules'));
  symlinkSync(root, join(project, 'node_modules/seqctl'));
  return [process.execPath, file];
}

interface Said {
  code: number | null;
  replies: Record<string, any>[];
  stderr: string;
}

/** Sends all messages as `seq` would, and returns when the program has ended. */
export async function talk([command, ...args]: string[], messages: object[], features = ''): Promise<Said> {
  const env = { ...process.env, SEQUENCER_PROTOCOL: '2', SEQUENCER_FEATURES: features, PYTHONDONTWRITEBYTECODE: '1' };
  const child = spawn(command!, args, { env });
  const text = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (chunk: string) => (text[name] += chunk));
  child.stdin.on('error', () => {});
  child.stdin.end(messages.map((message) => `${JSON.stringify({ lane: '', ...message })}\n`).join(''));
  const [code] = await once(child, 'close');
  const lines = text.stdout.split('\n').slice(0, -1);
  return { code, replies: lines.map((line) => JSON.parse(line)), stderr: text.stderr };
}
