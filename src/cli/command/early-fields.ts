// Checks --fields before a command runs, if its result would come too late for that: after a change, or never.
import type { Kind } from '../output/outputs.js';
import { requireDeclaredFields } from '../support/flags/declared-fields.js';
import type { AnyResult } from '../present/result.js';
import type { OutputFormat } from '../support/flags/flags.js';
import { requireKnownFields } from '../support/flags/known-fields.js';

interface EarlyOutput {
  /** In the text formats: the columns of its main table, or the names of its facts, in any outcome. */
  names: readonly string[];
  /** `-o ndjson` prints a list without the envelope. */
  hasLines?: true;
  /** The kind that it has instead with --lanes. */
  withLanes?: Kind;
}

/** The values of a command's flags and arguments. */
type Given = Readonly<Record<string, unknown>>;

const NO_NAMES: EarlyOutput = { names: [] };
const LANE_STATES = ['state', 'count', 'lanes', 'what'];
const MEMBERS: EarlyOutput = {
  names: ['change', 'members', 'quorum', 'margin', 'noted', 'server', ...LANE_STATES],
  withLanes: 'lanes.change',
};
const PLACEMENT: EarlyOutput = { names: ['lane', 'from', 'to', 'pinned', 'group'] };
const REPAIR_STEPS = ['node', 'step', 'class', 'blocks', 'writes', 'removes', 'removed', 'why'];
const REPAIR: EarlyOutput = { names: REPAIR_STEPS, withLanes: 'lanes' };

const EARLY_OUTPUTS: Partial<Record<Kind, EarlyOutput>> = {
  'backup.create': { names: ['lane', 'height', 'addedBlocks', 'addedBytes'] },
  'backup.drill': { names: ['lane', 'heightFrom', 'height', 'reachesTo', 'compared', 'result'] },
  'backup.prune': { names: ['lane', 'heightFrom', 'height', 'expiredBlocks', 'expiredSnapshots', 'keptFor'] },
  'backup.restore': { names: ['lane', 'cluster', 'heightFrom', 'height', 'snapshotHeight'] },
  bench: { names: ['what', 'n', 'p50', 'p95', 'p99', 'max', 'note'] },
  chaos: { names: ['fault', 'injected', 'skipped', 'why'] },
  'cluster.init': { names: ['node', 'before', 'url', 'version', 'run'] },
  'cluster.recover': { names: ['node', 'action', 'finding', 'url', ...LANE_STATES], withLanes: 'lanes.change' },
  'cluster.resize': MEMBERS,
  'cluster.set': MEMBERS,
  'cluster.upgrade': { names: LANE_STATES },
  'context.rm': { names: ['removed'] },
  'context.set': { names: ['created', 'changed', 'nodes', 'current'] },
  'context.use': { names: ['current'] },
  cordon: { names: ['cordoned', 'uncordoned', 'handed over'] },
  'epoch.heal': { names: ['epoch', 'digest'], withLanes: 'lanes' },
  hold: { names: ['hold', 'replaces', 'meanwhile'] },
  'lab.demo': { names: [], withLanes: 'lab.demo.lanes' },
  'lab.demo.lanes': NO_NAMES,
  'lab.down': NO_NAMES,
  'lab.kill': NO_NAMES,
  'lab.logs': { names: [], hasLines: true },
  'lab.pause': NO_NAMES,
  'lab.scenario': NO_NAMES,
  'lab.start': NO_NAMES,
  'lab.unpause': NO_NAMES,
  'lab.up': { names: ['name', 'kind', 'state', 'pid', 'port', 'url'] },
  'lab.wipe': NO_NAMES,
  'lane.add': { names: ['lane', 'how'], hasLines: true },
  'lane.balance': { names: ['id', 'group', 'capacity', 'before', 'after'] },
  'lane.drain': { names: ['stays', 'draining', 'ended', 'successors', 'remaining'] },
  'lane.freeze': { names: ['lane', 'state', 'height', 'since', 'until', 'reason'], hasLines: true },
  'lane.move': PLACEMENT,
  'lane.pin': PLACEMENT,
  'lane.rm': { names: ['lane', 'state', 'height', 'leader'] },
  'lane.unpin': PLACEMENT,
  lanes: { names: ['lane', 'verdict', 'code', 'reason'], hasLines: true },
  'lanes.change': { names: LANE_STATES },
  lock: NO_NAMES,
  'node.admit': { names: ['node', 'before', 'waitedMs', 'head', 'admitted', 'leader', 'margin', ...LANE_STATES] },
  'node.replace': { names: ['node', 'old', 'new', 'margin', 'admitted', ...LANE_STATES], withLanes: 'lanes.change' },
  repair: REPAIR,
  'repair.apply': REPAIR,
  'repair.undo': { names: REPAIR_STEPS },
  resume: { names: ['hold'] },
  rollout: { names: ['step', 'id', 'role', 'command', 'done', 'left', 'uncordoned'] },
  run: NO_NAMES,
  snapshot: { names: ['sequencer', 'lane', 'height', 'files', 'bytes', 'digest', 'url', 'version'] },
  stepdown: { names: ['leader', 'epoch', 'committed', 'gap'] },
  'stepdown.revoke': { names: ['node', 'holder', 'why'] },
  'store.forget': {
    names: ['store', 'sequencer', 'state', 'host', 'dir', 'stopped sequencers', 'sequencers wait for'],
  },
  'stream.export': { names: ['node', 'answered', 'copies', 'damaged'], hasLines: true, withLanes: 'lanes' },
  submit: {
    names: [
      'items',
      'sequenced now',
      'there before',
      'first',
      'last',
      'rate',
      'retries',
      'resent and recognised',
      'keys',
    ],
  },
};

/** Throws a usage error. Returns false if the command only reads, so that its result can be checked instead. */
export function checkFieldsEarly(own: Kind, fields: readonly string[], format: OutputFormat, given: Given): boolean {
  const kinds = possibleKinds(own, given);
  const outputs = kinds.flatMap((kind) => EARLY_OUTPUTS[kind] ?? []);
  if (outputs.length === 0) return false;
  // `submit --results` prints results in place of the summary.
  const hasResults = Boolean(given['results']);
  if (given['follow']) requireKnownFields(fields, []);
  else if (format === 'json' || format === 'yaml') requireDeclaredFields(fields, kinds, 'data');
  else if (format === 'ndjson')
    requireDeclaredFields(fields, kinds, hasResults || outputs[0]!.hasLines ? 'line' : 'data');
  else requireKnownFields(fields, hasResults ? [] : outputs.flatMap(({ names }) => names));
  return true;
}

/** For a command that only reads. The renderer checks the columns of the text formats. */
export function checkFieldsOfResult(
  kind: Kind,
  fields: readonly string[],
  format: OutputFormat,
  result: AnyResult,
): void {
  if (result.texts?.[format] !== undefined) requireKnownFields(fields, []);
  else if (format === 'json' || format === 'yaml' || format === 'ndjson')
    requireDeclaredFields(fields, [kind], format === 'ndjson' && result.items ? 'line' : 'data');
}

function possibleKinds(own: Kind, given: Given): Kind[] {
  const isListing = own === 'lab.scenario' && given['name'] === undefined;
  if (given['dry-run'] || isListing) return [];
  if (own === 'stepdown' && given['revoke']) return [own, 'stepdown.revoke'];
  return [(given['lanes'] === undefined ? undefined : EARLY_OUTPUTS[own]?.withLanes) ?? own];
}
