// The steps that start sequencers again, or add one. Pure.
import { START_EACH, startStep, systemctl, type Launch } from '../../../errors/launch.js';
import { unitOfStore } from '../../../errors/service-steps.js';
import { shellWord } from '../../../errors/step-lines.js';
import { advice, blank, essential, manual, seq } from '../../../errors/steps.js';
import type { AdviceStep, NextStep, SeqStep, StepFlags } from '../../../errors/steps.js';
import { codeOfLastWord } from '../../../format/heartbeat/final-record.js';
import { GUARDS } from '../../../format/node-records/settings-summary.js';
import { isStillWaiting, type SeenReport } from '../../../format/node-records/start-report.js';
import { reconstructStart } from '../../../nodes/records/reconstructed-start.js';
import { list, runStep, type Facts } from '../findings/facts.js';
import type { Restart } from '../findings/intents.js';
import { rosterOf } from '../findings/known-stores.js';
import { awaitsNodes } from '../findings/start-reports.js';
import type { LaneContext } from '../findings/topic.js';
import type { AbsentSequencer, SequencerRow } from '../sequencers/presence.js';
import { IF_IT_RUNS } from '../sequencers/why-unable.js';

type KnownSequencers = Pick<Facts, 'sequencers' | 'absent'>;

const ALL_FLAGS = 'all flags that it had, such as --lanes, --http and --apply';

/** The starts of those of these sequencers whose launch is known. */
export function knownStarts(view: KnownSequencers, ids: readonly string[]): NextStep[] {
  return ids.flatMap((id) => {
    const launch = launchOf(id, view);
    return launch ? startStep(id, launch) : [];
  });
}

export function restartSteps(intent: Restart, lane: LaneContext): NextStep[] {
  const { ids, seat, orAny, mayStillRun, lastResorts = [] } = intent;
  const { startSequencers, hosts } = lane.options;
  // The lab sees for itself whether a process runs.
  const ofLab = orAny || ids.length === 0 ? startSequencers?.() : ids.flatMap((id) => startSequencers?.(id) ?? []);
  if (ofLab?.length) return ofLab;
  if (ids.length === 0) {
    const retyped = runInGroup({ id: blank('ID'), store: blank('DIR') }, lane);
    return [START_EACH, startAdvice(`if a store has no record of its last start, give it ${ALL_FLAGS}`, retyped)];
  }
  const isAccountedFor = (id: string): boolean =>
    findSequencer(id, lane.facts)?.summary?.hasStopped === true ||
    lane.facts.absent.some((one) => one.id === id && one.hangs) ||
    isWaiting(id, lane) ||
    isLocked(id, lane);
  const ordered = ids.toSorted((a, b) => Number(lastResorts.includes(a)) - Number(lastResorts.includes(b)));
  const withAllFlags = startAdvice(`give each sequencer ${ALL_FLAGS}, or repeat its last start`, START_EACH.command);
  return [
    ...ordered.map((id) => restartStep(id, intent, lane)),
    ...(seat || ids.every((id) => launchOf(id, lane.facts, hosts)) ? [] : [withAllFlags]),
    ...(mayStillRun && !ids.every(isAccountedFor) ? [IF_IT_RUNS] : []),
  ];
}

/** A remark on the starts before it. */
function startAdvice(text: string, command: SeqStep): NextStep {
  return essential({ kind: 'advice', text, command, action: { type: 'start-sequencers' } });
}

function restartStep(id: string, intent: Restart, lane: LaneContext): NextStep {
  const action = { type: 'start-sequencers', ids: [id] } as const;
  if (isWaiting(id, lane)) return manual(action, `remove the obstacle for which ${id} waits; it then starts by itself`);
  const launch = launchOf(id, lane.facts, lane.options.hosts);
  // systemd resumes a paused process when it stops it, and kills one that does not exit.
  if (launch?.by === 'systemd' && lane.facts.absent.some((one) => one.id === id && one.hangs) && !isLocked(id, lane))
    return { kind: 'advice', text: `restart ${id} on ${launch.host}`, command: systemctl('restart', launch), action };
  const first = findPrecondition(id, lane);
  const start = knownStart(id, intent, lane);
  if (start === undefined) {
    const command = startWithBlanks(id, lane);
    return first ? { kind: 'advice', text: first, command, action } : command;
  }
  // A process that last ran with a mistyped `--group` would be started with it again.
  const lost = findSequencer(id, lane.facts)?.summary?.lost;
  const group = lost?.find(({ name, value }) => name === 'group' && value === lane.options.group?.name)?.value;
  const run = start.command?.kind === 'seq' && start.command.command === 'run' ? start.command : undefined;
  const command = run && group ? seq('run', run.flags, { group }) : start.command;
  const caveat = intent.lastResorts?.includes(id) ? ' only as a last resort, because it was retired' : '';
  const parts = [first, start.text + caveat, group && !run && `after changing its --group back to ${group}`];
  return { kind: 'advice', text: parts.filter(Boolean).join(', '), ...(command && { command }), action };
}

/** The start stays at the end of its step, because the evidence for these outlives the obstacle. */
function findPrecondition(id: string, lane: LaneContext): string | undefined {
  if (isLocked(id, lane))
    return `resume (kill -CONT) or end the process that holds the store of ${id}; once it has ended`;
  const { lastWord, hangs } = lane.facts.absent.find((one) => one.id === id) ?? {};
  if (hangs) return `resume ${id} if it is paused (kill -CONT), or else kill it; once it has ended`;
  if (codeOfLastWord(lastWord) !== 'STORE_WRITE_FAILED') return undefined;
  return `fix what keeps ${id} from writing its store, such as a full disk; after that`;
}

/** A start that has met the store's lock shows that the silent process exists, so another start would fail too. */
function isLocked(id: string, lane: LaneContext): boolean {
  return findRefusal(id, ({ code }) => code === 'STORE_LOCKED', lane) !== undefined;
}

/** `seq run --again` would fail. */
export function lacksLastStart(id: string, lane: LaneContext): boolean {
  if (findSequencer(id, lane.facts)?.summary?.storeDeleted) return true;
  return findRefusal(id, ({ code }) => code === 'NO_LAST_START', lane) !== undefined;
}

function knownStart(
  id: string,
  { seat, unregistered }: Restart,
  lane: LaneContext,
): Pick<AdviceStep, 'text' | 'command'> | undefined {
  const { facts, options } = lane;
  if (unregistered?.includes(id)) {
    const problem = `the store of ${id} is not registered for automatic recovery`;
    return { text: `${problem}; if it was removed with seq store forget, start ${id} with an empty store` };
  }
  const launch = launchOf(id, facts, options.hosts);
  const summary = findSequencer(id, facts)?.summary;
  if (summary && launch?.by === 'command' && lacksLastStart(id, lane)) return reconstructStart(summary, launch.store);
  if (seat === undefined || (launch?.host === seat.host && (launch.by !== 'command' || launch.store === seat.dir)))
    return launch && startStep(id, launch);
  const text = `start ${id} on ${seat.host} with its store ${seat.dir}`;
  const unit = unitOfStore(seat.dir);
  if (unit !== undefined) return { text, command: systemctl('start', { unit }) };
  return { text: `${text}, by its service or else by hand`, command: seq('run', { again: true, store: seat.dir }) };
}

/** Even a known directory is a blank, because the command lacks the sequencer's address and its child. */
function startWithBlanks(id: string, lane: LaneContext): SeqStep {
  const { facts, options } = lane;
  const seats = [...(rosterOf(facts, options)?.stores.values() ?? [])].filter(({ name }) => name === id);
  const store = blank(seats.length === 1 ? shellWord(seats[0]!.dir) : 'DIR');
  // Without `--lanes`, a fleet's process would run only the lane of the finding.
  const needsLanes = options.group === undefined && findSequencer(id, facts)?.lanes === 'many';
  return runInGroup({ id, store, ...(needsLanes && { lanes: blank('PATTERN') }) }, lane);
}

/** Without `--group`, the process would copy the lanes of all groups. */
function runInGroup(flags: StepFlags, { facts, options: { group } }: LaneContext): SeqStep {
  if (group === undefined) return runStep(facts, flags);
  const { name, ofAbsent = name, pattern: lanes = blank('PATTERN') } = group;
  const isNew = typeof flags['id'] !== 'string';
  const run = runStep(facts, { lanes, ...flags });
  return { ...run, flags: { ...run.flags, group: isNew ? name : (ofAbsent ?? blank('GROUP')) } };
}

/** Adds a sequencer that runs like the leader. Without the leader's child, backup or guards, it would harm the lane. */
export function additionSteps(flags: StepFlags, lane: LaneContext): NextStep[] {
  const { sequencers, absent, leader } = lane.facts;
  const candidates = [...sequencers.filter(({ id }) => id === leader?.id), ...sequencers, ...absent];
  const { id, launch, settings = {} } = candidates.find(({ summary }) => summary !== undefined)?.summary ?? {};
  const start =
    settings['child'] === 'apply'
      ? { ...runInGroup({ ...flags, apply: true }, lane), child: [blank('CMD')] }
      : runInGroup(flags, lane);
  const needed = ['backup', 'keep', ...GUARDS].flatMap((name) => (settings[name] === undefined ? [] : `--${name}`));
  const remarks = [
    needed.length > 0 && `add the other flags of ${id}, above all ${list(needed)}`,
    launch?.by === 'systemd' &&
      `${id} runs as ${launch.unit} on ${launch.host}; to add one like it, print and enable such a unit on another ` +
        'host, with its own --http (docs/DEPLOYING.md#systemd)',
  ];
  return [start, ...remarks.flatMap((text) => (text ? essential(advice(text)) : []))];
}

/** Its process runs, and waits for something that only the operator can change. */
function isWaiting(id: string, lane: LaneContext): boolean {
  const matches = (one: SeenReport): boolean => isStillWaiting(one) && one.code !== 'STORE_LOCKED' && !awaitsNodes(one);
  return findRefusal(id, matches, lane) !== undefined;
}

/** The report of a start on the sequencer's own store that was refused, or that waits. */
function findRefusal(
  id: string,
  matches: (report: SeenReport) => boolean,
  { facts, options }: LaneContext,
): SeenReport | undefined {
  const { launch, seenMs } = findSequencer(id, facts) ?? {};
  return [...facts.start.reports, ...(options.fleetLockedStarts ?? [])].find(
    (report) =>
      report.id === id &&
      matches(report) &&
      (report.pattern !== '' || report.lane === facts.lane) &&
      // With a mistaken --store, the refusal concerns another sequencer.
      (launch?.by !== 'command' || [launch.store, ''].includes(report.store)) &&
      // A report from before the last heartbeat says nothing about the silence.
      report.ageMs < (seenMs ?? Infinity),
  );
}

function findSequencer(id: string, view: KnownSequencers): SequencerRow | AbsentSequencer | undefined {
  return [...view.sequencers, ...view.absent].find((one) => one.id === id);
}

/** Undefined if the sequencer has published no settings, as after the nodes have lost their data. */
export function launchOf(id: string, view: KnownSequencers, hosts: readonly SequencerRow[] = []): Launch | undefined {
  return [...view.sequencers, ...view.absent, ...hosts].find((one) => one.id === id && one.launch)?.launch;
}
