// How long does the store remember keys? As the cluster's configuration says now (docs/PROTOCOL.md section 10). With
// the window of its start, a sequencer would sequence a key again that the others still know.
import type { ChainStore } from '../ports.js';
import { compareVersions, type Configuration } from '../protocol/configuration.js';

export class AgreedWindow {
  private known: Configuration | null = null;

  constructor(private readonly store: ChainStore) {}

  /** The configuration that this sequencer counts by. */
  agreed(configuration: Configuration | null): void {
    if (configuration === null || !this.isNew(configuration)) return;
    this.known = configuration;
    this.store.keepKeys?.(configuration.settings);
  }

  /** What one node shows. Blocks of a new term may come before the next probe, so it may lengthen the window. */
  shown(configuration: Configuration | null): void {
    if (configuration === null || this.known === null || !this.isNew(configuration)) return;
    const [now, next] = [this.known.settings, configuration.settings];
    this.store.keepKeys?.({
      dedupMs: Math.max(now.dedupMs, next.dedupMs),
      dedupItems: Math.max(now.dedupItems, next.dedupItems),
    });
  }

  private isNew({ version }: Configuration): boolean {
    return this.known === null || compareVersions(version, this.known.version) > 0;
  }
}
