import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './paths.mjs';

/** These need a terminal, or real processes of their own. */
const LEFT_OUT = /^(lab|completion|watch|chaos|bench)\b/;

/** The files in src/commands that the rehearsal runs. */
export const REHEARSED_COMMANDS = readdirSync(join(root, 'src/commands'), { recursive: true, encoding: 'utf8' }).filter(
  (file) => file.endsWith('.ts') && !LEFT_OUT.test(file),
);
