// The snapshots that a child has declined, or has died on twice (docs/EXEC.md, "Snapshots"). Their files are sound, and
// another build may load them. So they are only passed over, and only by this process.
import { heightOfSnapshot } from '../../format/chain/snapshot.js';

const MOST_DEATHS = 2;

export class UnusableSnapshots {
  /** What became of the first one that was passed over. */
  first: string | undefined;
  private readonly deaths = new Map<string, number>();
  private version: string | undefined;

  has(id: string): boolean {
    return (this.deaths.get(id) ?? 0) >= MOST_DEATHS;
  }

  /** Returns what to tell, when the snapshot is passed over from now on. */
  failed(id: string, how: 'declined' | 'died'): string | undefined {
    this.deaths.set(id, how === 'declined' ? MOST_DEATHS : (this.deaths.get(id) ?? 0) + 1);
    if (!this.has(id)) return undefined;
    const did = how === 'declined' ? 'has declined' : 'has failed twice to load';
    const told = `the child process ${did} the snapshot at height ${heightOfSnapshot(id)}`;
    this.first ??= told;
    return told;
  }

  loaded(id: string): void {
    this.deaths.delete(id);
  }

  /** Another build gets every snapshot anew. */
  offeredTo(version: string | undefined): void {
    if (version !== this.version) this.forget();
    this.version = version;
  }

  forget(): void {
    this.deaths.clear();
    this.first = undefined;
  }
}
