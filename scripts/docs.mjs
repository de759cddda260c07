// `npm run docs`: writes docs/COMMANDS.md from the current manifest, and docs/CODES.md and the glossary from
// src/cli/codes. `npm run build` does this too, and also updates the manifest and the interface list.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codePages } from './code-reference.mjs';
import { commandReference } from './command-reference.mjs';
import { root } from './paths.mjs';

const manifest = JSON.parse(readFileSync(join(root, 'oclif.manifest.json'), 'utf8'));
writeFileSync(join(root, 'docs', 'COMMANDS.md'), commandReference(manifest));
for (const [path, content] of await codePages()) writeFileSync(path, content);
