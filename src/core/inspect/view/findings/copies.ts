// Blocks that lack a copy which the operator expects them to have (I20, docs/GUARANTEES.md). Pure.
import { advice, blank, restartRunning, seq } from '../../../errors/steps.js';
import { formatSize } from '../../../text/units.js';
import type { UncopiedLimit } from '../../../format/heartbeat/copy-reports.js';
import { blocksText } from '../sequencers/copy-facts.js';
import { activeLeader } from '../nodes/leader-view.js';
import { isRunning, type SequencerRow } from '../sequencers/presence.js';
import type { Facts } from './facts.js';
import { restart, type Intent } from './intents.js';
import { withoutRetired } from './known-stores.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';

const COPY_THEM = 'start the standby or fix the backup, and keep the leader running until one of them has the blocks';

const FINDINGS = {
  SINGLE_COPY: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'Blocks have only one copy' },
    explanation: {
      meaning:
        "The nodes have trimmed blocks that no standby or backup is known to have. If the leader's store is lost " +
        'now, their acknowledged items are lost too.',
      causes: [
        'the standby was stopped, or the backup failed, for longer than --retain-uncopied lasts',
        "the lane has one sequencer, and no backup on another device than that of the sequencer's store",
      ],
      todo: [
        COPY_THEM,
        'give a lone sequencer a standby or a --backup on another device, or run it with --accept-single-copy',
        'to cover a longer outage, raise maxmemory of the nodes and --retain-uncopied of every sequencer',
      ],
    },
  },
  SINGLE_COPY_BY_LIMIT: {
    kind: 'notice',
    explanation: {
      meaning:
        'A limit that you have set made the nodes trim blocks that no standby or backup is known to have, and the ' +
        'leader runs with --accept-single-copy.',
      causes: [
        '--retain-bytes is set, or --retain-uncopied is 0',
        'half of maxmemory leaves less than 32 MiB of room on every node',
        "the leader's store has reached the size of its --keep",
      ],
      todo: [COPY_THEM, 'to prevent it, raise or remove the limit in the message'],
    },
  },
  NO_ROOM_TO_HOLD: {
    kind: 'notice',
    explanation: {
      meaning:
        'No node has room to keep extra blocks for a standby or backup that lags. If it falls further behind than ' +
        "the nodes' ordinary retention, only the leader's store has the blocks in between.",
      causes: [
        'every node uses half of its maxmemory or more',
        'the streams that a repair or a recovery has set aside use that memory for a day',
        'the retained blocks have reached --retain-bytes',
      ],
      todo: [
        'before you stop a standby, raise the limit in the message',
        'or keep the leader running until the standby has returned and caught up',
      ],
    },
  },
  BACKFILL_SUSPENDED: {
    kind: 'notice',
    explanation: {
      meaning: 'A new store lacks older blocks, because no running sequencer or backup has supplied them.',
      causes: [
        'the sequencer that has them is stopped or unreachable',
        'every other store has deleted them with --keep',
      ],
      todo: [
        'start a sequencer whose store has the blocks, or give the new one a --backup that has them',
        'if that store is lost for good, run `seq store forget ID`, so that readers get BLOCK_TRIMMED',
      ],
    },
  },
  BACKUP_LOST: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'The backup has lost blocks' },
    explanation: {
      meaning: 'The backup no longer has blocks that it once had, and the sequencer has deleted them from its store.',
      causes: ['the target was emptied, or its disk is not mounted', 'a lifecycle rule of the bucket deletes files'],
      todo: [
        'remount the target, or run `seq backup create` on a store that still has the blocks',
        'if you have the old files elsewhere, `seq backup restore` makes such a store from them; do not copy them ' +
          'into a target in which a new backup has begun',
        'or accept the loss by restarting each sequencer that reports it once with `--intended backup-loss`',
      ],
    },
  },
} satisfies Declarations;

export const COPIES: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule({ facts, options }) {
    const leader = activeLeader(facts);
    const trimmed = leader?.singleCopy ? [singleCopy(leader, withoutRetired(facts, options))] : [];
    const noRoom = leader?.noRoomBy && !leader.singleCopy ? noRoomToHold(leader, withoutRetired(facts, options)) : [];
    return [
      ...trimmed,
      ...(leader?.soleCopyTo ? soleCopy(leader, facts) : []),
      ...noRoom,
      ...facts.sequencers.flatMap(lostBackup),
      ...facts.sequencers.flatMap(suspendedBackfill),
    ];
  },
};

function singleCopy(leader: SequencerRow, facts: Facts): Observation {
  const { limit, isChosen, capBytes, ...heights } = leader.singleCopy!;
  const limits: Record<UncopiedLimit, string> = {
    cap: `--retain-uncopied ${formatSize(capBytes)}`,
    off: '--retain-uncopied 0',
    'retain-blocks': '--retain-blocks',
    'retain-bytes': '--retain-bytes',
    maxmemory: 'half of their maxmemory',
    keep: "the size of the leader's --keep",
  };
  const { id, heightFrom: first = 1 } = leader;
  const deleted = { ...heights, heightTo: Math.min(heights.heightTo, first - 1) };
  const stored = { ...heights, heightFrom: Math.max(heights.heightFrom, first) };
  const reason = [
    first > heights.heightFrom && `no store or backup is known to have ${blocksText(deleted)}, which ${id} has deleted`,
    first <= heights.heightTo && `only the store of ${id} is known to have ${blocksText(stored)}`,
    `the nodes were trimmed to stay within ${limits[limit]}`,
  ];
  if (isChosen) return observed('SINGLE_COPY_BY_LIMIT', reason, [], []);
  return observed('SINGLE_COPY', reason, [], [...makeCopy(leader, facts), seq('explain', 'SINGLE_COPY')]);
}

function soleCopy(leader: SequencerRow, { sequencers }: Facts): Observation[] {
  // The leader of a resting lane learns of a new standby only with its next block.
  if (sequencers.some((one) => one !== leader && isRunning(one))) return [];
  const { id, heightFrom = 1, soleCopyTo = 0, backupOnStoreDevice } = leader;
  const reason = [
    `only the disk of ${id} has the blocks that the nodes have trimmed`,
    !backupOnStoreDevice && `it holds the only copy of ${blocksText({ heightFrom, heightTo: soleCopyTo })}`,
    backupOnStoreDevice ? 'its backup is on the device of its store' : 'there is no standby and no backup',
  ];
  const next = [
    advice(`add a standby, or restart ${id} with a --backup on another device; --accept-single-copy accepts the risk`),
    seq('explain', 'SINGLE_COPY'),
  ];
  return [observed('SINGLE_COPY', reason, [], next)];
}

function noRoomToHold({ noRoomBy, backup }: SequencerRow, { sequencers, absent }: Facts): Observation[] {
  if (sequencers.length + absent.length < 2 && !backup) return [];
  const [cause, remedy] =
    noRoomBy === 'maxmemory'
      ? ['every node uses about half of its maxmemory or more', 'raise maxmemory on the nodes']
      : ['the retained blocks have reached --retain-bytes', 'raise --retain-bytes of every sequencer'];
  const reason = ['the nodes have no room to hold extra blocks while a standby or the backup is away', cause];
  return [observed('NO_ROOM_TO_HOLD', reason, [], [advice(`before you stop a standby, ${remedy}`)])];
}

function makeCopy(leader: SequencerRow, { sequencers, absent }: Facts): Intent[] {
  const others = sequencers.filter((one) => one !== leader);
  const running = others.find(isRunning);
  if (running) return [advice(`keep ${leader.id} running until ${running.id} has fetched the blocks from it`)];
  const stopped = [...others, ...absent].map(({ id }) => id);
  return [
    ...(stopped.length > 0 ? [restart(stopped)] : []),
    ...(leader.unlistedStandbys ?? []).flatMap((id) => [
      advice(`start ${id}, which has been stopped for so long that the nodes no longer list it`),
      advice(`only if the store of ${id} is lost for good`, seq('store forget', id, { 'dry-run': true })),
    ]),
    ...(leader.backup ? [advice(`check the --backup target of ${leader.id}; the sequencer retries by itself`)] : []),
  ];
}

function lostBackup({ id, alive, backup, launch }: SequencerRow): Observation[] {
  if (!alive || !backup?.lost) return [];
  const reason = `the backup of ${id} has lost ${blocksText(backup.lost)}, which its store no longer has`;
  const again =
    launch?.by === 'command' ? seq('run', { again: true, store: launch.store, intended: 'backup-loss' }) : undefined;
  const next = [
    advice(`if the --backup target of ${id} is not mounted, mount it`),
    advice(
      "or back up a store that has the blocks, such as a restore of the backup's old files",
      seq('backup create', blank('TARGET'), { store: blank('DIR') }),
    ),
    restartRunning(
      id,
      `if the blocks are gone for good, stop ${id} and start it once with --intended backup-loss`,
      again,
    ),
  ];
  return [{ subject: { kind: 'backup', id }, ...observed('BACKUP_LOST', reason, [], next) }];
}

function suspendedBackfill(row: SequencerRow): Observation[] {
  const { id, alive, backfillSuspended, backfillAwaits = [], heightFrom } = row;
  if (!alive || !backfillSuspended) return [];
  const reason = `${id} lacks the blocks below ${heightFrom}, and has found no source for them`;
  const keep = advice(`keep any store that has those blocks; ${id} copies them when that store's sequencer runs`);
  const forget = backfillAwaits.map((source) =>
    advice(`only if the store of ${source} is lost for good`, seq('store forget', source, { 'dry-run': true })),
  );
  return [aboutSequencer(id, observed('BACKFILL_SUSPENDED', reason, [], [keep, ...forget]))];
}
