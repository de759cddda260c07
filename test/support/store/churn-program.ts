// What test/long/store-kills.test.ts kills: `backup STORE TARGET`, `restore STORE TARGET` or `trim STORE`. Its first line
// says that the work begins. `trim` never ends, and prints each height that is synced.
import { writeSync } from 'node:fs';
import { restoreBackup } from '../../../src/cli/compose/backup-restore.js';
import { storeSource } from '../../../src/cli/compose/backups.js';
import { folderTarget } from '../../../src/adapters/backup/folder-target.js';
import { BackupWriter } from '../../../src/core/backup/save/save.js';
import { CHURN, blocksFrom } from './churn-chain.js';
import { openStore } from './open-store.js';

const [job, dir, name = ''] = process.argv.slice(2) as [string, string, string?];
const target = folderTarget(name);
const watcher = { signal: new AbortController().signal, progress: () => {} };

writeSync(1, 'begun\n');
if (job === 'backup')
  await new BackupWriter({ wall: Date.now }).save(target, await storeSource(dir, () => {}), watcher);
else if (job === 'restore') await restoreBackup({ target, dir, lane: undefined, toHeight: undefined, ...watcher });
else {
  const store = await openStore({ dir, ...CHURN });
  for (;;) {
    // As in a sequencer, a trim and the next appends run side by side.
    const trimming = store.trim(store.head().height - CHURN.keepBlocks + 1);
    await Promise.all([trimming, ...blocksFrom(store.head(), 5).map((block) => store.append(block))]);
    writeSync(1, `${store.head().height}\n`);
  }
}
