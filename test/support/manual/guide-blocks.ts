// Reads the commands from the code blocks of the guides.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../spawn-seq.js';

/** Generated references, and pages that record how something was measured. */
const NOT_GUIDES = ['COMMANDS.md', 'CODES.md', 'SETTINGS.md', 'BENCHMARKS.md', 'PROOF.md'];

export const GUIDES = [
  'README.md',
  'examples/README.md',
  ...readdirSync(join(root, 'docs'))
    .filter((name) => name.endsWith('.md') && !NOT_GUIDES.includes(name))
    .map((name) => `docs/${name}`),
];

export interface Command {
  /** Without comments. It may have several lines. */
  text: string;
  /** The output that a transcript shows below the command. */
  shown: string;
}

export interface Block {
  page: string;
  /** The nearest heading above the block. */
  heading: string;
  language: string;
  body: string;
  commands: Command[];
}

export const runsSeq = ({ text }: Command): boolean => /(^|[\s|(;&])seq(ctl)? ([a-z]|--|-c )/.test(text);

const withoutComments = (text: string): string => text.replace(/(^|\s+)# .*/gm, '').trim();

function commandsIn(language: string, body: string): Command[] {
  if (/^\$ /m.test(body))
    return body
      .split(/^\$ /m)
      .slice(1)
      .map((step) => step.split('\n'))
      .map(([line, ...shown]) => ({ text: withoutComments(line!), shown: shown.join('\n') }));
  if (!/^(sh|bash|shell)$/.test(language) && !/^seq [a-z]/m.test(body)) return [];
  // Indented lines and `done` continue the command above them.
  return body
    .split(/\n(?! |done\b)/)
    .map((text) => ({ text: withoutComments(text), shown: '' }))
    .filter(({ text }) => text !== '');
}

export function blocksIn(page: string, markdown = readFileSync(join(root, page), 'utf8')): Block[] {
  let heading = '';
  return [...markdown.matchAll(/^#+ ([^\n]*)$|^( *)```(\w*)\n(.*?)^ *```/gms)].flatMap(
    ([, title, indent, language, indented]) => {
      heading = title ?? heading;
      if (title !== undefined) return [];
      const body = indented!.replace(new RegExp(`^${indent}`, 'gm'), '');
      return { page, heading, language: language!, body, commands: commandsIn(language!, body) };
    },
  );
}

/** The one block of a page that contains this text. */
export function blockWith(page: string, text: string): Block {
  const found = blocksIn(page).filter(({ body }) => body.includes(text));
  if (found.length !== 1) throw new Error(`${page} has ${found.length} code blocks with '${text}'`);
  return found[0]!;
}
