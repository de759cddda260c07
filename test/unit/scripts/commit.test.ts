// @module-tag slow
// Which edits make the recorded runs of docs/PROOF.md due again? It needs git, which the quick tests do not.
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hasChangedSince } from '../../../scripts/commit.mjs';

test.each([
  ['// old', '// new', false],
  ['  /** Old. */', '  /** New. */', false],
  ['/**\n * Old.\n */', '/**\n * New,\n * and longer.\n */', false],
  ['  "version": "1"', '  "version": "2"', false],
  ['f(1); // same', 'f(2); // same', true],
  ['/** Same. */ f(1) /** Same. */', '/** Same. */ f(2) /** Same. */', true],
  ['  *old() {', '  *renamed() {', true],
  ['f(1);', '// f(1);', true],
  ['// old\nf(1);', '// new\nf(2);', true],
])('evidence: %j becomes %j → the runs are due: %s', (before, after, isDue) => {
  using clone = mkdtempDisposableSync(join(tmpdir(), 'seq-evidence-'));
  const git = (...args: string[]) => execFileSync('git', args, { cwd: clone.path, encoding: 'utf8', stdio: 'pipe' });
  git('init');
  writeFileSync(join(clone.path, 'a.ts'), `${before}\n`);
  git('add', 'a.ts');
  writeFileSync(join(clone.path, 'a.ts'), `${after}\n`);
  expect(hasChangedSince(git('write-tree').trim(), ['a.ts'], clone.path)).toBe(isDue);
});
