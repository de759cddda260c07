// Finds the entries that resemble a free text, such as a message without its code.
import type { Code } from './code.js';

const MAX_RESULTS = 3;
const STOP_WORDS: ReadonlySet<string> = new Set(
  'an and are at be by did do does for from has have in is it its of on or that the there this to was what'.split(' '),
);

/** The distinct words of a text, in lower case and without a plural s. */
function wordsOf(text: string): Set<string> {
  const words = text.toLowerCase().match(/[a-z]{2,}/g) ?? [];
  return new Set(words.filter((word) => !STOP_WORDS.has(word)).map((word) => word.replace(/(?<=...)s$/, '')));
}

/**
 * The best matches first. An entry must contain a third of the words. Rare words count more than common ones, and a
 * word counts most in the name of an entry, especially in a short name.
 */
export function search<Entry extends Code & { code: string }>(text: string, entries: readonly Entry[]): Entry[] {
  const wanted = [...wordsOf(text)];
  const candidates = entries.map((entry) => {
    const name = wordsOf(entry.code);
    const meaning = wordsOf(entry.meaning);
    const causes = wordsOf(entry.causes.join(' '));
    const weights = wanted.map((word) => {
      if (name.has(word)) return 2 + 1 / name.size;
      if (meaning.has(word)) return 1.5;
      return causes.has(word) ? 1 : 0;
    });
    return { entry, weights };
  });
  const rarity = wanted.map((_, index) => {
    const containing = candidates.filter(({ weights }) => weights[index] !== 0).length;
    return Math.log(1 + entries.length / (1 + containing));
  });
  const minWords = Math.max(1, Math.ceil(wanted.length / 3));
  return candidates
    .filter(({ weights }) => weights.filter((weight) => weight > 0).length >= minWords)
    .map(({ entry, weights }) => ({
      entry,
      score: weights.reduce((sum, weight, index) => sum + weight * (rarity[index] ?? 0), 0),
    }))
    .sort((a, b) => b.score - a.score)
    .slice(0, MAX_RESULTS)
    .map(({ entry }) => entry);
}
