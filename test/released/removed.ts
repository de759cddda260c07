// What 1.0.0 had and this release removes on purpose. A pattern matches a line that a surface test reports as lost:
// `SUBJECT | FACT`, or `SUBJECT | is gone`. Each removal needs an upgrade step in the changelog.
export const REMOVED: readonly RegExp[] = [
  // No sequencer or command of 1.0.0 reports these codes.
  /^error codes \| (RESULT_REWRITTEN|STORE_OF_FLEET)$/,
];
