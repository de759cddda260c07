// Errors of stores, backups, streams, peers and bundles.
import type { Code } from './code.js';

export const DATA = {
  STORE_UNREADABLE: {
    meaning: 'The store cannot be read.',
    causes: [
      'permissions',
      'a damaged file, or a file of another program',
      'its journal is damaged or missing',
      'a later release wrote it',
    ],
    todo: [
      'check the folder of --store, and keep it: it may hold acknowledged blocks that nobody else has',
      'for a store of a later release: run that release, or its seq store downgrade',
      'for a damaged journal: touch DIR/accept-journal-loss keeps what lies before the damage (docs/DISK.md)',
      'otherwise start with an empty store in another folder: it is filled from nodes and peers',
    ],
  },
  STORE_DAMAGED: {
    meaning:
      "A block in a sequencer's store does not match its hash. No node, feed, child or peer gets it. The sequencer " +
      'fetches the right bytes from the nodes and from peers, and checks them against the chain.',
    causes: ['a disk or memory that changed bits', 'a file changed by hand'],
    todo: ['check the disk', 'start a sequencer that has the block, with --http: the store is repaired from it'],
  },
  STORE_FOREIGN: {
    meaning: 'The store holds the chain of another cluster or lane.',
    causes: ['a wrong --store', 'the cluster was made anew'],
    todo: [
      'give each cluster and lane its own store',
      'after seq cluster init on nodes that had lost their data: empty them, and give the store to seq cluster recover',
    ],
  },
  STORE_LOCKED: {
    meaning: 'Another process is using this store for writing.',
    causes: ['a sequencer with the same --store runs, here or in another container'],
    todo: ['stop it, or choose another --store'],
  },
  STORE_NOT_EMPTY: {
    meaning: 'A restore was asked to write into a directory that holds a store.',
    causes: ['--store names the store of a sequencer', 'the restore has been done already'],
    todo: ['name a new directory: the store that is there may hold blocks that the backup lacks'],
  },
  STORE_TRIMMED: {
    meaning: 'The store begins above block 1, so release 0.1.0 cannot read it.',
    causes: ['its sequencer ran with --keep', 'it joined from a snapshot, or from peers that were trimmed'],
    todo: ['restore a backup of the whole chain into a new directory, and downgrade that store'],
  },
  STORE_OF_FLEET: {
    meaning: 'One lane of the store of a fleet was to be downgraded. The fleet could not read that lane afterwards.',
    causes: ['a sequencer with --lanes used the store last, and --lane or the context names a lane'],
    todo: [
      'to go on as a fleet, leave the lane out: the command then checks that release 0.1.0 can read every lane',
      'to run this lane alone, start this release once on the store with --lane, stop it, and downgrade then',
    ],
  },
  STORE_OVER_BOUND: {
    meaning: 'A store holds more than --keep allows, because its older blocks are still needed. Commits continue.',
    causes: [
      'the nodes retain them (--retain-blocks, --retain-bytes)',
      'their keys are remembered (seq cluster set --dedup-window, --dedup-items)',
      'a child needs them, because it has no newer snapshot',
      'the backup does not hold them yet',
    ],
    todo: ['remove the cause that seq status names, or raise --keep (docs/DISK.md)'],
  },
  BLOCK_TRIMMED: {
    meaning: 'The block was committed, and has been removed since. The message says where the chain now begins.',
    causes: ['the sequencers run with --keep, and have no --backup that holds the block'],
    todo: [
      'seq stream tail --backup TARGET reads it from a backup',
      'or continue at the first block, without the older ones',
    ],
  },
  BACKUP_BEHIND: {
    meaning:
      'A sequencer with --backup has not completed a round for three times --backup-every, or the backup has lost ' +
      'blocks that its store no longer has, or it belongs to another chain. Commits continue.',
    causes: ['the target cannot be written, or belongs to another chain', 'the first backup of a long chain'],
    todo: ['remove the cause that seq status and the log name: the backup then continues by itself'],
  },
  BACKUP_DAMAGED: {
    meaning: 'A file of the backup does not match its digest, or a range of blocks is missing.',
    causes: ['a disk that changed bits', 'an incomplete copy', 'a file that was removed'],
    todo: [
      'seq backup verify TARGET names each range and file',
      'move damaged files away; seq backup create then writes what is missing',
      'seq backup restore --to-height restores what lies below the damage, and --lanes the other lanes',
    ],
  },
  BACKUP_FOREIGN: {
    meaning: 'The backup holds another cluster, or other blocks at the same heights.',
    causes: ['a wrong target', 'a recovery lost blocks that the backup has, and the chain went on differently'],
    todo: ['keep that backup, and name a new target'],
  },
  BACKUP_NOT_FOUND: {
    meaning: 'The target holds no backup, or not the lane or height that was asked for.',
    causes: ['a wrong target or --lane', 'a disk that is not mounted'],
    todo: ['seq backup ls TARGET shows what it holds'],
  },
  BACKUP_UNREACHABLE: {
    meaning: 'The directory or bucket of a backup could not be read or written.',
    causes: [
      'permissions or credentials',
      'a full or unmounted disk',
      'a bucket that does not exist, or an unreachable server',
    ],
    todo: ['remove the cause and run the command again: the files that are there stay valid'],
  },
  STORE_NO_ROOM: {
    meaning: 'A chain must be copied into the other file of its store, and the disk has no room for the copy.',
    causes: ['the first start on a store of release 0.1.0', 'seq store downgrade'],
    todo: ['make room on the disk and run the command again: the original is removed once the copy is whole'],
  },
  STORE_ON_NETWORK: {
    meaning: 'The store lies on a network disk. LMDB is made for disks of one machine.',
    causes: ['--store names a directory of NFS, SMB, CephFS or the like'],
    todo: ['put the store on a disk of this machine: a new one is filled from nodes and peers'],
  },
  LOG_LINES_LOST: {
    meaning: 'Nothing read the log for a while. Its buffer filled up, and further lines were dropped.',
    causes: ['the reader of the pipe stalled', 'a terminal was stopped (Ctrl-S)', 'the disk of the log was full'],
    todo: ['look at what reads the log', 'the log is complete again after this line'],
  },
  STORE_NOT_FOUND: {
    meaning: 'There is no store in that folder.',
    causes: ['a wrong path', 'no sequencer ran there yet'],
    todo: ['check --store'],
  },
  STORE_WRITE_FAILED: {
    meaning: 'A committed block could not be written to the store; no receipt was given for it.',
    causes: ['the disk is full or read-only', 'the store has outgrown the limit of address space (ulimit -v)'],
    todo: ['repair the disk or raise the limit, and start the sequencer again'],
  },
  STORE_CLOSED: {
    meaning: 'The store was closed while a command still needed it.',
    causes: ['the process is stopping'],
    todo: ['start it again'],
  },
  HEIGHT_NOT_FOUND: {
    meaning: 'That height is not committed yet.',
    causes: ['a height above the head'],
    todo: ['seq stream tail --follow waits for it'],
  },
  BELOW_FLOOR: {
    meaning: 'The nodes no longer keep that height, and nobody else offered it.',
    causes: ['older than the retained blocks'],
    todo: ['name a sequencer (--peer URL) or a store (--store DIR) that has it', 'start at the floor in the message'],
  },
  BLOCK_UNREADABLE: {
    meaning: 'The block is committed, but no node gave it in time, or its data cannot be cut into items.',
    causes: ['nodes silent or slow, or their copies are damaged', 'a later release wrote the block'],
    todo: [
      'if no node gave it: run it again, or raise --node-timeout',
      'otherwise read blocks instead of items, or use the release that wrote it',
    ],
  },
  ARCHIVE_CHANGED: {
    meaning: 'A feed or store gave different blocks the second time.',
    causes: ['it was replaced while it was read'],
    todo: ['run it again'],
  },
  NO_BLOCK: {
    meaning: 'The sequencer has no block at that height.',
    causes: ['not committed yet'],
    todo: ['GET /v1/head', 'seq stream tail'],
  },
  CURSOR_LOST: {
    meaning:
      "The confirmed chain does not have the block of a consumer's cursor. Continuing would skip new items and " +
      'keep lost ones.',
    causes: ['a recovery or a restore that left out blocks', 'a cursor of another cluster or lane'],
    todo: ['seq history', 'undo the effects of the lost items, and continue from an older cursor'],
  },
  PEER_URL: {
    meaning: 'A peer is the HTTP address of a sequencer.',
    causes: ['a typo'],
    todo: ['--peer http://HOST:PORT'],
  },
  PEER_UNREACHABLE: {
    meaning: 'The peer did not answer, or wants a token.',
    causes: ['it is down', 'it runs with --http-token-file'],
    todo: ['check the address', '--http-token-file FILE'],
  },
  PEER_LACKS_BLOCKS: {
    meaning: 'The peer does not have the blocks that are needed.',
    causes: ['its store begins above them'],
    todo: ['name another peer'],
  },
  PEER_SPOKE_GARBAGE: {
    meaning: 'The data that the peer sent cannot be read or does not match its hashes. None of it was used.',
    causes: ['not a sequencer', 'another version'],
    todo: ['check the address'],
  },
  RANGE_TOO_LONG: {
    meaning: 'The range has too many blocks to verify at once.',
    causes: ['a store very far behind'],
    todo: ['copy the store of a sequencer that has them'],
  },
  MALFORMED_BLOCK: {
    meaning: 'A block holds no items that this version can read.',
    causes: ['made by --producer exec', 'made by a newer version'],
    todo: ['read it without --items'],
  },
  DOCUMENT_TOO_LARGE: {
    meaning: 'The answer is too long for one document.',
    causes: ['-o json or yaml over a long range'],
    todo: ['-o ndjson', 'a shorter range'],
  },
  BOOTSTRAP_BROKEN_OFF: {
    meaning: 'The initialisation of the nodes (cluster init) did not finish.',
    causes: ['a node was lost in the middle', 'Ctrl-C'],
    todo: ['seq cluster init again: it finishes what was begun'],
  },
  NO_PEER: {
    meaning: 'Blocks are needed that the nodes no longer keep, and no peer was named that could give them.',
    causes: ['a store whose head is below the retained blocks', 'an empty store beside an older chain'],
    todo: ['run with --peer URL of a sequencer that has them'],
  },
  RECOVERY_BROKEN_OFF: {
    meaning:
      'A recovery did not finish. A node that the recovery marked does not take part until it has the ' +
      'whole chain.',
    causes: ['a node was lost in the middle', 'Ctrl-C'],
    todo: ['seq cluster recover again: it makes a new plan from the present state and continues'],
  },
  NOTHING_TO_RECOVER_FROM: {
    meaning: "Neither a node nor a reachable sequencer's store holds a chain that can be verified.",
    causes: ['every node was wiped and no sequencer runs'],
    todo: [
      'start a sequencer with its store, or name one: --peer URL',
      'give the store of a sequencer that does not run: --store DIR',
      'only if no store and no backup has the chain of a lane: seq lane add NAME --anew',
    ],
  },
  CLUSTER_RECOVERED: {
    meaning:
      'The cluster was recovered under a new generation while this sequencer ran. Processes of the old ' +
      'generation must not write any more.',
    causes: ['seq cluster recover'],
    todo: ['start the sequencer again: its store is unchanged'],
  },
  NOT_A_BUNDLE: {
    meaning: 'The file given as --from-bundle is not one that `seq stream export` wrote.',
    causes: ['a wrong path', 'a directory, a pipe or a device'],
    todo: ['seq stream export'],
  },
  BUNDLE_VERSION: {
    meaning: 'The bundle was written in a form that this version does not read.',
    causes: ['it was made by another version of seq'],
    todo: ['use the version that wrote it: head -c 100 FILE names it'],
  },
  BUNDLE_DAMAGED: {
    meaning:
      'The bundle was cut short or changed: a line is malformed, or the content does not match the ' +
      'digest in the bundle. Nothing of it is shown.',
    causes: ['an incomplete copy', 'changed with an editor'],
    todo: ['copy it again', 'seq stream export'],
  },
  BUNDLE_TOO_LARGE: {
    meaning: 'The bundle is larger than the limit for files from elsewhere.',
    causes: ['very long streams or blocks', 'not a bundle at all'],
    todo: ['seq stream export --from HEIGHT --to HEIGHT', 'seq stream export --no-payloads'],
  },
  NOT_ADMITTED_YET: {
    meaning: 'The leader has not admitted the node within the limit.',
    causes: ['it runs with --no-readmit', 'it does not reach the node', 'the node needs many blocks first'],
    todo: ['seq node admit --on ID --timeout 2m', "read the leader's log"],
  },
  STORE_FAILED: {
    meaning: 'The sequencer stopped: its store did not take a committed block. The block is safe on a quorum of nodes.',
    causes: ['the disk is full, read-only or broken'],
    todo: ['repair the disk and start the sequencer again', 'keep the store directory'],
  },
} satisfies Record<string, Code>;
