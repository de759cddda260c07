// A store gets the records that it lacks from its backup, before its child gets their blocks (docs/EXEC.md, "History").
// Otherwise a new build on an empty store would make its own history beside the one in the backup. A backup that does
// not answer holds the child up once, for a few seconds.
import type { ChainStore, Clock } from '../../ports/ports.js';
import type { StateHistory } from '../../ports/state-history.js';
import type { BackedBlocks, BackedRecords } from '../../ports/trimmed.js';
import type { Height } from '../../protocol/types.js';

const BLOCKS_AT_ONCE = 1024;
const READ_LIMIT_MS = 10_000;

export interface BackedHistoryOptions {
  store: Pick<ChainStore, 'head' | 'header'>;
  history: StateHistory;
  backup: Pick<BackedBlocks, 'records' | 'startedAtMs'>;
  clock: Clock;
  warn(text: string): void;
}

export class BackedHistory {
  /** The backup has nothing to add to the records up to here. */
  private doneUpTo: Height;
  private records: BackedRecords | undefined;
  private reading: Promise<void> | undefined;
  private readonly startedAtMs: number;

  constructor(private readonly options: BackedHistoryOptions) {
    this.doneUpTo = options.history.mark().agreed;
    this.startedAtMs = options.backup.startedAtMs ?? options.clock.wall();
  }

  /** Whether the child must wait for `fetch` before it gets this block of the store. */
  isAwaited(height: Height): boolean {
    if (height <= this.doneUpTo) return false;
    const { store, history } = this.options;
    const header = store.header(height);
    if (header === undefined) return false;
    // The running replicas compare blocks that are newer than this process, so a new lane needs no survey.
    if (header.timestamp > this.startedAtMs) this.finish();
    return height > this.doneUpTo && history.get(height) === undefined;
  }

  /** Never rejects. */
  fetch(from: Height): Promise<void> {
    const { clock, warn } = this.options;
    return (this.reading ??= new Promise<void>((resolve, reject) => {
      const cancel = clock.after(READ_LIMIT_MS, () => reject(new Error(`no answer within ${READ_LIMIT_MS} ms`)));
      void this.read(from).then(resolve, reject).finally(cancel);
    })
      .catch(({ message }: Error) => {
        this.finish();
        warn(
          `from block ${from} on, the state of the child process is not compared with the state history ` +
            `recorded in the backup: ${message}`,
        );
      })
      .finally(() => (this.reading = undefined)));
  }

  private async read(from: Height): Promise<void> {
    const { store, history, backup } = this.options;
    const records = this.records ?? (await backup.records());
    if (records === undefined || from > records.last || this.doneUpTo === Infinity) return this.finish();
    this.records = records;
    const to = Math.min(records.last, store.head().height, from + BLOCKS_AT_ONCE - 1);
    for (let height = from; height <= to; height++) {
      const header = store.header(height);
      const record = header && (await records.get(header));
      if (this.doneUpTo === Infinity) return;
      if (record === undefined || history.get(height) !== undefined) continue;
      history.keep(record);
      // A backup holds only what the replicas have agreed on.
      const mark = history.mark();
      if (!mark.disputed && mark.agreed < height) history.note({ ...mark, agreed: height });
    }
    this.doneUpTo = to;
  }

  private finish(): void {
    this.doneUpTo = Infinity;
    this.records = undefined;
  }
}
