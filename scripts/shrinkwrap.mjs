// Writes npm-shrinkwrap.json while npm packs, and with `--remove` takes it away again. It is package-lock.json without
// the development packages: npm installs every entry of a package's shrinkwrap, also those. It cannot stay in a clone,
// where npm would prefer it to package-lock.json.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './paths.mjs';

const path = join(root, 'npm-shrinkwrap.json');

if (process.argv.includes('--remove')) rmSync(path, { force: true });
else {
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  delete lock.packages[''].devDependencies;
  const needed = Object.entries(lock.packages).filter(([, { dev, devOptional }]) => !dev && !devOptional);
  writeFileSync(path, `${JSON.stringify({ ...lock, packages: Object.fromEntries(needed) }, null, 2)}\n`);
}
