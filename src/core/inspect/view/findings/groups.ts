// A lane's group has no standby, no process at all, or not what a moving lane needs. No other group takes over, so the
// steps must name the group.
import { advice, essential, seq, type NextStep } from '../../../errors/steps.js';
import type { SummarizeOptions } from '../cluster-view.js';
import type { Facts } from './facts.js';
import { describeRetired, retiredIds, withoutRetired } from './known-stores.js';
import { observed, type Declarations, type LaneContext, type Observation, type Topic } from './topic.js';
import { addSequencer } from './intents.js';

const FINDINGS = {
  GROUP_NO_STANDBY: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'No standby' },
    explanation: {
      meaning: 'Only one process of a group is running. If it fails, no other group takes over its lanes.',
      causes: ['the second process was never started, or has another `--group`'],
      todo: ['start another process with the same `--lanes` and `--group`'],
    },
  },
  MOVE_BLOCKED: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'A misconfigured sequencer' },
    explanation: {
      meaning: "A lane's move cannot finish, because the new group lacks its child process or its backup.",
      causes: ['a process of the new group was started without `--apply` or `--backup`', 'its backup is failing'],
      todo: ['restart it with the settings of the old group', 'or repeat the move with `--accept-missing`'],
    },
  },
} satisfies Declarations;

export const GROUPS: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts, options }) => [...observeStandby(facts, options), ...observeMove(options)],
};

function observeStandby(facts: Facts, options: SummarizeOptions): Observation[] {
  const { leader, sequencers, absent } = withoutRetired(facts, options);
  // NO_STANDBY reports a standby that the lane remembers.
  if (options.group?.runners.length !== 1 || leader === null || sequencers.length + absent.length > 1) return [];
  const reasons = [`no sequencer can take over if ${leader.id} fails`, ...describeRetired(retiredIds(facts, options))];
  return [observed('GROUP_NO_STANDBY', reasons, [], [addSequencer()])];
}

function observeMove({ blockedMove }: SummarizeOptions): Observation[] {
  if (blockedMove === undefined) return [];
  const { group, missing } = blockedMove;
  const reason = `the move to group ${group} cannot finish, because ${missing.map((one) => one.reason).join(', and ')}`;
  const services = missing.map(({ service }) => service).join();
  const next = [
    advice(`restart the processes of group ${group} with the old group's ${services.replace(',', ' and ')} settings`),
    advice(`or repeat the move with --accept-missing ${services}, or move the lane back`),
  ];
  return [{ ...observed('MOVE_BLOCKED', reason, [], next), subject: { kind: 'group', id: group } }];
}

/** The state of the lane's group, where that is the cause of a finding about missing sequencers. */
export function findGroupFault(
  code: Observation['code'],
  { facts, options: { group } }: LaneContext,
): Pick<Observation<NextStep>, 'subject' | 'statements' | 'next'> | undefined {
  if (group === undefined) return undefined;
  const { name, runners, hasOthers, mayHaveBackup } = group;
  const subject = { kind: 'group', id: name } as const;
  if (code === 'NO_STANDBY' || code === 'GROUP_NO_STANDBY')
    return { subject, statements: [`group ${name} has no standby`], next: [] };
  if (runners.length > 0 || (code !== 'NO_LEADER' && code !== 'LEADER_SILENT')) return undefined;
  // The new group needs the whole chain, and only a backup has what the nodes have trimmed.
  const isTrimmed = facts.nodes.every(({ admitted, floor }) => !admitted || floor !== 0);
  const condition = `if the group is lost${isTrimmed ? ', and the backup of the other groups has its blocks' : ''}`;
  const empty = seq('lane balance', { 'across-groups': true, empty: name });
  const move = essential(advice(`${condition}, move its lanes to the other groups`, empty));
  const withLoss =
    "only if the group's stores are lost and no backup has all their blocks, prepare a recovery with loss";
  const moveWithGap = essential(advice(`${withLoss} by moving its lanes`, empty));
  const moves = [...(mayHaveBackup || !isTrimmed ? [move] : []), ...(isTrimmed ? [moveWithGap] : [])];
  const next = hasOthers ? moves : [];
  return { subject, statements: [`group ${name} is unavailable`], next };
}
