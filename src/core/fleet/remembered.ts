// What the summaries of settings add to the heartbeats of a fleet: absent processes and former groups. Pure.
import type { Service } from '../format/heartbeat/presence.js';
import {
  hasBackup,
  hasChild,
  summaryOf,
  type OwnSummary,
  type SettingsSummary,
} from '../format/node-records/settings-summary.js';
import type { AbsentMember } from './move-needs.js';
import type { KnownSettings } from './move-retention.js';
import { runPattern } from './run-pattern.js';
import type { FleetMember } from './processes.js';

export function servicesOf(summary: OwnSummary): Service[] {
  return [...(hasChild(summary) ? (['child'] as const) : []), ...(hasBackup(summary) ? (['backup'] as const) : [])];
}

export function absentMembers(summaries: readonly SettingsSummary[], live: readonly FleetMember[]): AbsentMember[] {
  return summaries.flatMap((summary) => {
    const { id, settings } = summary;
    if (live.some((one) => one.id === id)) return [];
    try {
      return {
        id,
        group: settings['group'],
        provides: servicesOf(summary),
        runs: runPattern(settings['lanes'] ?? '*'),
      };
    } catch {
      // The pattern comes from the nodes, and may be invalid.
      return [];
    }
  });
}

/** The summary that an earlier process has left under the id of a live one is ignored. */
export function knownSettings(summaries: readonly SettingsSummary[], live: readonly FleetMember[]): KnownSettings {
  const current = summaries.filter(({ id, instance }) =>
    live.every((one) => one.id !== id || one.instance === instance),
  );
  return new Map(current.map(({ id, settings }) => [id, settings]));
}

/** By process, the groups that it has left without `--intended`. */
export function formerGroups(
  summaries: readonly SettingsSummary[],
  live: readonly FleetMember[],
): Map<string, string[]> {
  const groupsOf = (member: FleetMember): string[] =>
    summaryOf(summaries, member)?.lost.flatMap(({ name, value }) => (name === 'group' ? value : [])) ?? [];
  return new Map(live.map((member) => [member.id, groupsOf(member)]));
}
