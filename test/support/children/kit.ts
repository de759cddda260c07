// Programs that use a kit, each in a project of its own, as a user has it.
import { spawnSync } from 'node:child_process';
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
