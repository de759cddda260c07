// The application of a story with `--applications`: a child that counts items, its snapshots, `--keep` and a backup.
import type { Build } from '../../support/memory/virtual-child.js';
import type { MemoryStage } from '../memory/stage.js';
import type { Service } from '../site.js';

export type Defect = 'crash' | 'other results' | 'outage' | 'snapshot error' | 'snapshot crash';

const KEPT_BLOCKS = 8;
/** After this many blocks, neither the nodes nor the stores have the earlier ones. */
export const TRIMMING_BLOCKS = 2 * KEPT_BLOCKS;
export const APPLICATION_FLAGS = {
  init: ['--dedup-items', '4'],
  run: [
    '--keep',
    `${KEPT_BLOCKS}`,
    '--retain-uncopied=0',
    '--retain-blocks',
    '6',
    '--snapshot-every',
    '4',
    '--backup',
    '/backup',
    '--backup-every',
    '2s',
  ],
  child: ['--apply', '--', 'counter'],
};

export class Application {
  /** By sequencer. The first two kinds belong to a build, so they begin and end with the next child. */
  readonly defects = new Map<string, Defect>();

  constructor(private readonly stage: MemoryStage) {
    stage.buildOf = (id) => this.buildOf(id);
  }

  /** What is wrong with the lane on its running sequencers. The backup and `--keep` may lag by a few blocks. */
  async findHarm(lane: string, runners: readonly Service[]): Promise<string | undefined> {
    const defect = runners.map(({ id }) => this.defects.get(id)).find(Boolean);
    if (defect !== undefined) return `has a child with the defect "${defect}"`;
    const apis = runners.map(({ address }) => this.stage.laneAt(address, lane)!);
    const height = Math.max(...apis.map((api) => api.status().height));
    const states = new Set<string>();
    for (const api of apis) {
      const asked = await api.machine?.query('0', height, 1000);
      if (asked === undefined || !('json' in asked)) return 'has a replica that answers no query';
      states.add(asked.json);
      if (api.status().firstHeight! < height - TRIMMING_BLOCKS) return 'has a store that is not trimmed';
    }
    if (states.size > 1) return 'has replicas with different states';
    const isBackedUp = !this.stage.backups.failure && (await this.stage.backedUpTo(lane)) >= height - KEPT_BLOCKS;
    return isBackedUp ? undefined : 'is not backed up';
  }

  private buildOf(id: string): Build {
    const has = (defect: Defect): boolean => this.defects.get(id) === defect;
    const step = has('other results') ? 2 : 1;
    return {
      version: `${step}`,
      features: ['query', 'snapshot'],
      adds: () => step,
      crashes: has('crash'),
      hasOutage: () => has('outage'),
      snapshotFault: () => (has('snapshot error') ? 'reply' : has('snapshot crash') ? 'exit' : undefined),
    };
  }
}
