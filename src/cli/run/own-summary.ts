// What a sequencer publishes of its settings. The settings table says which values stay on the host.
import type { Launch } from '../../core/errors/launch.js';
import type { GivenSettings, RunHistory } from '../../core/base/run-history.js';
import type { OwnSummary } from '../../core/format/node-records/settings-summary.js';
import { isEagerByDefault } from '../../core/timings/pace.js';
import { defaultText, SETTINGS } from '../support/flags/settings-table.js';

/** These bounds keep a summary below the size that the nodes accept. */
const MAX_VALUE_LENGTH = 512;
const MAX_ROWS = 12;
/** The findings need these, so the bound on lost values never evicts them. */
const WATCHED = /^(child|backup|group|keep|admin|http(-.*)?)$/;

export function ownSummary(history: RunHistory, launch: Launch): OwnSummary {
  const { settings, previous, lost, intended, formerIds } = history;
  const now = publishedSettings(settings);
  const before = previous ? publishedSettings(previous.settings) : now;
  const changed = [...new Set([...Object.keys(before), ...Object.keys(now)])].filter(
    (name) => before[name] !== now[name],
  );
  const watchedFirst = (a: { name: string }, b: { name: string }): number =>
    Number(WATCHED.test(b.name)) - Number(WATCHED.test(a.name));
  return {
    settings: now,
    changes: changed
      .map((name) => ({ name, from: before[name] ?? '', to: now[name] ?? '' }))
      .sort(watchedFirst)
      .slice(0, MAX_ROWS),
    lost: lost
      .flatMap(({ name, value, atMs }) => {
        const text = publishedValue(name, value);
        return text === undefined || text === now[name] ? [] : { name, value: text, atMs };
      })
      .sort(watchedFirst)
      .slice(0, 2 * MAX_ROWS),
    intended,
    changed: history.changed?.filter(({ name }) => WATCHED.test(name)),
    formerIds,
    launch,
  };
}

function publishedSettings(settings: GivenSettings): Record<string, string> {
  // The default of `eager` depends on other settings and on the release, so sequencers compare its effective value.
  const { eager, ...others } = settings;
  const isEager = eager === undefined ? isEagerByDefault(settings) : eager === 'true';
  const effective = { ...others, ...(isEager && { eager: 'true' }) };
  const entries = Object.entries(effective).map(([name, text]) => [name, publishedValue(name, text)]);
  return Object.fromEntries(entries.filter(([, text]) => text !== undefined)) as Record<string, string>;
}

/** Undefined for a value that equals the default, so that it does not look like a difference. */
function publishedValue(name: string, text: string): string | undefined {
  const declared = SETTINGS.find((one) => one.name === name);
  if (declared === undefined) return name === 'child' ? text : undefined;
  // `child` says the same.
  if (name === 'apply') return undefined;
  // It changes only what the leader reports, and its heartbeat says that.
  if (name === 'accept-single-copy') return undefined;
  // Files hold tokens and keys. Where they are is nobody else's business.
  if (declared.type.placeholder === 'FILE') return 'set';
  if (text === defaultText(declared)) return undefined;
  return text.length > MAX_VALUE_LENGTH ? `${text.slice(0, MAX_VALUE_LENGTH)}...` : text;
}
