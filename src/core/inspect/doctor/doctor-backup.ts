// Which sequencers have no backup, and do they delete old blocks (docs/BACKUP.md)? Pure.
import { namesText } from '../../text/names-text.js';
import { advice } from '../../errors/steps.js';
import { factOf, runsManyLanes } from '../../format/heartbeat/presence.js';
import { summariesIn, type SettingsSummary } from '../../format/node-records/settings-summary.js';
import type { Presence } from '../../protocol/types.js';
import type { Declarations } from '../view/findings/topic.js';
import { viewsOf, heartbeatsOf, type CheckedNode, type DoctorObservation, type DoctorTopic } from './doctor-finding.js';

const FINDINGS = {
  NO_BACKUP: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'backup',
    explanation: {
      meaning: 'No sequencer of a lane or a group runs with --backup, so its stores have the only lasting copies.',
      causes: [],
      todo: ['start the sequencers with --backup, unless a job of yours runs `seq backup create` (docs/BACKUP.md)'],
    },
  },
} satisfies Declarations;

export const BACKUPS: DoctorTopic<typeof FINDINGS> = { findings: FINDINGS, rule: missingBackups };

function missingBackups(nodes: readonly CheckedNode[]): DoctorObservation<keyof typeof FINDINGS>[] {
  return groupsWithoutBackup(nodes).map((group) => {
    const keeps = group.flatMap((one) => factOf(one, 'keep') ?? []);
    const risk =
      keeps.length === group.length
        ? `--keep ${[...new Set(keeps)].join(' and ')} deletes old blocks for good`
        : 'old blocks exist only in the stores';
    return {
      code: 'NO_BACKUP',
      what: `no --backup is set on ${namesText(group.map(({ id }) => id).sort())}, so ${risk}`,
      fix: advice('start the sequencers with --backup, unless a job runs seq backup create (docs/BACKUP.md)'),
    };
  });
}

/** The running sequencers that share their lanes with no writer of a backup, not even a stopped one. */
export function groupsWithoutBackup(nodes: readonly CheckedNode[]): Presence[][] {
  const summaries = summariesIn(viewsOf(nodes));
  const keyOf = ({ isFleet, settings }: Pick<SettingsSummary, 'isFleet' | 'settings'>): string =>
    `${isFleet} ${settings['group'] ?? ''}`;
  const backedUp = new Set(summaries.filter(({ settings }) => settings['backup']).map(keyOf));
  const groups = new Map<string, Presence[]>();
  // A release that does not report the size of its store reports no backup either.
  for (const one of heartbeatsOf(nodes).filter((record) => factOf(record, 'storeBytes') !== undefined)) {
    const isFleet = runsManyLanes(one);
    const summary = summaries.find((other) => other.id === one.id && other.isFleet === isFleet);
    const key = keyOf(summary ?? { isFleet, settings: {} });
    groups.getOrInsert(key, []).push(one);
    if (factOf(one, 'backupLagMs') !== undefined) backedUp.add(key);
  }
  return [...groups].flatMap(([key, group]) => (backedUp.has(key) ? [] : [group]));
}
