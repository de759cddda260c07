// Reads the release and the format level of each sequencer from the presence records. Pure.
import type { NodeView, Presence } from '../../protocol/types.js';
import { FORMAT_LEVEL, levelKnownBy, releasesFor } from './level.js';
import { isOrder } from '../heartbeat/presence.js';

export interface SequencerRelease {
  id: string;
  /** '' when it does not say. */
  version: string;
  /** The highest format level that it knows. */
  level: number;
}

/**
 * The sequencers that have not stopped, sorted by id. Of two records of one id the older release counts: its process
 * may still run.
 */
export function releasesOf(views: readonly Pick<NodeView, 'sequencers'>[]): SequencerRelease[] {
  const running = (record: Presence): boolean => record.role !== 'stopping' && !isOrder(record);
  const found = new Map<string, SequencerRelease>();
  for (const record of views.flatMap(({ sequencers }) => sequencers.filter(running))) {
    const level = levelKnownBy(record);
    const known = found.get(record.id);
    if (known === undefined || level < known.level || (level === known.level && known.version === ''))
      found.set(record.id, { id: record.id, version: record.version, level });
  }
  return [...found.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** `0.1.0 (a, b) and 0.2.0 (c)`. */
export function releasesText(sequencers: readonly Pick<SequencerRelease, 'id' | 'version'>[]): string {
  const versions = [...new Set(sequencers.map(({ version }) => version))].sort();
  const idsOf = (version: string) => sequencers.flatMap((one) => (one.version === version ? one.id : [])).join(', ');
  return versions.map((version) => `${version || 'an unknown release'} (${idsOf(version)})`).join(' and ');
}

/** The format level of a lane, and what its operator should know about the releases that run there. */
export function formatText(level: number, sequencers: readonly SequencerRelease[]): string {
  const isOther = ({ version, level: known }: SequencerRelease): boolean =>
    version !== sequencers[0]!.version || known !== FORMAT_LEVEL;
  const needs = `level ${level} (the data on the nodes requires ${releasesFor(level)})`;
  const releases = sequencers.some(isOther) ? `; the sequencers run ${releasesText(sequencers)}` : '';
  const step = level < FORMAT_LEVEL ? `; this release needs level ${FORMAT_LEVEL}, so run seq cluster upgrade` : '';
  return `${needs}${releases}${step}`;
}
