// What 0.9.0 had and this release removes on purpose. A pattern matches a line that a surface test reports as lost:
// `SUBJECT | FACT`, or `SUBJECT | is gone`. Each removal needs an upgrade step in the changelog.
export const REMOVED: readonly RegExp[] = [
  // Commands. The live surface names them as they are typed.
  /^command (completion ids|store downgrade) \| is gone$/,
  /^application: seq store downgrade .*\| is gone$/,

  // Flags and their variables.
  /^command run \| --adopt-nodes$/,
  /^variables( of flags)? \| SEQ_ADOPT_NODES$/,
  /^variables \| SEQ_DISABLE$/,

  // Fields of the output. A child's arguments stay on its host.
  /\.child\.failure\.replay\.command\b/,

  // Exports and files of the package.
  /^(import|types of) seqctl\/dist\/index\.js \| is gone$/,
  /^import seqctl \| (blockHash|genesisHash|makeBlock|quorumOf|checkTiming|usableLeaseMs|invariant|InvariantError)$/,
  /^import seqctl \| (DEFAULT_LIMITS|DEFAULT_TIMING|EXIT|MAX_BLOCK_BYTES|MIB)$/,
  /^(schema |importable files \| schemas\/)(completion\.ids|foreign\.\w+|store\.downgrade)\.json/,

  // Codes and metrics.
  /^error codes \| (CORRUPT|HELD_BACK|MOVED|STORE_TRIMMED|WINDOW_CLOSING|WINDOW_LOST|WINDOW_NARROWED)$/,
  / metrics \| seq_(lease|loop_age)_ms\b/,

  // JSON fields that were aliases.
  /(schema |seq )(status|watch|stepdown)\b.* \| \S*\.(sequencers|candidates)\[\]\.(lagBlocks|windowWhy)\b/,
  /(schema |seq )(history|chaos)\b.* \| (\.data|\.counts)?\.(tenures|holder)\b/,
  /(schema |seq )doctor\b.* \| \S*\.(nodesExamined|mend)\b/,
  /^schema lab\.demo\.json \| \.comparison\.foreign\b/,

  // JSON fields that the schemas marked as internal.
  /(schema (fuel\.)?|seq )status\b.* \| (\.data)?\.(configured|answered)\b/,
  /(schema |seq )status\b.* \| (\.data)?\.(locksOnly|heldOn|autoRecover|untoldFailures|serviceFindings)\b/,
  /(schema |seq )(status|watch)\b.* \| \S*\.(absent|untoldFailures)\[\]\.(lastWord|lanes|storeCluster)\b/,
  /(schema |seq )(status|watch)\b.* \| \S*\.sequencers\[\]\.(lanes|margin|overBound|readmit|restMs|stranded|unreached)\b/,
  /(schema |seq )(status|watch)\b.* \| \S*\.sequencers\[\]\.child\.failure\.isPoison\b/,
];
