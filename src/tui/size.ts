// What fits on a terminal of a given size? Pure. There is never a "too small" message: on a small screen the most
// important panels remain.
export const PANELS = ['lease', 'chain', 'nodes', 'sequencers', 'agreement', 'events'] as const;
export type Panel = (typeof PANELS)[number];
export type SizeClass = 'full' | 'large' | 'normal' | 'small' | 'tiny' | 'line';
export interface Size {
  columns: number;
  rows: number;
}

export function sizeClass({ columns, rows }: Size): SizeClass {
  if (columns >= 140 && rows >= 40) return 'full';
  if (columns >= 100 && rows >= 30) return 'large';
  if (columns >= 80 && rows >= 24) return 'normal';
  if (columns >= 60 && rows >= 16) return 'small';
  return columns >= 40 && rows >= 8 ? 'tiny' : 'line';
}

/** The terminal size that this panel needs. */
export function roomFor(panel: Panel): string {
  if (panel === 'agreement') return 'a larger terminal';
  return panel === 'lease' || panel === 'events' ? 'at least 60x16' : 'at least 80x24';
}
