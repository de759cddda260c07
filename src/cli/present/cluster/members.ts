// `seq cluster resize` and `seq cluster set` → lines before the question, and Result. Pure. The names in `data` are a
// contract (schemas/cluster.resize.json, schemas/cluster.set.json).
import { withFlags } from '../../../core/errors/given-step.js';
import { advice, seq, type GivenStep, type NextStep } from '../../../core/errors/steps.js';
import { describeSettings } from '../../../core/text/setting-text.js';
import type { ChangeDone, ChangePlan, Retired } from '../../../core/change/membership/change-members.js';
import type { MembersChange } from '../../../core/protocol/configuration.js';
import type { HomeResult } from './every-lane.js';
import { allKeys } from '../all-keys.js';

const RETIRED: Record<Retired, string> = {
  none: '',
  retired: 'retired, so the server now rejects every request',
  gone: 'the server does not respond, and no longer has a vote',
  unknown: 'not retired, because its server was not found or did not accept the request',
};

export const KEEP_SERVER: NextStep = advice(
  "keep the old server running while other lanes use it; --lanes '*' changes all lanes",
);

const ALREADY: Record<MembersChange['kind'], string> = {
  add: 'already a member',
  remove: 'not a member, or already removed',
  set: 'already set',
};

export function changeText(change: MembersChange): string {
  if (change.kind === 'add') return `add ${change.id} at ${change.url}`;
  if (change.kind === 'remove') return `remove ${change.id}`;
  return `set ${describeSettings(change.settings).join(', ')}`;
}

/** The question and the answer of a change of members or settings, for the home lane. */
export function membersChange(command: GivenStep, context: string | null) {
  return {
    risks: ({ plan }: ChangeDone) => shorterWindowWarnings(plan),
    question: ({ plan }: ChangeDone) =>
      plan.done ? null : { level: 'disruptive' as const, what: changeText(plan.change), effect: changeEffect(plan) },
    answer: (done: ChangeDone, around: Pick<Around, 'isLast' | 'nodes'>): HomeResult<'cluster.set'> =>
      membersResult(done, { ...around, command, context }),
  };
}

function shorterWindowWarnings({ change, configuration }: ChangePlan): string[] {
  if (change.kind !== 'set') return [];
  const { dedupMs = Infinity, dedupItems = Infinity } = change.settings;
  if (dedupMs >= configuration.settings.dedupMs && dedupItems >= configuration.settings.dedupItems) return [];
  return [
    'keys beyond the smaller de-duplication window are forgotten permanently, so their items can be sequenced again',
  ];
}

function changeEffect({ change, before, after, leader }: ChangePlan): string[] {
  if (change.kind === 'set')
    return [
      `  the leader ${leader} writes the change to the nodes between two blocks`,
      '  running sequencers apply a new de-duplication window immediately, and a new max block size after a restart',
      ...(change.settings.producer === undefined
        ? []
        : ['  sequencers that use a different --producer exit immediately']),
    ];
  return [
    `  members ${before.members.join(', ')} → ${after.members.join(', ')}`,
    `  quorum ${before.quorum} of ${before.members.length} → ${after.quorum} of ${after.members.length}`,
    `  node failures tolerated ${before.margin} → ` +
      `${after.margin}${after.margin === 0 ? ' (every node must then stay up)' : ''}`,
    change.kind === 'add'
      ? `  ${leader} backfills and admits ${change.id} first; the node gets a vote once quorums of the ` +
        'old and new members have recorded the change'
      : `  ${change.id} loses its vote once quorums of the old and new members have recorded the change; ` +
        'its server then rejects every request',
  ];
}

interface Around {
  command: GivenStep;
  /** False: other lanes may still count a removed server. */
  isLast?: boolean;
  context: string | null;
  /** The members after the change, as --node takes them. */
  nodes: readonly { id: string; url: string }[];
}

function membersResult({ plan, made, warnings }: ChangeDone, around: Around): HomeResult<'cluster.set'> {
  const { change, before, after, leader, done } = plan;
  const facts: [string, string][] = [
    ['change', `${changeText(change)}${done ? ` (${ALREADY[change.kind]})` : ''}`],
    ...(change.kind === 'set'
      ? []
      : ([
          ['members', `${before.members.join(', ')} → ${after.members.join(', ')}`],
          ['quorum', `${before.quorum} of ${before.members.length} → ${after.quorum} of ${after.members.length}`],
        ] as [string, string][])),
    ['margin', made === null ? `${before.margin} → ${after.margin}` : `${before.margin} before, ${made.margin} now`],
    ...(made === null
      ? []
      : ([['noted', `the nodes saved the change after ${made.waitedMs} ms`]] as [string, string][])),
    ...(made === null || made.retired === 'none' || change.kind !== 'remove'
      ? []
      : ([['server', `${change.id}: ${RETIRED[made.retired]}`]] as [string, string][])),
  ];
  return {
    data: {
      change: change.kind,
      node: change.kind === 'set' ? null : change.id,
      settings: change.kind === 'set' ? allKeys(change.settings) : null,
      alreadyDone: done,
      leader,
      version: { before: before.version, after: made?.version ?? null },
      members: { before: before.members, after: after.members },
      quorum: { before: before.quorum, after: after.quorum },
      margin: { before: before.margin, after: made?.margin ?? after.margin },
      waitedMs: made?.waitedMs ?? null,
      retired: made?.retired ?? null,
      dryRun: made === null,
    },
    warnings,
    facts,
    next: made === null ? [withFlags(around.command, { yes: true })] : nextAfter(plan, made.retired, around),
  };
}

function nextAfter({ change }: ChangePlan, retired: Retired, { context, nodes, isLast }: Around): NextStep[] {
  const status = seq('status');
  if (change.kind === 'set' && change.settings.producer !== undefined)
    return [advice('start sequencers with the new --producer setting'), status];
  if (change.kind === 'set' && change.settings.maxBlockBytes === undefined) return [status];
  if (change.kind === 'set') return [advice('restart the sequencers one at a time'), status];
  if (isLast === false) return change.kind === 'remove' ? [KEEP_SERVER, status] : [status];
  const node = nodes.map(({ id, url }) => `${id}=${url}`);
  return [
    context === null ? seq('status', { node }) : seq('context set', context, { node }),
    ...(change.kind === 'remove'
      ? [
          retired === 'unknown'
            ? advice(`find the server of ${change.id}, and stop it`)
            : advice(`stop the server of ${change.id}, which is no longer used`),
        ]
      : []),
    ...(context === null ? [] : [status]),
  ];
}
