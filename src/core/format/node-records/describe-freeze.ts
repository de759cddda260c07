// A freeze in the words that callers, `seq status` and the audit record share. Pure.
import type { Freeze } from '../../protocol/freeze.js';

/** For example `2026-05-01T12:00:00Z`. */
export function formatFreezeEnd({ untilMs }: Pick<Freeze, 'untilMs'>): string {
  return new Date(untilMs).toISOString().replace(/\.\d+/, '');
}

/** For example `frozen until 2026-05-01T12:00:00Z by ann@ops (audit)`. */
export function describeFreeze(freeze: Freeze): string {
  const { by, reason } = freeze;
  return `frozen until ${formatFreezeEnd(freeze)}${by && ` by ${by}`}${reason && ` (${reason})`}`;
}
