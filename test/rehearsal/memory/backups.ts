// The backups of a story: the shipped writer and reader on targets in memory. The writer runs inside the sequencer's
// process, because the stage starts no other one. It does not prune.
import { folderSource } from '../../../src/cli/compose/backups.js';
import type { RunMachine } from '../../../src/cli/compose/run-machine.js';
import { BackupReader } from '../../../src/core/backup/read/backed-blocks.js';
import { readCatalog } from '../../../src/core/backup/catalog/catalog.js';
import { chainFolder } from '../../../src/core/backup/layout/files.js';
import { headOf } from '../../../src/core/backup/catalog/holdings.js';
import { BackupWriter } from '../../../src/core/backup/save/save.js';
import { BackedSnapshots } from '../../../src/core/backup/layout/snapshots.js';
import type { BackupTarget } from '../../../src/core/backup/target.js';
import { memoryTarget, watcher } from '../../support/states/backups.js';
import type { Disks } from './disks.js';
import type { Life } from './time.js';

const FIRST_ROUND_MS = 2000;
const EARLY_ROUND_MS = 1000;
const BEHIND_ROUNDS = 3;

export class Backups {
  /** While it is set, every round fails with it. */
  failure: string | undefined;
  private readonly targets = new Map<string, BackupTarget>();

  constructor(private readonly disks: Disks) {}

  /** The highest block of the lane in any target. */
  async heightOf(lane: string): Promise<number> {
    const catalogs = await Promise.all([...this.targets.values()].map((target) => readCatalog(target, {})));
    return Math.max(0, ...catalogs.flatMap(({ chains }) => chains.filter((one) => one.lane === lane).map(headOf)));
  }

  snapshotsIn(target: string, chain: { cluster: string; lane: string }): BackedSnapshots {
    return new BackedSnapshots(this.targets.get(target)!, chainFolder(chain));
  }

  /** The rounds end with `life`. */
  starterFor(life: Life): RunMachine['startBackup'] {
    return ({ target: name, everyMs }, { dir, facts }) => {
      if (!this.targets.has(name)) this.targets.set(name, memoryTarget());
      const target = this.targets.get(name)!;
      const writer = new BackupWriter(life, { repeats: true, takesTurns: true });
      const reader = new BackupReader(async () => target);
      const startedAtMs = life.wall();
      const saved = new Map<string, number>();
      let isEarly = false;
      let failedRounds = 0;
      const round = async (isLast = false): Promise<void> => {
        isEarly = false;
        cancel = life.after(everyMs, () => void round());
        failedRounds = this.failure === undefined ? 0 : failedRounds + 1;
        facts.backupFailure = this.failure;
        facts.backupBehind = failedRounds < BEHIND_ROUNDS ? undefined : `lately: ${this.failure}`;
        if (failedRounds > 0) return saved.clear();
        const source = folderSource(this.disks.read(dir), (chain) => this.disks.snapshotsOf(dir, chain));
        if (source.chains.length === 0) return;
        const { lanes, asOfMs } = await writer.save(target, source, watcher, life.wall(), { isLast });
        for (const { lane, height } of lanes) saved.set(lane, height);
        facts.backupLagMs = life.wall() - asOfMs;
      };
      let cancel = life.after(FIRST_ROUND_MS, () => void round());
      return {
        finish: async () => {
          cancel();
          if (this.failure === undefined) return void (await round(true));
          const lanes = this.disks.read(dir).lanes.map(async (lane) => [lane, await this.heightOf(lane)] as const);
          return { savedTo: new Map(await Promise.all(lanes)), failure: this.failure };
        },
        blocksOf: (identity) => ({
          ...reader.lane(identity),
          startedAtMs,
          savedTo: () => saved.get(identity.lane) ?? 0,
          report() {
            const to = saved.get(identity.lane);
            return to === undefined ? {} : { id: name, range: to > 0 ? { from: 1, to } : undefined };
          },
          saveSoon() {
            if (isEarly) return;
            isEarly = true;
            cancel();
            cancel = life.after(EARLY_ROUND_MS, () => void round());
          },
        }),
        stop: () => cancel(),
      };
    };
  }
}
