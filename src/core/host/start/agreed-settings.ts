// The settings that decide what a block means: the de-duplication window, how many keys it holds, the largest block,
// and the producer of the lane. They are part of the cluster's configuration, so that every sequencer uses the same
// values (docs/PROTOCOL.md section 10). With two different windows an item could be sequenced twice after a hand-over.
import { formatSettingValue } from '../../text/setting-text.js';
import { NUMERIC_SETTINGS, type NamedNumericSetting, type NumericName } from '../../protocol/lane-settings.js';
import { producerText } from '../../protocol/producers.js';
import { FORMAT_LEVEL } from '../../format/versions/level.js';
import { newest, type AgreedSettings } from '../../protocol/configuration.js';
import { settingsFrom, workingSettings, type ChosenSettings } from '../../protocol/open-settings.js';
import { otherProducer, otherSettings } from '../../lane/fatal-error.js';
import type { NodeView } from '../../protocol/types.js';

interface Given<T> {
  value: T;
  origin: 'flag' | 'environment' | 'context' | 'config file' | 'default';
  /** The exact origin: `--dedup-window`, `context lab`, a path. */
  from: string;
  /** It comes from the record of the last start, so it yields to a value that the lane has agreed on since. */
  isRepeated?: true;
}

export interface AgreedGiven extends Record<NumericName, Given<number>> {
  /** As a lane agrees on it. '': nobody says. */
  producer: Given<string>;
}

/** The values that were named by a flag, a variable or a file. */
export function chosenSettings(given: AgreedGiven): ChosenSettings {
  const named = NUMERIC_SETTINGS.filter(({ name }) => given[name].origin !== 'default');
  const values = Object.fromEntries(named.map(({ name }) => [name, given[name].value]));
  const repeated = named.flatMap(({ name }) => (given[name].isRepeated ? name : []));
  return { ...values, ...(repeated.length > 0 && { repeated }) };
}

/** One warning for each repeated value that has yielded to the agreed one. */
export function outdatedWarnings(given: AgreedGiven, agreed: AgreedSettings): string[] {
  return NUMERIC_SETTINGS.filter(({ name }) => given[name].isRepeated && given[name].value !== agreed[name]).map(
    (one) =>
      `the last start had ${flagsOf([one], given)}, but the cluster has since agreed on ` +
      `${formatSettingValue(one, agreed[one.name])}, which applies; --${one.flag}= drops the old value`,
  );
}

/** The settings that a new cluster starts with. */
export function firstSettings(given: AgreedGiven): AgreedSettings {
  return { ...settingsFrom(chosenSettings(given)), producer: given.producer.value, level: FORMAT_LEVEL };
}

/**
 * The settings by which a sequencer starts on these nodes. Throws SETTINGS_DIFFER when the cluster has agreed on
 * another value than a chosen one. `adoptProducer`: the lane takes the producer of this sequencer.
 */
export function agreedBy(
  given: AgreedGiven,
  views: readonly Pick<NodeView, 'config'>[],
  adoptProducer: boolean,
  chosen: ChosenSettings = chosenSettings(given),
): AgreedSettings {
  const agreed = newest(...views.map(({ config }) => config))?.settings ?? null;
  const working = workingSettings(agreed, chosen);
  const differing = NUMERIC_SETTINGS.filter(
    ({ name }) => !given[name].isRepeated && (chosen[name] ?? working[name]) !== working[name],
  );
  if (differing.length > 0)
    throw otherSettings(
      differing
        .map(
          (one) =>
            `the ${one.label} is ${formatSettingValue(one, working[one.name])} in this cluster, but ` +
            `${given[one.name].from} sets it to ${formatSettingValue(one, given[one.name].value)}`,
        )
        .join('; '),
      flagsOf(differing, given),
    );
  if (agreed !== null && !adoptProducer) refuseProducer(given.producer, agreed.producer);
  return { ...(agreed ?? firstSettings(given)), ...working };
}

/** The settings by which it waits for a recovery. They are compared when a quorum counts again. */
export function agreedForNow(given: AgreedGiven, views: readonly Pick<NodeView, 'config'>[]): AgreedSettings {
  const shown = newest(...views.map(({ config }) => config))?.settings ?? null;
  const { repeated, ...chosen } = chosenSettings(given);
  const required = Object.entries(chosen).filter(([name]) => !repeated?.includes(name as NumericName));
  return { ...(shown ?? firstSettings(given)), ...workingSettings(shown, chosen), ...Object.fromEntries(required) };
}

function flagsOf(settings: readonly NamedNumericSetting[], given: AgreedGiven): string {
  return settings.map((one) => `--${one.flag} ${formatSettingValue(one, given[one.name].value)}`).join(' ');
}

/** A sequencer always has a producer, so it is compared also when nobody named one. */
function refuseProducer({ value, from, origin }: Given<string>, agreed: string): void {
  if (value === '' || agreed === '' || value === agreed) return;
  throw otherProducer(
    `the block producer of this lane is ${producerText(agreed)}, but this sequencer is set to ` +
      `${producerText(value)} ` +
      (origin === 'default' ? 'by its command line' : `by ${from}`),
  );
}
