// dist/sbom.cdx.json: a CycloneDX list of the packages that are bundled into dist/, and of those that npm installs beside
// it. `npm sbom` cannot make it, because most bundled packages are development dependencies. It has no timestamp, so
// that a build is reproducible.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './paths.mjs';

/** @param {ReadonlySet<string>} bundled the folders of the bundled packages, such as `node_modules/zod` */
export function writeSbom(bundled, outdir) {
  const { packages } = readJson('package-lock.json');
  const isInstalled = (folder) =>
    folder !== '' && folder in packages && !packages[folder].dev && !packages[folder].devOptional;
  const components = new Map();
  for (const folder of new Set([...bundled, ...Object.keys(packages).filter(isInstalled)])) {
    // The lock file also names the binaries of other platforms, which are not on this disk.
    const about = bundled.has(folder) ? readJson(folder, 'package.json') : packages[folder];
    const component = componentOf({ name: folder.split('node_modules/').at(-1), ...about });
    const ways = [...(bundled.has(folder) ? ['bundled'] : []), ...(isInstalled(folder) ? ['installed'] : [])];
    const known = components.get(component.purl)?.properties.map(({ value }) => value) ?? [];
    const properties = [...new Set([...known, ...ways])].map((value) => ({ name: 'seq:delivery', value }));
    components.set(component.purl, { ...component, properties });
  }
  const sbom = {
    $schema: 'http://cyclonedx.org/schema/bom-1.5.schema.json',
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { ...componentOf(readJson('package.json')), type: 'application' } },
    components: [...components.keys()].sort().map((purl) => components.get(purl)),
  };
  writeFileSync(join(outdir, 'sbom.cdx.json'), `${JSON.stringify(sbom, null, 1)}\n`);
}

function componentOf({ name, version, license }) {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return {
    type: 'library',
    'bom-ref': purl,
    name,
    version,
    purl,
    ...(license && { licenses: [{ expression: license }] }),
  };
}

function readJson(...path) {
  return JSON.parse(readFileSync(join(root, ...path), 'utf8'));
}
