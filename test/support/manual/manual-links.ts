// Resolves links into the manual as GitHub does.
import { existsSync, readFileSync } from 'node:fs';

export const withoutCodeBlocks = (file: string): string => readFileSync(file, 'utf8').replace(/^```[\s\S]*?^```/gm, '');

export const headingAnchor = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');

/** The anchors of a page's headings, and the explicit ones. */
function anchorsOf(file: string): string[] {
  return [...withoutCodeBlocks(file).matchAll(/^#+ (.*)$|<a id="(.*?)">/gm)].map(
    ([, heading = '', id]) => id ?? headingAnchor(heading),
  );
}

export const linkExists = (file: string, anchor: string | undefined): boolean =>
  existsSync(file) && (anchor === undefined || anchorsOf(file).includes(anchor));
