// dist/THIRD-PARTY-LICENSES.txt: the name, version and licence of each package whose code the build has put into dist/.
// Bundled packages are not in a user's lock file, so this list also tells them which versions they run.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './paths.mjs';
import { writeSbom } from './sbom.mjs';

const PERMISSIVE = /^\(?(MIT|ISC|0BSD|BSD-[23]-Clause|Apache-2\.0|BlueOak-1\.0\.0)( OR .*)?$/;

/** @param {import('esbuild').Metafile[]} metafiles */
export function writeLicences(metafiles, outdir) {
  const folders = metafiles
    .flatMap(({ outputs }) => Object.values(outputs))
    .flatMap(({ inputs }) => Object.keys(inputs))
    .flatMap((input) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(input)?.[0] ?? []);
  const notices = new Set([...new Set(folders)].map((folder) => noticeOf(join(root, folder))));
  writeFileSync(join(outdir, 'THIRD-PARTY-LICENSES.txt'), [...notices].sort().join('\n'));
  writeSbom(new Set(folders), outdir);
}

function noticeOf(folder) {
  const { name, version, license, author } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  if (!PERMISSIVE.test(license)) throw new Error(`${name} has the licence ${license}, and may not be bundled unseen`);
  const texts = readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isFile() && /^(licen[sc]e|notice|copying)/i.test(entry.name))
    .map((entry) => readFileSync(join(folder, entry.name), 'utf8').trim());
  if (texts.length === 0) texts.push(`By ${author?.name ?? author ?? 'its authors'}. The package has no licence file.`);
  return `==== ${name} ${version} (${license})\n\n${texts.join('\n\n')}\n`;
}
