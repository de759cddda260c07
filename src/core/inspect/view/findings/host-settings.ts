// The harm that the flags of one host do to a lane. A difference alone is no finding, because rolling changes and a
// single backup host are normal. A sequencer without a summary is unknown, and is never blamed. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { advice, blank, isBlank, restartRunning, seq } from '../../../errors/steps.js';
import type { NextStep, SeqStep, StepFlags } from '../../../errors/steps.js';
import { GUARDS, hasBackup, hasChild, type SettingsSummary } from '../../../format/node-records/settings-summary.js';
import { flagValue } from '../../../nodes/records/reconstructed-start.js';
import type { Statement, SummarizeOptions } from '../cluster-view.js';
import type { FaultId } from '../text/fault-id.js';
import { isRunning, type AbsentSequencer, type SequencerRow } from '../sequencers/presence.js';
import { isFresh } from '../sequencers/summaries.js';
import { verb } from '../text/words.js';
import { list, type Facts } from './facts.js';
import { restart } from './intents.js';
import { withoutRetired } from './known-stores.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';
import { fact, time } from '../text/statements.js';

const SERVICE = { kind: 'service', severity: 'WARN', check: 'leader', alert: { next: seq('doctor') } } as const;

const FINDINGS = {
  BACKUP_DROPPED: {
    ...SERVICE,
    check: 'lag',
    alert: { runbook: 'A misconfigured sequencer' },
    explanation: {
      meaning: 'A lane was backed up by a sequencer, and no sequencer backs it up now.',
      causes: ['the backup host was restarted without `--backup`, left the lane, or has been down for an hour'],
      todo: ['start a sequencer of the lane with `--backup`', 'or restart one with `--intended backup`'],
    },
  },
  CHILD_MISSING: {
    ...SERVICE,
    impact: 'callers',
    alert: { runbook: 'A misconfigured sequencer' },
    explanation: {
      meaning: 'A sequencer lacks the child process of its lanes, and leads them without results or rejects queries.',
      causes: ['it was started without `--apply -- CMD`'],
      todo: ['restart it with the child process', 'or restart it with `--intended child`'],
    },
  },
  ADDRESS_LOST: {
    ...SERVICE,
    impact: 'callers',
    alert: { runbook: 'A misconfigured sequencer' },
    explanation: {
      meaning: 'A leader, or a process of a fleet, no longer listens at the address that callers used.',
      causes: ['it was restarted without `--http`'],
      todo: ['restart it with the earlier `--http`', 'or restart it with `--intended http`'],
    },
  },
  GROUP_MEMBER_LOST: {
    ...SERVICE,
    alert: { runbook: 'A misconfigured sequencer' },
    explanation: {
      meaning: 'A process has left a group that has lanes, and runs in another group.',
      causes: ['`--group` was mistyped'],
      todo: ['restart it with the earlier `--group`', 'or restart it with `--intended group`'],
    },
  },
  RELAY_FAILING: {
    ...SERVICE,
    impact: 'callers',
    alert: { runbook: 'Callers have an outage' },
    explanation: {
      meaning: "A process cannot reach another group, so it fails the requests for that group's lanes.",
      causes: ['`--http`, `--advertise` or `--http-ca` is wrong', 'a firewall blocks it'],
      todo: ['correct the flag or the firewall; the finding ends when one process responds'],
    },
  },
  SETTING_DROPPED: {
    kind: 'notice',
    explanation: {
      meaning:
        'A sequencer was restarted without its token file, a TLS file, an address, its child, ' +
        '--keep, --backup or --group. A new standby without the child of its lane gets this notice too.',
      causes: ['a flag was forgotten at a restart'],
      todo: ['restart it with that flag', 'or restart it with `--intended NAME`'],
    },
  },
} satisfies Declarations;

export const HOST_SETTINGS: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts, options }) => {
    const running = facts.sequencers.filter(isRunning);
    const serving = running.filter((one) => serves(one, facts));
    const harms = [
      ...droppedBackup(facts),
      ...serving.flatMap((one) => missingChild(one, serving, facts, options)),
      ...lostAddresses(serving, facts),
      ...lostMembers(serving, facts, options),
      ...running.flatMap(failingRelay),
    ];
    // A lost address is corrected before any other restart.
    const addressesFirst = running.toSorted((a, b) => Number(lacksAddress(b)) - Number(lacksAddress(a)));
    return [
      ...harms,
      ...addressesFirst.flatMap((one) => [...droppedSettings(one, serving, facts, harms), ...changedPort(one)]),
    ];
  },
};

/** A backup host that is patched or rebooted is back within this time. */
const BACKUP_HOST_AWAY_MS = 3_600_000;
/** A backup that was added longer before another one was dropped is a second backup, and not its replacement. */
const BACKUP_MOVE_MS = 7 * 86_400_000;
/** Their loss does no harm yet. It is noticed while another sequencer of the lane still has them. */
const SHARED_SETTINGS = ['child', 'http', 'admin', 'keep', 'group', 'backup'];

/** The settings that are dropped together with another one. */
const DEPENDENT_SETTINGS: Partial<Record<string, string[]>> = {
  backup: ['backup-every', 'backup-keep'],
  'http-cert': ['http-key'],
};

/** A fleet only holds the default lane, without a child or an address. */
export function serves({ lanes }: { lanes?: 'many' }, { lane }: Facts): boolean {
  return lane !== DEFAULT_LANE || lanes === undefined;
}

function nameOf({ id, host }: SettingsSummary): string {
  return id === host ? id : `${id} on ${host}`;
}

export function lossOf({ lost }: SettingsSummary, name: string): SettingsSummary['lost'][number] | undefined {
  return lost.find((one) => one.name === name);
}

function flagOf(name: string): string {
  return name === 'child' ? '--apply -- CMD' : `--${name}`;
}

/**
 * Restores these lost settings, or else declares their loss as intended. Both steps are advice, because they belong on
 * that host and need its process stopped.
 */
export function restartWith(summary: SettingsSummary, ...names: string[]): NextStep[] {
  const { id, launch, lost } = summary;
  const again = (flags: StepFlags, more?: Pick<SeqStep, 'child'>): SeqStep | undefined =>
    launch?.by === 'command' ? { ...seq('run', { again: true, store: launch.store, ...flags }), ...more } : undefined;
  // A value that was dropped at another start may have been dropped on purpose.
  const restored = names.flatMap((name) => {
    const loss = name === 'child' ? undefined : lossOf(summary, name);
    const related = lost.filter((one) => DEPENDENT_SETTINGS[name]?.includes(one.name) && one.atMs === loss?.atMs);
    return loss ? [loss, ...related].map((one) => [one.name, flagValue(one.name, one.value)] as const) : [];
  });
  const apply = names.includes('child');
  const flags = [
    ...restored.map(([name, value]) => `--${name} ${isBlank(value) ? value.blank : String(value)}`),
    ...(apply ? [flagOf('child')] : []),
  ];
  const start = again({ ...Object.fromEntries(restored), apply }, apply ? { child: [blank('CMD')] } : {});
  const stopAndStart = `stop ${nameOf(summary)} and start it with`;
  const intended = names.join();
  return [
    restartRunning(id, `${stopAndStart} ${flags.join(' ')}`, start),
    restartRunning(id, `if the change is intended, ${stopAndStart} --intended ${intended}`, again({ intended })),
  ];
}

interface BackupLoss {
  summary: SettingsSummary;
  atMs: number;
  what: Statement;
  next: NextStep[];
}

function droppedBackup(facts: Facts): Observation[] {
  const present = facts.sequencers.filter((one) => serves(one, facts));
  const absent = facts.absent.filter((one) => serves(one, facts));
  if (present.length === 0 || present.some(({ summary }) => summary === undefined || hasBackup(summary))) return [];
  if (absent.some(isBackupHostAway)) return [];
  const known = [...present, ...absent];
  const [latest] = known.flatMap(backupLossOf).sort((a, b) => b.atMs - a.atMs);
  const isIntended = ({ name, atMs }: { name: string; atMs: number }): boolean =>
    name === 'backup' && atMs >= latest!.atMs;
  if (latest === undefined || known.some(({ summary }) => summary?.intended.some(isIntended))) return [];
  const isTrimming = present.every(
    ({ summary }) => summary?.settings['keep'] !== undefined && !lossOf(summary, 'backup'),
  );
  const others = present.flatMap(({ summary }) =>
    summary !== latest.summary && lossOf(summary!, 'backup') ? nameOf(summary!) : [],
  );
  const reason = [
    fact`no backup is made, because ${nameOf(latest.summary)} ${latest.what}`,
    others.length > 0 && `${list(others)} ${verb(others, 'was', 'were')} also restarted without --backup`,
    isTrimming && 'every running sequencer has --keep, and deletes old blocks that were not backed up',
  ];
  return [
    { subject: { kind: 'backup', id: latest.summary.id }, ...observed('BACKUP_DROPPED', reason, [], latest.next) },
  ];
}

function isBackupHostAway({ summary, runsWith, seenMs }: AbsentSequencer): boolean {
  return summary !== undefined && hasBackup(summary) && runsWith === undefined && seenMs < BACKUP_HOST_AWAY_MS;
}

function backupLossOf(sequencer: SequencerRow | AbsentSequencer): BackupLoss[] {
  const { summary, seenMs } = sequencer;
  if (summary === undefined) return [];
  if (!hasBackup(summary)) {
    const { atMs } = lossOf(summary, 'backup') ?? {};
    if (atMs === undefined) return [];
    return [{ summary, atMs, what: 'was restarted without --backup', next: restartWith(summary, 'backup') }];
  }
  const runsWith = 'runsWith' in sequencer ? sequencer.runsWith : undefined;
  const state = runsWith ? `now runs with ${runsWith}` : fact`was last seen ${time(seenMs ?? 0, 'rounded')} ago`;
  const next = [
    advice(`bring ${nameOf(summary)} back, or restart another sequencer of the lane with --backup TARGET`),
    advice('if the lane needs no backup, restart one of its sequencers with --intended backup'),
  ];
  return [{ summary, atMs: summary.startedAtMs, what: fact`had the only --backup and ${state}`, next }];
}

function missingChild(
  row: SequencerRow,
  serving: readonly SequencerRow[],
  facts: Facts,
  options: SummarizeOptions,
): Observation[] {
  const { id, summary } = row;
  if (summary === undefined || hasChild(summary) || summary.intended.some(({ name }) => name === 'child')) return [];
  const hadChild = lossOf(summary, 'child')?.value === 'apply';
  const known = [...serving, ...withoutRetired(facts, options).absent.filter((one) => serves(one, facts))];
  const holders = known.filter((other) => isEstablishedChild(other, summary));
  if (!hadChild && holders.length === 0) return [];
  const isRejecting = rejectsQueries(options.hosts?.find((one) => one.id === id && row.lanes) ?? row);
  const isHarmful = isRejecting || id === facts.leader?.id;
  // `droppedSettings` reports it together with the other flags of that restart.
  if (!isHarmful && hadChild) return [];
  const harm = isRejecting ? 'rejects queries' : isHarmful ? 'leads' : 'could take over';
  const whose = hadChild
    ? 'it had before'
    : `${list(holders.map((one) => one.id))} ${holders.length > 1 ? 'have' : 'has'}`;
  const reason = [
    `${nameOf(summary)} ${harm} without the child process (--apply) that ${whose}`,
    'it returns no results and answers no queries',
  ];
  // Its new child may need a snapshot, which only a sequencer that has run the child can supply.
  const needsHolder = !hadChild && !serving.some((one) => holders.includes(one));
  const next = [...(needsHolder ? [restart(holders.map((one) => one.id))] : []), ...restartWith(summary, 'child')];
  const found = aboutSequencer(id, observed(isHarmful ? 'CHILD_MISSING' : 'SETTING_DROPPED', reason, [], next));
  const fault = missingChildOf(id);
  return [isHarmful ? { ...found, describes: [fault] } : { ...found, resultOf: { fault } }];
}

function missingChildOf(id: string): FaultId {
  return `missing child ${id}`;
}

/** Not so for a child that a rolling restart is adding, or for one of another group, which a move has checked. */
function isEstablishedChild(other: SequencerRow | AbsentSequencer, lacking: SettingsSummary): boolean {
  const { summary } = other;
  if (summary === undefined)
    return 'producer' in other && other.child !== undefined && !other.producer.startsWith('exec');
  const isNew = summary.changes.some(({ name, from }) => name === 'child' && from === '');
  if (isNew && summary.startedAtMs > lacking.startedAtMs) return false;
  return summary.settings['child'] === 'apply' && summary.settings['group'] === lacking.settings['group'];
}

function rejectsQueries({ httpErrors = [], callers = [] }: SequencerRow): boolean {
  const codes = [...httpErrors.map(({ code }) => code), ...callers.map(({ errorCode }) => errorCode)];
  return codes.includes('NO_STATE_MACHINE');
}

/** A fleet hands lanes back to a restarted process within seconds, so there a standby counts too. */
function lostAddresses(serving: readonly SequencerRow[], { leader }: Facts): Observation[] {
  const ofLeader = serving.flatMap((one) => (one.id === leader?.id ? lostAddress(one, serving) : []));
  if (ofLeader.length > 0) return ofLeader;
  return serving.flatMap((one) => {
    const { id, summary, lanes } = one;
    const before = summary && lossOf(summary, 'http')?.value;
    if (lanes === undefined || summary === undefined || before === undefined || !lacksAddress(one)) return [];
    const reason = [
      `${nameOf(summary)} was restarted without --http`,
      `it no longer listens at ${before}, and callers cannot reach the lanes that it takes over`,
    ];
    return [aboutSequencer(id, observed('ADDRESS_LOST', reason, [], restartWith(summary, 'http')))];
  });
}

function lostAddress({ id, summary, lanes }: SequencerRow, serving: readonly SequencerRow[]): Observation[] {
  const before = summary && lossOf(summary, 'http')?.value;
  if (summary === undefined || before === undefined || summary.settings['http'] !== undefined) return [];
  const others = serving.flatMap((one) => (one.id !== id && lacksAddress(one) ? one.summary! : []));
  const reason = [
    `the leader ${nameOf(summary)} was restarted without --http; it no longer listens at ${before}`,
    ...(serving.every(lacksAddress) ? [`no sequencer${lanes ? ' of the lane' : ''} accepts callers now`] : []),
    ...(others.length > 0 ? [`${list(others.map(nameOf))} also ${verb(others, 'runs', 'run')} without --http`] : []),
  ];
  const restarts = others.flatMap(restoreAddress);
  const found = observed('ADDRESS_LOST', reason, [], restartWith(summary, 'http').toSpliced(1, 0, ...restarts));
  return [aboutSequencer(id, { ...found, explains: ['LEADER_UNREACHED'] })];
}

export function restoreAddress(summary: SettingsSummary): NextStep[] {
  return lossOf(summary, 'http') === undefined ? [] : restartWith(summary, 'http').slice(0, 1);
}

export function lacksAddress({ summary }: SequencerRow): boolean {
  return summary !== undefined && summary.settings['http'] === undefined;
}

/** Only a notice, because nothing shows whether callers still use the old port. A host name may change by itself. */
function changedPort({ id, summary }: SequencerRow): Observation[] {
  const now = summary?.settings['http'];
  const before = summary && lossOf(summary, 'http')?.value;
  if (summary === undefined || now === undefined || before === undefined) return [];
  const portOf = (address: string): string => address.slice(address.lastIndexOf(':') + 1);
  if (portOf(before) === '0' || portOf(before) === portOf(now)) return [];
  const reason = `${nameOf(summary)} was restarted with --http ${now}, and no longer listens at ${before}`;
  return [aboutSequencer(id, observed('SETTING_DROPPED', reason, [], restartWith(summary, 'http')))];
}

function lostMembers(serving: readonly SequencerRow[], facts: Facts, options: SummarizeOptions): Observation[] {
  const ofLeader = serving.find(({ id }) => id === facts.leader?.id)?.summary?.settings['group'];
  const group = options.group?.name ?? ofLeader;
  if (group === undefined) return [];
  return (options.summaries ?? []).flatMap((summary): Observation[] => {
    const now = summary.settings['group'];
    // It may have left several groups, and returns to that of this lane.
    const lost = summary.lost.filter(({ name, value }) => name === 'group' && value === group);
    if (lost.length === 0 || now === undefined || !isFresh(summary) || serving.some(({ id }) => id === summary.id))
      return [];
    const reason = `group ${group} has lost ${nameOf(summary)}, which was restarted with --group ${now}`;
    const found = observed('GROUP_MEMBER_LOST', reason, [], restartWith({ ...summary, lost }, 'group'));
    // A process that has stopped since is reported as absent.
    const absent = facts.absent.find(({ id }) => id === summary.id);
    if (absent !== undefined && absent.seenMs <= summary.ageMs) return [];
    return [
      aboutSequencer(summary.id, {
        ...found,
        describes: [`absence ${summary.id}`],
        explains: ['NO_STANDBY', 'GROUP_NO_STANDBY', 'NO_LEADER'],
      }),
    ];
  });
}

export function failingRelay({ id, host, unreachedGroups = [] }: SequencerRow): Observation[] {
  return unreachedGroups.map(({ group, id: target, url, why }) => {
    const detail = url === '' ? `${target} runs without --http` : `${target} advertises ${url} (${why})`;
    const reason = [`${id} on ${host} cannot relay requests to group ${group}`, detail];
    const fix =
      url === ''
        ? restartRunning(target, `restart ${target} with --http HOST:PORT`)
        : advice(`check --advertise and --http of ${target}, and that ${host} can connect to that address`);
    return aboutSequencer(id, observed('RELAY_FAILING', reason, [], [fix]));
  });
}

/** At its last start. */
function hasChangedBackup({ changes }: SettingsSummary): boolean {
  return changes.some(({ name }) => name === 'backup');
}

/** The start that gave it its backup. Undefined if it always had that one, or has none. */
function backupAddedAtMs(summary: SettingsSummary): number | undefined {
  if (!hasBackup(summary)) return undefined;
  return hasChangedBackup(summary) ? summary.startedAtMs : summary.changed?.find(({ name }) => name === 'backup')?.atMs;
}

function droppedSettings(
  row: SequencerRow,
  serving: readonly SequencerRow[],
  facts: Facts,
  harms: readonly Observation[],
): Observation[] {
  const { id, summary } = row;
  if (summary === undefined || summary.lost.length === 0) return [];
  const isReported = (name: string): boolean =>
    harms.some(
      ({ code, subject }) => subject?.id === id && code === { child: 'CHILD_MISSING', http: 'ADDRESS_LOST' }[name],
    );
  const peers = serves(row, facts) ? serving.flatMap((other) => other.summary ?? []) : [];
  const isShared = (name: string): boolean =>
    peers.some(({ settings }) => settings[name] !== undefined) ||
    (name === 'backup' && peers.length > 0 && facts.absent.some(isBackupHostAway));
  const dropped = [...GUARDS, ...SHARED_SETTINGS.filter(isShared)].filter(
    (name) => summary.settings[name] === undefined && lossOf(summary, name) !== undefined && !isReported(name),
  );
  // A backup that is dropped alone has moved if another sequencer added one beforehand.
  const hasMoved = peers.some((one) => {
    const earlierByMs = summary.startedAtMs - (backupAddedAtMs(one) ?? Infinity);
    return earlierByMs >= 0 && (hasChangedBackup(one) || earlierByMs <= BACKUP_MOVE_MS);
  });
  const isBackupSettled = hasMoved || !hasChangedBackup(summary);
  if (dropped.every((name) => name === 'backup' && isBackupSettled)) return [];
  const reason = `${nameOf(summary)} was restarted without ${list(dropped.map(flagOf))}`;
  const found = aboutSequencer(id, observed('SETTING_DROPPED', reason, [], restartWith(summary, ...dropped)));
  return [dropped.join() === 'child' ? { ...found, resultOf: { fault: missingChildOf(id) } } : found];
}
