// What a store remembers of the settings with which it was run. It has no secret and no command line. Pure.
import type { FormerId } from '../ports/former-id.js';

/**
 * The settings that are not at their default, by flag name, as the text of their SEQ_* variable. `child` is `apply` or
 * `exec` when there is a child process. One-time flags, the store and the nodes are left out.
 */
export type GivenSettings = Readonly<Record<string, string>>;

export interface RunHistory {
  settings: GivenSettings;
  startedAtMs: number;
  previous?: { settings: GivenSettings; startedAtMs: number } | undefined;
  /** The values that earlier starts had and this one lacks, newest first. `atMs` is the first start without one. */
  lost: readonly { name: string; value: string; atMs: number }[];
  /** The settings whose present value an operator has declared intended, and when. */
  intended: readonly { name: string; atMs: number }[];
  /** The latest start that changed each setting. Releases before 0.9.0 drop this field and the next. */
  changed?: readonly { name: string; atMs: number }[] | undefined;
  formerIds?: readonly FormerId[] | undefined;
}

const MAX_LOST_PER_SETTING = 4;
const MAX_FORMER_IDS = 8;
/** The nodes remember an id as long. */
const FORMER_ID_KEPT_MS = 86_400_000;

/** The history after one more start. It forgets the earlier values of the settings in `intendedNames`. */
export function nextHistory(
  before: RunHistory | undefined,
  settings: GivenSettings,
  nowMs: number,
  intendedNames: readonly string[] = [],
): RunHistory {
  const declared = [...new Set(intendedNames)].map((name) => ({ name, atMs: nowMs }));
  if (before === undefined) return { settings, startedAtMs: nowMs, lost: [], intended: declared };
  const previous = { settings: before.settings, startedAtMs: before.startedAtMs };
  // A start that returns to an earlier value has undone a mistake, so the mistaken value is no loss.
  const isUndone = (name: string): boolean =>
    before.lost.some((one) => one.name === name && one.value === settings[name]);
  const lost = [
    ...Object.entries(before.settings).flatMap(([name, value]) => (isUndone(name) ? [] : { name, value, atMs: nowMs })),
    ...before.lost,
  ]
    .filter(({ name, value }) => settings[name] !== value && !intendedNames.includes(name))
    .filter(({ name }, at, all) => all.slice(0, at).filter((one) => one.name === name).length < MAX_LOST_PER_SETTING);
  const unchanged = before.intended.filter(
    ({ name }) => settings[name] === before.settings[name] && !intendedNames.includes(name),
  );
  const changed = [...new Set([...Object.keys(before.settings), ...Object.keys(settings)])].flatMap((name) =>
    settings[name] === before.settings[name]
      ? (before.changed?.find((one) => one.name === name) ?? [])
      : { name, atMs: nowMs },
  );
  return { settings, startedAtMs: nowMs, previous, lost, intended: [...declared, ...unchanged], changed };
}

/** The store's other ids of the last day, newest first. `lastId` is that of the start that `before` describes. */
export function nextFormerIds(before: RunHistory, lastId: string | undefined, id: string, nowMs: number): FormerId[] {
  return [...(lastId === undefined ? [] : [{ id: lastId, untilMs: nowMs }]), ...(before.formerIds ?? [])]
    .filter((one) => one.id !== id && nowMs - one.untilMs < FORMER_ID_KEPT_MS)
    .slice(0, MAX_FORMER_IDS);
}
