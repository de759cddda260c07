// What a store remembers of the settings with which it was run. It has no secret and no command line. Pure.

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
}

const MAX_LOST_PER_SETTING = 4;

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
  return { settings, startedAtMs: nowMs, previous, lost, intended: [...declared, ...unchanged] };
}
