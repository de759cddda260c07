// The start of a sequencer whose store has no record for `--again`, from the settings that it has published. Pure.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { blank, seq, type AdviceStep, type Blank } from '../../errors/steps.js';
import { GUARDS, type PublishedSummary } from '../../format/node-records/settings-summary.js';
import { NUMERIC_SETTINGS } from '../../protocol/lane-settings.js';
import { isEagerByDefault } from '../../timings/pace.js';

const FILE_FLAGS = [...GUARDS, 'http-key'];
/** The lane's agreed settings apply without a flag, and may have changed since. */
const OMITTED: readonly string[] = ['id', 'store', 'child', ...NUMERIC_SETTINGS.map(({ flag }) => flag)];

/** File names and the child's command are never published, so they are blanks. */
export function reconstructStart({ id, host, settings, storeDeleted }: PublishedSummary, store: string): AdviceStep {
  const omitted = isEagerByDefault(settings) ? [...OMITTED, 'eager'] : OMITTED;
  const known = Object.entries(settings)
    .filter(([name]) => !omitted.includes(name))
    .map(([name, text]) => [name, flagValue(name, text)] as const);
  const { child, lane = DEFAULT_LANE } = settings;
  const ofChild = child === 'exec' ? { producer: 'exec' } : { apply: child === 'apply' };
  const run = seq('run', { id, store, ...Object.fromEntries(known), ...ofChild });
  const check = storeDeleted
    ? `move the store of ${id} on ${host} back if it still exists`
    : `check that the disk of ${id} on ${host} is mounted`;
  return {
    kind: 'advice',
    text: `${check}, and then start it with the flags that the nodes know`,
    command: { ...run, lane, ...(child !== undefined && { child: [blank('CMD')] }) },
    action: { type: 'start-sequencers', ids: [id] },
  };
}

/** The value of a flag, from the text that was published for it. */
export function flagValue(name: string, text: string): Blank | string | string[] | true {
  if (FILE_FLAGS.includes(name)) return blank('FILE');
  // A long value is published in part.
  if (text.endsWith('...')) return blank('VALUE');
  if (name === 'peer') return text.split(',');
  return text === 'true' || text;
}
