// Warns of a retention under a day, because many tools take 0 for "no limit", and 6m for six months.
const DAY_MS = 86_400_000;
const UNITS = [
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1000],
  ['millisecond', 1],
] as const;

export function shortBackupAgeWarning(flag: string, keepMs: number): string | undefined {
  if (keepMs >= DAY_MS) return undefined;
  const effect =
    keepMs === 0
      ? `${flag} 0 does not mean "no limit": only the newest state can be restored`
      : `${flag} is ${spelledOut(keepMs)}: point-in-time restore reaches back only that far`;
  return `${effect}, and older blocks are pruned from the backup. Use an age such as 180d, or all to keep every block`;
}

export function shortStoreAgeWarning(keepMs: number): string | undefined {
  if (keepMs >= DAY_MS) return undefined;
  return (
    `--keep is ${spelledOut(keepMs)}: older blocks are deleted from the store. ` +
    'To keep more, use an age such as 180d, or a size such as 10GiB'
  );
}

function spelledOut(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, length]) => ms % length === 0) ?? UNITS[3];
  return `${ms / unitMs} ${unit}${ms === unitMs ? '' : 's'}`;
}
