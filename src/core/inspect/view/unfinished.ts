// Work that an operator has begun, and that is neither finished nor undone. It changes no verdict. This file has what
// one lane shows, and survey/unfinished-fleet-work.ts has what only a comparison of lanes shows. Pure.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { countText, namesText } from '../../text/names-text.js';
import { advice, blank, seq, type NextStep, type SeqStep, type StepFlags } from '../../errors/steps.js';
import type { Subject } from '../../errors/verdicts.js';
import { formatFreezeEnd } from '../../format/node-records/describe-freeze.js';
import type { ClusterView } from './cluster-view.js';
import type { FaultId } from './text/fault-id.js';
import { canLead } from './sequencers/why-unable.js';

export interface UnfinishedWork {
  kind: 'cordon' | 'freeze' | 'hold' | 'drain' | 'move' | 'replace' | 'resize' | 'upgrade' | 'purge' | 'rollout';
  /** The same in every report for as long as the work lasts. */
  key: string;
  /** The sequencer, node, target group or lane that it is about. */
  subject: Subject;
  /** The lanes that are frozen, held or moving, or that a change has not reached. '' is the default lane. */
  lanes: string[];
  /** The state in words, without who, when and why. */
  text: string;
  /** user@host. Null where the nodes have no record of it. */
  by: string | null;
  /** The operator's `--reason`, or ''. */
  reason: string;
  /** The Unix time at which it began. Null where the nodes have no record of it. */
  sinceMs: number | null;
  /** When a freeze expires. */
  untilMs?: number;
  /** A terminal leaves the work out if a finding describes this. */
  fault?: FaultId | undefined;
  /** Absent where no command continues or undoes it. */
  continueWith?: SeqStep | undefined;
  undoWith?: SeqStep | undefined;
}

/** The code under which `watch` lists each kind, and `seq explain` describes it. */
export const WORK_CODES = {
  cordon: 'CORDONED',
  freeze: 'LANE_FROZEN',
  hold: 'HELD',
  drain: 'DRAINING',
  move: 'CHANGE_UNFINISHED',
  replace: 'CHANGE_UNFINISHED',
  resize: 'CHANGE_UNFINISHED',
  upgrade: 'CHANGE_UNFINISHED',
  purge: 'CHANGE_UNFINISHED',
  rollout: 'CHANGE_UNFINISHED',
} as const satisfies Record<UnfinishedWork['kind'], string>;

/** Programs get these notices as released. People get the list of unfinished work in their place. */
export function isNoticeOfWork({ code }: { code: string }): boolean {
  return code === WORK_CODES.cordon || code === WORK_CODES.freeze;
}

export const UNATTRIBUTED = { by: null, reason: '', sinceMs: null } as const;

/** A longer list of names would fill the screen. */
export const MAX_LANES_IN_STEP = 12;

export function workInLane(lane: string, view: ClusterView): UnfinishedWork[] {
  return [
    ...cordonWork(lane, view),
    ...freezeWork(lane, view),
    ...holdWork(lane, view),
    ...replaceWork(lane, view),
    ...purgeWork(view),
  ];
}

/** The writer of a backup retries by itself. The step is for an operator whose credentials may delete. */
function purgeWork({ sequencers }: ClusterView): UnfinishedWork[] {
  return sequencers.flatMap(({ id, alive, backupPurgeFailure }): UnfinishedWork | [] => {
    if (!alive || backupPurgeFailure === undefined) return [];
    return {
      kind: 'purge',
      key: `purge ${id}`,
      subject: { kind: 'backup', id },
      lanes: [],
      text: `a purge is unfinished, because ${id} cannot delete the lane from its backup: ${backupPurgeFailure}`,
      ...UNATTRIBUTED,
      continueWith: seq('backup prune', blank('TARGET')),
    };
  });
}

/** The command writes its audit record last, so the author is unknown. */
function replaceWork(lane: string, { replacements = [] }: ClusterView): UnfinishedWork[] {
  return replacements.map(({ id, to }) => ({
    kind: 'replace',
    key: `retire ${id}`,
    fault: `replacement ${id}`,
    subject: { kind: 'node', id },
    lanes: [lane],
    text: `the old server of ${id} is retired, but ${to} has not taken its place yet; a replacement cannot be undone`,
    ...UNATTRIBUTED,
    continueWith: { ...seq('node replace', { on: id, to, 'dry-run': true }), lane: DEFAULT_LANE },
  }));
}

function cordonWork(lane: string, { cordons = [], leader, sequencers }: ClusterView): UnfinishedWork[] {
  const hasSuccessor = sequencers.some((one) => canLead(one) && !one.cordoned);
  return cordons.map(({ id, by, reason, atMs, isDown, isOfFleet }) => {
    const aim = { lane: isOfFleet ? DEFAULT_LANE : lane };
    return {
      kind: 'cordon',
      key: `cordon ${id}`,
      fault: isDown ? `absence ${id}` : undefined,
      subject: { kind: 'sequencer', id },
      lanes: [],
      text: `${id} is ${isDown ? 'down and ' : ''}cordoned`,
      by,
      reason,
      sinceMs: atMs,
      continueWith: leader?.id === id && !isDown && hasSuccessor ? { ...seq('cordon', id), ...aim } : undefined,
      undoWith: { ...seq('cordon', id, { undo: true }), ...aim },
    };
  });
}

function freezeWork(lane: string, { freeze }: ClusterView): UnfinishedWork[] {
  if (freeze === undefined) return [];
  const { by, reason, sinceMs, untilMs } = freeze;
  const key = JSON.stringify(['freeze', by, reason]);
  return [{ kind: 'freeze', key, fault: 'freeze', by, reason, sinceMs, ...describeFrozen([lane], untilMs) }];
}

function describeFrozen(lanes: string[], untilMs: number) {
  const [first = DEFAULT_LANE] = lanes;
  const pattern = lanes.length > MAX_LANES_IN_STEP ? blank('PATTERN') : lanes.join();
  const step = (flags: StepFlags): SeqStep => ({
    ...(lanes.length > 1
      ? seq('lane freeze', { lanes: pattern, ...flags })
      : seq('lane freeze', ...(first === DEFAULT_LANE ? [] : [first]), flags)),
    lane: DEFAULT_LANE,
  });
  const end = formatFreezeEnd({ untilMs });
  return {
    subject: { kind: 'lane', id: first } as const,
    lanes,
    untilMs,
    text: `${laneList(lanes)} ${lanes.length > 1 ? `are frozen, at most until ${end}` : `is frozen until ${end}`}`,
    continueWith: step({ for: blank('DURATION') }),
    undoWith: step({ undo: true }),
  };
}

function holdWork(lane: string, { hold, heldOn }: ClusterView): UnfinishedWork[] {
  if (heldOn.length === 0) return [];
  const extent = hold ? `for another ${Math.ceil(hold.ttlMs / 1000)} s` : `on ${namesText(heldOn)}`;
  return [
    {
      kind: 'hold',
      key: `hold ${lane}`,
      fault: 'hold',
      subject: { kind: 'lane', id: lane },
      lanes: [lane],
      text: `failover${lane === DEFAULT_LANE ? '' : ` of ${lane}`} is paused ${extent}`,
      ...UNATTRIBUTED,
      ...(hold && { by: hold.by, reason: hold.reason }),
      continueWith: { ...seq('hold', { for: blank('DURATION'), reason: hold?.reason || blank('TEXT') }), lane },
      undoWith: { ...seq('resume'), lane },
    },
  ];
}

/** Each piece of work once, however many lanes show it. */
export function mergeWork(all: readonly UnfinishedWork[]): UnfinishedWork[] {
  const groups = new Map<string, UnfinishedWork[]>();
  for (const work of all) {
    // No pattern matches the default lane, so its freeze needs a command of its own.
    const key = work.kind === 'freeze' && work.subject.id === DEFAULT_LANE ? 'freeze' : work.key;
    groups.getOrInsert(key, []).push(work);
  }
  return [...groups].map(([key, group]) => {
    const work = { ...(group.find(({ continueWith }) => continueWith) ?? group[0]!), key };
    const lanes = [...new Set(group.flatMap((one) => one.lanes))];
    if (work.kind !== 'freeze') return { ...work, lanes };
    const sinceMs = Math.min(...group.map((one) => one.sinceMs!));
    return { ...work, sinceMs, ...describeFrozen(lanes, Math.max(...group.map((one) => one.untilMs!))) };
  });
}

/** For example `seq-a is down and cordoned (by ann@ops at 2026-05-01T12:00:00Z: disk swap)`. */
export function describeWork({ text, by, reason, sinceMs }: UnfinishedWork): string {
  const time = new Date(sinceMs ?? NaN).toJSON() as string | null;
  const origin = [by && `by ${by}`, time && `at ${time.replace(/\.\d+/, '')}`].filter(Boolean).join(' ');
  const details = [origin, reason].filter(Boolean).join(': ');
  return details === '' ? text : `${text} (${details})`;
}

/** They are advice, because a script must not finish or undo what somebody else has begun. */
export function workSteps({ kind, continueWith, undoWith }: UnfinishedWork): NextStep[] {
  // The record of a running rollout is the same as that of a killed one, and its restarts cannot be undone.
  const [toContinue, toUndo] =
    kind === 'rollout'
      ? ['if it has stopped, to continue', 'or to abandon it']
      : [isTimed(kind) ? 'to extend it' : 'to continue', 'to undo it'];
  const continues = continueWith ? [advice(toContinue, continueWith)] : [];
  const undoes = undoWith ? [advice(toUndo, undoWith)] : [];
  return isTimed(kind) ? [...undoes, ...continues] : [...continues, ...undoes];
}

/** Such work ends by itself, so to continue it means to extend it. */
export function isTimed(kind: UnfinishedWork['kind']): boolean {
  return kind === 'freeze' || kind === 'hold';
}

export function laneList(lanes: readonly string[]): string {
  return lanes.length > 3 ? countText(lanes.length, 'lane') : lanes.map((one) => one || 'the default lane').join(', ');
}
