import type { AnyResult } from '../../../src/cli/present/result.js';
import { renderParts } from '../../../src/cli/present/text.js';

/** What a command prints on stdout for this result. */
export function renderText(result: AnyResult, style: Parameters<typeof renderParts>[1]): string {
  const { head, body } = renderParts(result, style, []);
  return head + body;
}
