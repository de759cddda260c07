// @module-tag slow
// Every command line of docs/RUNBOOKS.md, run against a lab in the state that its page is about. Page and test cannot
// part: test/support/manual/runbooks.ts reads the lines from the Markdown.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { follow, healthy, labDown, labUp, pages, STATES } from '../support/manual/runbooks.js';

beforeAll(labUp, 300_000);
afterAll(labDown, 300_000);

describe('runbooks', () => {
  test('pages: each has its state here', () => {
    expect(pages.map(({ title }) => title)).toEqual(Object.keys(STATES));
  });

  test.each(pages)(
    '$title → every command does what the page says',
    async (page) => {
      await healthy();
      await STATES[page.title]?.();
      await follow(page);
    },
    300_000,
  );
});
