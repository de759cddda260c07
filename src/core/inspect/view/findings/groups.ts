// A lane's group has no standby, no process at all, or not what a moving lane needs. No other group takes over, so the
// steps must name the group.
import { restartedId } from '../../../base/launch.js';
import { advice, blank, essential, isSeq, seq, type NextStep } from '../../../base/steps.js';
import type { SummarizeOptions } from '../cluster-view.js';
import type { Facts } from './facts.js';
import { describeRetired, retiredIds, withoutRetired } from './known-stores.js';
import { additionSteps } from './restart.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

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
  return [observed('GROUP_NO_STANDBY', reasons.join('; '), [], additionSteps(facts))];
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

/** Names the lane's group in a finding about its missing sequencers. */
export function withGroup(finding: Observation, facts: Facts, { group }: SummarizeOptions): Observation {
  if (group === undefined) return finding;
  const { name, ofAbsent = name, runners, hasOthers, mayHaveBackup, pattern = blank('PATTERN') } = group;
  const groupOf = (id: unknown) => (typeof id === 'string' ? (ofAbsent ?? blank('GROUP')) : name);
  // Without --group, the process would copy the lanes of all groups.
  const next = finding.next.map((step): NextStep =>
    isSeq(step, 'run')
      ? { ...step, flags: { lanes: pattern, ...step.flags, group: groupOf(step.flags['id']) } }
      : backInGroup(step, name, facts),
  );
  const { code, reason } = finding;
  const subject = { kind: 'group', id: name } as const;
  if (code === 'NO_STANDBY' || code === 'GROUP_NO_STANDBY')
    return { ...finding, subject, next, reason: `group ${name} has no standby; ${reason}` };
  if (runners.length > 0 || (code !== 'NO_LEADER' && code !== 'LEADER_SILENT')) return { ...finding, next };
  const empty = seq('lane balance', { 'across-groups': true, empty: name });
  // The new group needs the whole chain, and only a backup has what the nodes have trimmed.
  const isTrimmed = facts.nodes.every(({ admitted, floor }) => !admitted || floor !== 0);
  const condition = `if the group is lost${isTrimmed ? ', and the backup of the other groups has its blocks' : ''}`;
  if (hasOthers && (mayHaveBackup || !isTrimmed))
    next.push(essential(advice(`${condition}, move its lanes to the other groups`, empty)));
  return { ...finding, subject, next, reason: `no process of group ${name} is sending heartbeats; ${reason}` };
}

/** A process that last ran with a mistyped `--group` would be started with it again. */
function backInGroup(step: NextStep, group: string, { sequencers, absent }: Facts): NextStep {
  const summary = [...sequencers, ...absent].find(({ id }) => id === restartedId(step))?.summary;
  const hasLeft = summary?.lost.some(({ name, value }) => name === 'group' && value === group);
  if (step.kind !== 'advice' || !hasLeft) return step;
  const { text, command } = step;
  return isSeq(command, 'run')
    ? { ...step, command: { ...command, flags: { ...command.flags, group } } }
    : { ...step, text: `${text}, after changing its --group back to ${group}` };
}

/** A fleet's process that is restarted without `--lanes` would run only the lane of the finding. */
export function withLanesFlag(finding: Observation, { sequencers, absent }: Facts): Observation {
  const next = finding.next.map((step): NextStep => {
    if (!isSeq(step, 'run') || step.flags['lanes'] !== undefined) return step;
    const isOfFleet = [...sequencers, ...absent].some(({ id, lanes }) => id === step.flags['id'] && lanes === 'many');
    return isOfFleet ? { ...step, flags: { ...step.flags, lanes: blank('PATTERN') } } : step;
  });
  return { ...finding, next };
}
