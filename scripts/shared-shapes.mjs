// In Node 20, an object literal that begins with a spread and adds a field gets a hidden class of its own each time it
// is made. That takes microseconds, and all code that reads such objects loses its inline caches. An empty spread in
// front means the same and avoids both. Node 24 does not need it. docs/ARCHITECTURE.md says what it buys.

/** For the top of each file that uses it. esbuild would drop a plain `...null`. */
export const NOTHING = 'const seqNothing = null;';

/** Formatted TypeScript, with an empty spread before each spread that opens an object literal. */
export function withSharedShapes(source) {
  return source.replace(/\{(?=\s+\.\.\.[\w({])/g, '{ ...seqNothing,');
}
