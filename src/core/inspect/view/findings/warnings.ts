// Findings that do not stop the cluster but still need an operator. Pure.
import { advice, redisAdmin, seq } from '../../../base/steps.js';
import { producerText } from '../../../protocol/producers.js';
import { wrongClockText } from '../../../nodes/node-clocks.js';
import type { Finding, LeaderRow, SummarizeOptions } from '../cluster-view.js';
import { pendingText } from '../pending-text.js';
import type { SequencerRow } from '../presence.js';
import { count } from '../words.js';
import { certificateFindings } from './certificates.js';
import { childFindings } from './children.js';
import { AGREED_PRODUCERS } from '../../../protocol/producers.js';
import { list, members, warning, type Facts } from './facts.js';
import { standbyFindings } from './leader.js';
import { needsManualRepair } from './remedies.js';
import { stateFindings } from './states.js';

export function softFindings(facts: Facts, blocker: Finding | undefined, options: SummarizeOptions): Finding[] {
  return [
    ...certificateFindings(facts),
    ...childFindings(facts),
    ...stateFindings(facts),
    ...standbyFindings(facts, options),
    ...pendingFindings(facts, blocker),
    ...holdFindings(facts),
    ...facts.sequencers.flatMap((one) => (one.alive ? sequencerFindings(one, facts.leader) : [])),
    ...evictionFindings(facts),
    ...clockFindings(facts),
    ...driftFindings(facts),
    ...addressFindings(facts),
    ...reachFindings(facts),
  ];
}

function pendingFindings(facts: Facts, blocker: Finding | undefined): Finding[] {
  const { pending, quorum } = facts;
  if (pending === null) return [];
  const { height, nodes } = pending;
  const needsRepair = nodes.length < quorum && needsManualRepair(facts, blocker);
  const next = needsRepair ? seq('repair') : seq('stream inspect', { from: height, to: height });
  return [warning('PENDING_BLOCK', pendingText(pending, facts), nodes, next)];
}

function holdFindings({ hold, heldOn, leader }: Facts): Finding[] {
  if (heldOn.length === 0 || leader === null) return [];
  if (hold === null) {
    const left =
      `a failover pause (seq hold) is still set on ${list(heldOn)}, which will not vote for a new ` +
      `leader if ${leader.id} fails`;
    return [warning('HELD', left, [], seq('resume'))];
  }
  const reason =
    `failover is paused for another ${Math.ceil(hold.ttlMs / 1000)} s (seq hold by ${hold.by}: ` +
    `${hold.reason}); no sequencer takes over if ${leader.id} fails`;
  return [warning('HELD', reason, [], seq('resume'))];
}

/** What a sequencer says of its retained range and of its store. */
function sequencerFindings(s: SequencerRow, leader: LeaderRow | null): Finding[] {
  const found: Finding[] = [];
  const behind = `${s.id} is ${s.lag === null ? '? blocks' : count(s.lag, 'block')} behind`;
  const doctor = seq('doctor');
  const watch = seq('status', { watch: true });
  if (s.retentionWhy !== '' && s.id === leader?.id)
    found.push(warning('RETENTION_NARROWED', `${s.id}: ${s.retentionWhy}`, [], doctor));
  if (s.storeDamaged !== '') {
    const damaged = `is damaged at height ${s.storeDamaged}; no node or other sequencer has supplied the block yet`;
    found.push(warning('STORE_DAMAGED', `the store of ${s.id} ${damaged}`, [], doctor));
  }
  // A backup that fails keeps the store from being trimmed, so the cause comes first.
  if (s.backupBehind !== undefined)
    found.push(
      warning('BACKUP_BEHIND', `${s.id} has written no backup ${s.backupBehind}`, [], seq('explain', 'BACKUP_BEHIND')),
    );
  if (s.overBound !== undefined)
    found.push(
      warning('STORE_OVER_BOUND', `the store of ${s.id} holds ${s.overBound}`, [], seq('explain', 'STORE_OVER_BOUND')),
    );
  if (s.margin === 'falling') {
    found.push(warning('RETENTION_CLOSING', `${behind}; the nodes will soon trim the blocks that it needs`, [], watch));
  } else if (s.stranded !== undefined) {
    const stranded =
      `${behind}; the nodes and the other sequencers have trimmed the blocks that it ` + `needs; ${s.stranded}`;
    found.push(warning('RETENTION_LOST', stranded, [], seq('explain', 'RETENTION_LOST')));
  } else if (s.margin === 'outside') {
    const lost = 'the nodes have trimmed the blocks that it needs, so it must fetch them from another sequencer';
    found.push(warning('RETENTION_LOST', `${behind}; ${lost}`, [], watch));
  }
  return found;
}

/** `cluster init` refuses such a server, but its policy can be changed while it runs. */
function evictionFindings(facts: Facts): Finding[] {
  return members(facts).flatMap(({ id, url, info: { maxmemory_policy: policy = 'noeviction' } }) =>
    policy === 'noeviction'
      ? []
      : warning(
          'EVICTION',
          `${id} has maxmemory-policy ${policy}; when its memory is full, it may evict locks or blocks`,
          [id],
          redisAdmin(url, 'config', 'set', 'maxmemory-policy', 'noeviction'),
          advice('where CONFIG is not available, set maxmemory-policy in the parameters of the managed service'),
        ),
  );
}

function clockFindings({ clocks }: Facts): Finding[] {
  return clocks.map(({ node, sequencer, aheadMs }) =>
    warning(
      'CLOCK_OFF',
      wrongClockText(`the clock of ${node ?? `sequencer ${sequencer}`}`, aheadMs),
      node === undefined ? [] : [node],
      seq('doctor'),
    ),
  );
}

function driftFindings({ sequencers }: Facts): Finding[] {
  const drift = (what: string, of: (one: SequencerRow) => string, text: (value: string) => string): Finding[] => {
    const groups = new Map<string, string[]>();
    for (const s of sequencers) if (of(s) !== '') groups.set(of(s), [...(groups.get(of(s)) ?? []), s.id]);
    if (groups.size < 2) return [];
    const running = list([...groups].map(([value, ids]) => `${ids.join(', ')} with ${text(value)}`));
    return [warning('CONFIG_DRIFT', `the sequencers run with ${what}: ${running}`, [], seq('doctor'))];
  };
  return [
    ...drift(
      'different lists of nodes',
      (one) => one.configDigest,
      (digest) => digest.slice(0, 8),
    ),
    ...drift('different producers', (one) => one.producer, producerText),
  ];
}

/** An address stands for one sequencer. One that has ended may have left its address to another. */
function addressFindings({ sequencers }: Facts): Finding[] {
  const at = new Map<string, string[]>();
  for (const { id, url, alive, role } of sequencers)
    if (url !== '' && alive && role !== 'stopping') at.set(url, [...(at.get(url) ?? []), id]);
  const fix = advice(
    'start each sequencer with --advertise http://HOST:PORT, an address that every sequencer can ' + 'reach',
  );
  return [...at]
    .filter(([, ids]) => ids.length > 1)
    .map(([url, ids]) => warning('SAME_ADDRESS', `${list(ids)} advertise the same address, ${url}`, [], fix));
}

function reachFindings({ sequencers, leader }: Facts): Finding[] {
  const leads = sequencers.find(({ id }) => id === leader?.id);
  if (leads === undefined) return [];
  if (leads.url === '') return addresslessLeader(leads, sequencers);
  const ids = sequencers.filter(({ alive, unreached }) => alive && unreached?.includes(leads.id)).map(({ id }) => id);
  if (ids.length === 0) return [];
  const reason = `${list(ids)} cannot forward to the leader ${leads.id} at ${leads.url}`;
  return [
    warning('LEADER_UNREACHED', reason, [], advice(`check --advertise of ${leads.id}; the log of ${ids[0]} says why`)),
  ];
}

/** Items come only over HTTP, and other sequencers take them for a leader that they cannot forward to. */
function addresslessLeader({ id, producer }: SequencerRow, sequencers: readonly SequencerRow[]): Finding[] {
  const takers = sequencers.filter(({ alive, role, url }) => alive && role !== 'stopping' && url !== '');
  if (producer !== AGREED_PRODUCERS.batch || takers.length === 0) return [];
  const reason =
    `${list(takers.map((one) => one.id))} cannot forward to the leader ${id}, because ` + `it runs without --http`;
  return [warning('LEADER_UNREACHED', reason, [], advice(`restart ${id} with --http`))];
}
