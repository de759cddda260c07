// Reads the scripts of lua/. A Redis script cannot import, so a line `-- include common/NAME.lua` stands for a shared
// passage. The build writes whole scripts to dist/lua/; code that runs from the sources expands them here.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { InvariantError } from '../../core/errors/errors.js';

const INCLUDE = /^( *)-- include common\/(\w+)\.lua$/gm;

/** The nearest lua/ above this file: dist/lua/ in the built program, lua/ in the sources. */
export function luaDirectory(): string {
  let dir = dirname(fileURLToPath(import.meta.url));
  for (let up = 0; up < 6; up += 1) {
    if (existsSync(join(dir, 'lua', 'write_block.lua'))) return join(dir, 'lua');
    dir = dirname(dir);
  }
  throw new InvariantError('the package is incomplete: its lua/ directory is missing');
}

/** The script as Redis gets it. Each shared passage stands between two marks, by which each_lane finds it. */
export function wholeScript(name: string, directory: string = luaDirectory()): string {
  return readFileSync(join(directory, `${name}.lua`), 'utf8').replace(INCLUDE, (_, indent: string, file: string) => {
    const passage = readFileSync(join(directory, 'common', `${file}.lua`), 'utf8');
    return `-- common: ${file.replaceAll('_', ' ')}\n${passage}-- end common`.replace(/^(?=.)/gm, indent);
  });
}
