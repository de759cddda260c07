// @module-tag slow
// Installed alerts, service files and programs outlive their manual, so today's manual keeps every page and section
// that they name. When this fails, put the page back, or add `<a id="…"></a>` where the section went.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../scripts/releases.mjs';
import { headingAnchor, linkExists } from '../support/manual/manual-links.js';
import { environment, newHome, root } from '../support/spawn-seq.js';

/** `docs/PAGE.md`, alone or as `"Section" in docs/PAGE.md`, `docs/PAGE.md#anchor` or `docs/PAGE.md, "Section"`. */
const MENTION = /(?:"([\w -]+)" in )?(?<![\w-])docs\/([A-Z-]+\.md)(?:#([\w-]+)|, "([\w -]+)")?/g;
const home = newHome();

function linksInFiles(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(js|json)$/.test(name))
    .flatMap((name) => [...readFileSync(join(folder, name), 'utf8').matchAll(MENTION)])
    .map(([, before, page = '', anchor, after]) => {
      const section = before ?? anchor ?? after;
      return section === undefined ? page : `${page}#${headingAnchor(section)}`;
    });
}

/** The anchors of alerts are computed, so the program has to print them. */
function linksInAlerts(program: string): string[] {
  const argv = [join(program, 'bin/run.js'), 'alerts', 'print'];
  const rules = execFileSync(process.execPath, argv, { env: environment(home), encoding: 'utf8' });
  return rules.match(/[A-Z-]+\.md#[\w-]+/g) ?? [];
}

function isBroken(link: string): boolean {
  const [page = '', anchor] = link.split('#');
  return !linkExists(join(root, 'docs', page), anchor);
}

test.each(['the previous release', 'this build'])(
  'manual: the links of %s → all exist',
  { timeout: 600_000 },
  (release) => {
    const program = release === 'the previous release' ? builtRelease(PREVIOUS) : root;
    const links = new Set([
      ...linksInFiles(join(program, 'dist')),
      ...linksInFiles(join(program, 'schemas')),
      ...linksInAlerts(program),
    ]);
    expect(links).toContain('PROTOCOL.md');
    expect(links).toContain('RUNBOOKS.md#no-leader');
    expect([...links].filter(isBroken)).toEqual([]);
  },
);
