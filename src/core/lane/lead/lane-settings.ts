// Completes the agreed settings of a lane, and detects when this sequencer contradicts them (docs/PROTOCOL.md section
// 10). The first leader records on the nodes what is still undecided: the producer and the open settings. Both go
// into one change, so they cost one renewal of the term.
import { formatSettingValue } from '../../text/setting-text.js';
import type { Configuration } from '../../protocol/configuration.js';
import { NUMERIC_SETTINGS, type NamedNumericSetting } from '../../protocol/lane-settings.js';
import { closing, isOpen, type ChosenSettings } from '../../protocol/open-settings.js';
import type { LaneProducer } from './lane-producer.js';
import type { TermDriver } from './term-driver.js';

export interface LaneSettingsOptions {
  /** Null: this sequencer only holds the lane, and its producer does not concern it. */
  producer: LaneProducer | null;
  chosen: ChosenSettings;
  /** Called when the lane has agreed on all chosen values. */
  confirmed?: (() => void) | undefined;
  configuration(): Configuration | null;
}

export class LaneSettings {
  /** Its chosen values that the lane has not confirmed yet. After that an operator may change them under it. */
  private unconfirmed: NamedNumericSetting[];
  private hasSeenOpen = false;

  constructor(private readonly options: LaneSettingsOptions) {
    const { chosen } = options;
    this.unconfirmed = NUMERIC_SETTINGS.filter(
      ({ name }) => chosen[name] !== undefined && !chosen.repeated?.includes(name),
    );
  }

  /** Confirms the chosen values that this configuration has, or that an operator has replaced in it. */
  observe(configuration: Configuration | null): void {
    if (configuration === null) return;
    const { settings } = configuration;
    const { chosen, producer } = this.options;
    // The first leader decides everything at once, so a value that appears before the rest is an operator's change.
    const isIncomplete = settings.open !== undefined || (producer !== null && settings.producer === '');
    const isByOperator = this.hasSeenOpen && isIncomplete;
    this.unconfirmed = this.unconfirmed.filter(
      ({ name }) => isOpen(settings, name) || (settings[name] !== chosen[name] && !isByOperator),
    );
    this.hasSeenOpen ||= this.unconfirmed.every(({ name }) => isOpen(settings, name));
  }

  /** Why this sequencer must make no blocks here, if there is a reason. `atHead`: its store has what was committed. */
  conflict(atHead: boolean): { about: 'producer' | 'count'; why: string } | undefined {
    const { producer, chosen, configuration } = this.options;
    const settings = configuration()?.settings ?? null;
    this.observe(configuration());
    if (this.unconfirmed.length === 0) this.options.confirmed?.();
    const differing = this.unconfirmed.find(({ name }) => !isOpen(settings, name));
    if (differing === undefined) {
      const why = producer?.conflict(atHead);
      return why ? { about: 'producer', why } : undefined;
    }
    const { name, label } = differing;
    const [agreed, own] = [settings![name], chosen[name]!].map((value) => formatSettingValue(differing, value));
    return {
      about: 'count',
      why: `the ${label} is ${agreed} in this lane, but this sequencer was started with ${own}`,
    };
  }

  /** A leader calls it after each commit, until the nodes have noted everything. */
  note(driver: TermDriver): void {
    const { configuration, change } = driver.state;
    if (configuration === null || change !== null) return;
    const producer = this.options.producer?.toNote(configuration);
    if (producer === undefined && configuration.settings.open === undefined) return;
    const settings = {
      ...closing(configuration.settings, this.options.chosen),
      ...(producer && { producer }),
    };
    // An operator's change may replace this one before the nodes have noted it.
    this.unconfirmed = this.unconfirmed.filter(({ name }) => !isOpen(configuration.settings, name));
    driver.change({ kind: 'set', settings }, -1);
  }
}
