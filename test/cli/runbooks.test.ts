// @module-tag slow
// Every command line of docs/RUNBOOKS.md, run against a lab in the state that its page is about. Page and test cannot
// part: test/support/manual/runbooks.ts reads the lines from the Markdown.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { follow, healthy, labDown, labUp, pages, STATES } from '../support/manual/runbooks.js';

beforeAll(labUp, 300_000);
afterAll(labDown, 300_000);

describe('runbooks', () => {
  test('pages: each has its state here, and all four parts', () => {
    expect(pages.map(({ title }) => title)).toEqual(Object.keys(STATES));
    for (const { title, text } of pages)
      expect(
        [...text.matchAll(/^\*\*(See|Confirm|Act|Verify)\./gm)].map((match) => match[1]),
        title,
      ).toEqual(['See', 'Confirm', 'Act', 'Verify']);
  });

  test.each(pages)(
    '$title → seen, confirmed, mended and verified as the page says',
    async (page) => {
      await healthy();
      await STATES[page.title]?.();
      await follow(page);
    },
    300_000,
  );
});
