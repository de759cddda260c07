// What an operator does about a running sequencer's store that would not start again. No step deletes anything, and
// `seq` never sets a store aside by itself, because it may hold the only copy of a block.
import { advice, blank, seq, type NextStep } from './steps.js';

export function replaceStore(id: string): NextStep[] {
  return [
    advice(
      `replace the store of ${id}: check its disk, stop ${id}, rename its --store directory, and start it with all ` +
        'its flags (not with --again), so that it copies the chain into an empty store',
    ),
    advice(
      'if no other sequencer has the older blocks, restore a backup into the new store before that start',
      seq('backup restore', blank('TARGET'), { store: blank('DIR') }),
    ),
    advice('with automatic recovery, then forget the old store as seq status says'),
    advice('keep the renamed directory until this passes', seq('verify')),
  ];
}

/** For a `StoreFault` in the store of sequencer `id`. */
export function storeCure({ code }: { code: string }, id: string): NextStep[] {
  if (code === 'STORE_UNREADABLE') return replaceStore(id);
  if (code === 'SNAPSHOT_DAMAGED')
    return [
      advice(`keep ${id} running while its child process has the state, and take a new snapshot`, seq('snapshot')),
      advice(`if the state is lost, start a sequencer that has a snapshot, or give ${id} a --backup that has one`),
    ];
  return [
    advice(
      `move the files back; or restart ${id} with all its flags (not with --again), once another store or a backup ` +
        'has its blocks',
    ),
    advice('to save them first', seq('backup create', blank('TARGET'), { http: blank('URL') })),
  ];
}
