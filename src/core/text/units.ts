// Durations and sizes, written as the flags of `seq` take them.

export const SIZE_UNITS: Record<string, number> = {
  B: 1,
  KB: 1000,
  MB: 1000 ** 2,
  GB: 1000 ** 3,
  KiB: 1024,
  MiB: 1024 ** 2,
  GiB: 1024 ** 3,
  kB: 1000,
  TB: 1000 ** 4,
  TiB: 1024 ** 4,
};

/** `1000`, `256KiB`, `1.2Gi` → bytes, rounded. Invalid text yields undefined. */
export function tryParseSize(text: string): number | undefined {
  const spelled = text.replace(/[kmgt]ib?$/i, (unit) => `${unit[0]!.toUpperCase()}iB`);
  const [, amount, unit = 'B'] = /^(\d+(?:\.\d+)?)(?: ?(B|kB|[KMGT]i?B))?$/.exec(spelled) ?? [];
  const bytes = unit === 'B' ? Number(amount) : Math.round(Number(amount) * SIZE_UNITS[unit]!);
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}

/** 0 → `0ms`, 1500 → `1.5s`, 5400000 → `1h30m`. parseDuration reads this text back (rounded to 1 ms). */
export function formatDuration(ms: number): string {
  const whole = Math.round(ms);
  if (whole < 1000) return `${whole}ms`;
  if (whole < 60_000) return `${whole / 1000}s`;
  let rest = Math.round(whole / 1000);
  let text = '';
  for (const [unit, size] of [
    ['d', 86_400],
    ['h', 3600],
    ['m', 60],
    ['s', 1],
  ] as const) {
    const count = Math.floor(rest / size);
    rest -= count * size;
    if (count > 0) text += `${count}${unit}`;
  }
  return text;
}

/** 262144 → `256KiB`. */
export function formatSize(bytes: number): string {
  for (const unit of ['GiB', 'MiB', 'KiB'] as const) {
    const size = SIZE_UNITS[unit] as number;
    if (bytes >= size) return `${Math.round((bytes / size) * 10) / 10}${unit}`;
  }
  return `${bytes}B`;
}
