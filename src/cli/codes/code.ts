// One entry of the catalogue behind `seq explain`.
export interface Code {
  /** What it means. docs/CODES.md shows only the first sentence, so that one must define the code by itself. */
  meaning: string;
  causes: string[];
  /** What to do; commands where there are any. */
  todo: string[];
}

/** One entry of the glossary. */
export interface Term {
  name: string;
  /** Other names that `seq explain` accepts: synonyms, column headings and inflections. Regular plurals need none. */
  aliases: string[];
  meaning: string;
  /** Commands and pages that show or describe it. */
  see: string[];
}

/** `names` is the name of the term, followed by its aliases, separated by commas. */
export function term(names: string, meaning: string, ...see: string[]): Term {
  const [name = '', ...aliases] = names.split(', ');
  return { name, aliases, meaning, see: see.length > 0 ? see : ['docs/CONCEPTS.md'] };
}
