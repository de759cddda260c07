// `seq cluster resize` and `seq cluster set` → lines before the question, and Result. Pure. The names in `data` are a
// contract (schemas/cluster.resize.json, schemas/cluster.set.json).
import { withFlags } from '../../../core/base/given-step.js';
import { advice, seq, type GivenStep, type NextStep } from '../../../core/base/steps.js';
import { producerText } from '../../../core/protocol/producers.js';
import { duration } from '../../../core/base/duration.js';
import type { ChangeDone, ChangePlan, Retired } from '../../../core/change/operate/change-members.js';
import type { MembersChange } from '../../../core/protocol/configuration.js';
import type { Result } from '../result.js';

const RETIRED: Record<Retired, string> = {
  none: '',
  retired: 'retired: it refuses every call',
  gone: 'it does not answer, and counts for nobody',
  unknown: 'not retired: no server known here is that node, or it did not take the call',
};

export const KEEP_SERVER: NextStep = advice(
  "keep the old server while other lanes count it: --lanes '*' changes them all",
);

const ALREADY: Record<MembersChange['kind'], string> = {
  add: 'it is a member already',
  remove: 'it is no member: removed before, or never one',
  set: 'the nodes know it already',
};

export function changeText(change: MembersChange): string {
  if (change.kind === 'add') return `add ${change.id} at ${change.url}`;
  if (change.kind === 'remove') return `remove ${change.id}`;
  return `set ${settingsText(change.settings).join(', ')}`;
}

function settingsText({
  dedupMs,
  dedupItems,
  maxBlockBytes,
  producer,
  autoRecover,
}: Extract<MembersChange, { kind: 'set' }>['settings']): string[] {
  return [
    ...(dedupMs === undefined ? [] : [`de-duplication window ${duration(dedupMs)}`]),
    ...(dedupItems === undefined ? [] : [`${dedupItems} remembered keys`]),
    ...(maxBlockBytes === undefined ? [] : [`largest block ${maxBlockBytes} bytes`]),
    ...(producer === undefined ? [] : [`producer ${producerText(producer)}`]),
    ...(autoRecover === undefined ? [] : [`automatic recovery ${autoRecover ? 'on' : 'off'}`]),
  ];
}

/** The question and the answer of a change of members or settings, for the home lane. */
export function membersChange(command: GivenStep, context: string | null) {
  return {
    question: ({ plan }: ChangeDone) =>
      plan.done ? null : { level: 'disruptive' as const, what: changeText(plan.change), effect: changeEffect(plan) },
    answer: (done: ChangeDone, around: Pick<Around, 'isLast' | 'nodes'>): Result =>
      membersResult(done, { ...around, command, context }),
  };
}

function changeEffect({ change, before, after, leader }: ChangePlan): string[] {
  if (change.kind === 'set')
    return [
      `  ${leader} writes it to the nodes between two blocks`,
      '  a sequencer that runs takes a window at once, and a largest block when it is started again',
      ...(change.settings.producer === undefined ? [] : ['  a sequencer with another producer ends by itself at once']),
    ];
  return [
    `  members ${before.members.join(', ')} → ${after.members.join(', ')}`,
    `  quorum ${before.quorum} of ${before.members.length} → ${after.quorum} of ${after.members.length}`,
    `  margin ${before.margin} → ${after.margin}${after.margin === 0 ? ': then no node may be missing' : ''}`,
    change.kind === 'add'
      ? `  ${leader} fills and admits ${change.id} first; ` +
        'it counts for nothing until a quorum of both sets has noted it'
      : `  ${change.id} counts for nothing once a quorum of both sets has noted it; then its server is retired`,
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

function membersResult({ plan, made, warnings }: ChangeDone, around: Around): Result {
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
      : ([['noted', `configuration ${made.version}, after ${made.waitedMs} ms`]] as [string, string][])),
    ...(made === null || made.retired === 'none' || change.kind !== 'remove'
      ? []
      : ([['server', `${change.id}: ${RETIRED[made.retired]}`]] as [string, string][])),
  ];
  return {
    data: {
      change: change.kind,
      node: change.kind === 'set' ? null : change.id,
      settings: change.kind === 'set' ? { ...change.settings } : null,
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
    return [advice('start sequencers with that producer'), status];
  if (change.kind === 'set' && change.settings.maxBlockBytes === undefined) return [status];
  if (change.kind === 'set') return [advice('start every sequencer again, one after the other'), status];
  if (isLast === false) return change.kind === 'remove' ? [KEEP_SERVER, status] : [status];
  const node = nodes.map(({ id, url }) => `${id}=${url}`);
  return [
    context === null ? seq('status', { node }) : seq('context set', context, { node }),
    ...(change.kind === 'remove'
      ? [
          retired === 'unknown'
            ? advice(`find the server of ${change.id}, and stop it`)
            : advice(`stop the server of ${change.id}: nobody asks it`),
        ]
      : []),
    ...(context === null ? [] : [status]),
  ];
}
