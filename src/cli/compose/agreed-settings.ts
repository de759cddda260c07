// The settings that decide what a block means: the de-duplication window, how many keys it holds, the largest block,
// and the producer of the lane. They are part of the cluster's configuration, so that every sequencer uses the same
// values (docs/PROTOCOL.md section 10). With two different windows an item could be sequenced twice after a hand-over.
import { seq } from '../../core/base/steps.js';
import { DEFAULT_LIMITS, MAX_BLOCK_BYTES } from '../../core/base/config.js';
import { AGREED_PRODUCERS, producerText } from '../../core/protocol/producers.js';
import { SeqError } from '../../core/base/errors.js';
import { FORMAT_LEVEL } from '../../core/format/level.js';
import { DEFAULT_AGREED, newest, type AgreedSettings } from '../../core/protocol/configuration.js';
import { settingsFrom, workingSettings, type ChosenSettings } from '../../core/protocol/open-settings.js';
import { otherProducer, otherSettings } from '../../core/lane/fatal-error.js';
import type { NodeView } from '../../core/protocol/types.js';
import { asChoice, asCount, asDuration, asSize, type Setting } from '../config/settings.js';
import { formatDuration, formatSize } from '../support/units.js';

export interface AgreedGiven {
  keepMs: Setting<number>;
  keepItems: Setting<number>;
  maxBlockBytes: Setting<number>;
  /** As a lane agrees on it. '': nobody says. */
  producer: Setting<string>;
}

const COUNTS = [
  { name: 'dedupMs', key: 'keepMs', flag: 'dedup-window', what: 'de-duplication window', text: formatDuration },
  { name: 'dedupItems', key: 'keepItems', flag: 'dedup-items', what: 'number of remembered keys', text: String },
  { name: 'maxBlockBytes', key: 'maxBlockBytes', flag: 'max-block-bytes', what: 'largest block', text: formatSize },
] as const;

const asProducer = asChoice(['', 'batch', 'exec'] as const);

type Get = <T>(flag: string, parse: (text: string, what: string) => T, fallback: T) => Setting<T>;

/** `producer`: the one that is meant when none is named. */
export function agreedGiven(get: Get, producer: '' | 'batch' | 'exec' = ''): AgreedGiven {
  const named = get('producer', asProducer, producer);
  const given = {
    keepMs: get('dedup-window', asDuration, DEFAULT_AGREED.dedupMs),
    keepItems: get('dedup-items', asCount, DEFAULT_AGREED.dedupItems),
    maxBlockBytes: get('max-block-bytes', asSize, DEFAULT_LIMITS.maxBlockBytes),
    producer: { ...named, value: named.value === '' ? '' : AGREED_PRODUCERS[named.value] },
  };
  const { value } = given.maxBlockBytes;
  if (value < 1024 || value > MAX_BLOCK_BYTES)
    throw new SeqError({
      code: 'BAD_BLOCK_SIZE',
      message: `--max-block-bytes is ${value}; it must be between 1KiB and 16MiB`,
      why: 'a block has to fit into one write within the node timeout',
      changed: 'nothing',
      next: [seq('run', { help: true })],
    });
  return given;
}

/** The values that were named by a flag, a variable or a file. */
export function chosenSettings({ keepMs, keepItems, maxBlockBytes }: AgreedGiven): ChosenSettings {
  return {
    ...(keepMs.origin !== 'default' && { dedupMs: keepMs.value }),
    ...(keepItems.origin !== 'default' && { dedupItems: keepItems.value }),
    ...(maxBlockBytes.origin !== 'default' && { maxBlockBytes: maxBlockBytes.value }),
  };
}

/** The settings that a new cluster starts with. */
export function firstSettings(given: AgreedGiven): AgreedSettings {
  return { ...settingsFrom(chosenSettings(given)), producer: given.producer.value, level: FORMAT_LEVEL };
}

/**
 * The settings by which a sequencer starts on these nodes. Throws SETTINGS_DIFFER when the cluster has agreed on
 * another value than one that is given here. `adoptProducer`: the lane takes the producer of this sequencer.
 */
export function agreedBy(
  given: AgreedGiven,
  views: readonly Pick<NodeView, 'config'>[],
  adoptProducer: boolean,
): AgreedSettings {
  const agreed = newest(...views.map(({ config }) => config))?.settings ?? null;
  const chosen = chosenSettings(given);
  const working = workingSettings(agreed, chosen);
  const differing = COUNTS.filter(({ name }) => (chosen[name] ?? working[name]) !== working[name]);
  if (differing.length > 0)
    throw otherSettings(
      differing
        .map(
          ({ name, key, what, text }) =>
            `the ${what} is ${text(working[name])} in this cluster, ` +
            `and ${text(given[key].value)} by ${given[key].from}`,
        )
        .join('; '),
      flagsOf(differing, given),
    );
  if (agreed !== null && !adoptProducer) refuseProducer(given.producer, agreed.producer);
  return { ...(agreed ?? firstSettings(given)), ...working };
}

/** What `--adopt-nodes` agrees on by default. '' when every setting was named. */
export function adoptedDefaults(given: AgreedGiven): string {
  const defaults = COUNTS.filter(({ key }) => given[key].origin === 'default');
  if (defaults.length === 0) return '';
  return (
    `it adopts the nodes with the defaults ${flagsOf(defaults, given)}. If the former sequencers ran with other ` +
    'values, name them: keys that leave a shorter window are sequenced again'
  );
}

function flagsOf(counts: readonly (typeof COUNTS)[number][], given: AgreedGiven): string {
  return counts.map(({ key, flag, text }) => `--${flag} ${text(given[key].value)}`).join(' ');
}

/** A sequencer always has a producer, so it is compared also when nobody named one. */
function refuseProducer({ value, from, origin }: Setting<string>, agreed: string): void {
  if (value === '' || agreed === '' || value === agreed) return;
  throw otherProducer(
    `the producer of this lane is ${producerText(agreed)}, and ${producerText(value)} ` +
      (origin === 'default' ? 'by what this sequencer was started with' : `by ${from}`),
  );
}
