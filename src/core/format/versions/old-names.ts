// Names that the first release had and the second changed. Each works beside its new name, for scripts that were
// written then. They are added here alone, at the edge: the rest of the program, its tables and its help know only the
// new names. The list is closed, because nothing is renamed any more (docs/UPGRADING.md).

interface OldField {
  /** The list or object of `data` that holds the field. '' is `data` itself. */
  within: string;
  old: string;
  now: string;
}

/** By the kind of the answer. A later row sees what an earlier one added. */
const OLD_FIELDS: Readonly<Record<string, readonly OldField[]>> = {
  status: [
    { within: 'sequencers', old: 'lagBlocks', now: 'lag' },
    { within: 'sequencers', old: 'windowWhy', now: 'retentionWhy' },
  ],
  stepdown: [{ within: 'candidates', old: 'lagBlocks', now: 'lag' }],
  history: [
    { within: '', old: 'tenures', now: 'terms' },
    { within: 'tenures', old: 'holder', now: 'leader' },
  ],
  doctor: [
    { within: '', old: 'nodesExamined', now: 'nodesChecked' },
    { within: 'findings', old: 'mend', now: 'fix' },
  ],
  chaos: [{ within: 'counts', old: 'tenures', now: 'terms' }],
  'lab.demo': [{ within: 'comparison', old: 'foreign', now: 'unexpected' }],
};

/** Codes that `seq explain` still knows, with the code that is reported in their place. */
export const OLD_CODES: ReadonlyMap<string, string> = new Map([
  ['CORRUPT', 'DAMAGED'],
  ['HELD_BACK', 'RETRY_BACKOFF'],
  ['MOVED', 'RECONFIGURED'],
  ['WINDOW_CLOSING', 'RETENTION_CLOSING'],
  ['WINDOW_LOST', 'RETENTION_LOST'],
  ['WINDOW_NARROWED', 'RETENTION_NARROWED'],
]);

/** Gauges in seconds that were in milliseconds, under a name that ends with `_ms`. */
const OLD_GAUGES = ['seq_lease', 'seq_loop_age'];

type Fields = Record<string, unknown>;
const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null;

/** A copy of an object, or of each object of a list, that also has the field under its old name. */
function beside(value: unknown, names: Pick<OldField, 'old' | 'now'>): unknown {
  if (Array.isArray(value)) return value.map((entry) => beside(entry, names));
  return isObject(value) && names.now in value ? { ...value, [names.old]: value[names.now] } : value;
}

/** The `data` of an answer with its old fields. */
export function withOldFields(kind: string, data: unknown): unknown {
  return (OLD_FIELDS[kind] ?? []).reduce((whole, field) => {
    if (field.within === '') return beside(whole, field);
    if (!isObject(whole) || !(field.within in whole)) return whole;
    return { ...whole, [field.within]: beside(whole[field.within], field) };
  }, data);
}

/** The same for a line of `-o ndjson`, which is one entry of a list of the answer. */
export function itemWithOldFields(kind: string, item: unknown): unknown {
  return (OLD_FIELDS[kind] ?? []).filter(({ within }) => within !== '').reduce(beside, item);
}

/** The name that a field has today. `--fields` takes an old name for the column of a table too. */
export function newFieldName(kind: string, name: string): string {
  return OLD_FIELDS[kind]?.find(({ old }) => old === name)?.now ?? name;
}

/** A page of metrics with the old gauges at its end. */
export function withOldMetrics(page: string): string {
  const gauges = OLD_GAUGES.map((name) => {
    const samples = [...page.matchAll(new RegExp(`^${name}_seconds(\\{.*\\})? (\\S+)$`, 'gm'))].map(
      ([, labels = '', seconds]) => `${name}_ms${labels} ${Math.round(Number(seconds) * 1e6) / 1e3}\n`,
    );
    if (samples.length === 0) return '';
    return `\n# HELP ${name}_ms Deprecated: use ${name}_seconds\n# TYPE ${name}_ms gauge\n${samples.join('')}`;
  });
  return page + gauges.join('');
}

/** What a bundle says of one node. The first release wrote its probes as `looks`, under the same version. */
export function bundledNode(node: unknown): unknown {
  return isObject(node) && !('probes' in node) ? { ...node, probes: node['looks'] } : node;
}
