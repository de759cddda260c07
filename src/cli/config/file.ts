// The config file `$XDG_CONFIG_HOME/seq/config.yaml`: contexts and settings. A file in the current directory is never
// used unless SEQ_CONFIG names it. The file refers to secrets and never stores them.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { advice } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import { configHome } from '../../core/base/home.js';
import { decodeSavedLines } from '../../core/text/saved-text.js';
import { checkFile } from '../support/flags/path-value.js';
import { badConfig } from './config-errors.js';
import type { ConfigFile } from './config-types.js';

export function configPath(env: NodeJS.ProcessEnv = process.env): string {
  if (env['SEQ_CONFIG']) return env['SEQ_CONFIG'];
  return join(configHome(env), 'seq', 'config.yaml');
}

/**
 * Null when there is no file (unless it was named). The file is parsed and checked; yaml and the schema are loaded only
 * when there is a file.
 */
export async function readConfig(path: string, named = Boolean(process.env['SEQ_CONFIG'])): Promise<ConfigFile | null> {
  const text = await readText(path, named);
  return text === null ? null : (await import('./schema.js')).parseConfig(text, path);
}

export async function readText(path: string, named: boolean): Promise<string | null> {
  if (named) checkFile(path, 'SEQ_CONFIG');
  try {
    return decodeSavedLines(await readFile(path));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') {
      if (!named) return null;
      throw new SeqError({
        code: 'CONFIG_NOT_FOUND',
        message: `the config file ${path} does not exist`,
        why: 'SEQ_CONFIG points to this path',
        changed: 'nothing',
        next: [advice('unset SEQ_CONFIG, or create the file with seq context set')],
      });
    }
    throw badConfig(path, `cannot be read (${code})`, {
      why:
        code === 'EACCES'
          ? 'the user of this process has no permission to read the file'
          : 'the operating system returned an error',
      next: [advice(`check the owner and the permissions of ${path} and its directories`)],
    });
  }
}
