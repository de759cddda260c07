// A freeze of a lane, and its text in the configuration (docs/PROTOCOL.md, I19). A lane is frozen for as long as its
// configuration has this setting. Clocks only decide when the leader removes the setting.

/** Percent-encoding can triple these, and a setting has at most 1024 characters. */
const MAX_BYTES = { by: 64, reason: 256 };

/** The times are Unix times, by the median of the nodes' clocks. */
export interface Freeze {
  /** An extension keeps this value, so it identifies one uninterrupted freeze. */
  sinceMs: number;
  untilMs: number;
  by: string;
  reason: string;
}

export function formatFreeze({ sinceMs, untilMs, by, reason }: Freeze): string {
  return [sinceMs, untilMs, encodeText(by, MAX_BYTES.by), encodeText(reason, MAX_BYTES.reason)].join(':');
}

/** Returns null for an invalid text. */
export function parseFreeze(text: string): Freeze | null {
  const [, since, until, by = '', reason = ''] = /^(\d{1,15}):(\d{1,15}):([^:]*):([^:]*)$/.exec(text) ?? [];
  if (since === undefined) return null;
  try {
    const times = { sinceMs: Number(since), untilMs: Number(until) };
    return { ...times, by: decodeURIComponent(by), reason: decodeURIComponent(reason) };
  } catch {
    return null;
  }
}

export function isFreeze(value: unknown): value is Freeze {
  const { sinceMs, untilMs, by, reason } = (value ?? {}) as Record<string, unknown>;
  const isTime = (ms: unknown): boolean => typeof ms === 'number' && /^\d{1,15}$/.test(String(ms));
  return isTime(sinceMs) && isTime(untilMs) && typeof by === 'string' && typeof reason === 'string';
}

/** The freeze after a change of the settings. A `requested` of null ends it, and undefined leaves it as it is. */
export function changeFreeze(current: Freeze | undefined, requested: Freeze | null | undefined): Freeze | undefined {
  if (requested === undefined) return current;
  if (requested === null) return undefined;
  // The round trip truncates the texts, so that this leader has the same value as its successors.
  return parseFreeze(formatFreeze({ ...requested, sinceMs: (current ?? requested).sinceMs }))!;
}

/** For the settings that one lane takes from another. */
export function withoutFreeze<Settings extends { freeze?: Freeze }>(settings: Settings): Omit<Settings, 'freeze'> {
  const { freeze: _freeze, ...inherited } = settings;
  return inherited;
}

function encodeText(text: string, maxBytes: number): string {
  const printable = text.replace(/[\p{Cc}\p{Cs}]/gu, ' ');
  const { read } = new TextEncoder().encodeInto(printable, new Uint8Array(maxBytes));
  return encodeURIComponent(printable.slice(0, read));
}
