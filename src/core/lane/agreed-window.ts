// Keeps the store's de-duplication window equal to that of the current configuration (docs/PROTOCOL.md section 10). A
// sequencer that kept the window it started with could sequence a key again that the others still remember.
import type { ChainStore } from '../ports/ports.js';
import type { SequencerFacts } from '../format/heartbeat/presence.js';
import { compareVersions, configurationText, type Configuration } from '../protocol/configuration.js';
import { keyFloorMs, type KeyLimits } from '../protocol/key-window.js';
import { workingSettings, type ChosenSettings } from '../protocol/open-settings.js';
import { latestConfiguration } from '../protocol/provenance.js';

const NOT_KEPT = { dedupMs: 0, dedupItems: 0 };

export class AgreedWindow {
  private known: Configuration | null = null;
  private newest = '';
  private kept = NOT_KEPT;
  /** The blocks up to this height may have lost their keys under lower limits than the current ones. */
  private evictedBeforeRaise = Infinity;

  constructor(
    private readonly store: ChainStore,
    private readonly chosen: ChosenSettings = {},
  ) {}

  /**
   * The newest configuration that this sequencer knows, as text; '' while it counts by none. Nodes that fell back to a
   * dump show an older one than the store has, and a recovery asks for the store's.
   */
  get text(): string {
    return this.newest;
  }

  /** The configuration that this sequencer counts by. */
  agreed(configuration: Configuration | null): void {
    if (configuration === null || configuration === this.known) return;
    if (this.known !== null && configurationText(configuration) === configurationText(this.known)) return;
    this.known = configuration;
    this.newest = configurationText(latestConfiguration(configuration, this.store.keptSettings?.() ?? '')!);
    this.store.keepSettings?.(configuration);
    this.keep(workingSettings(configuration.settings, this.chosen));
  }

  /**
   * Takes the configuration that one node shows. Blocks of a new term may come before the next probe, so it may
   * lengthen the window.
   */
  shown(configuration: Configuration | null): void {
    if (configuration === null || this.known === null) return;
    if (compareVersions(configuration.version, this.known.version) <= 0) return;
    const now = this.kept;
    const next = workingSettings(configuration.settings, this.chosen);
    this.keep({
      dedupMs: Math.max(now.dedupMs, next.dedupMs),
      dedupItems: Math.max(now.dedupItems, next.dedupItems),
    });
  }

  /** A time instead of a length, because a resting lane does not rewrite its heartbeat while the window grows. */
  facts(): SequencerFacts {
    const evicted = this.store.lastEviction?.();
    const isByCount = evicted?.cause === 'count' && evicted.height > this.evictedBeforeRaise;
    return { evictedBlockMs: evicted?.timestamp ?? 0, evictedByCount: isByCount || undefined };
  }

  private keep(window: KeyLimits): void {
    const evictedHeight = this.store.lastEviction?.()?.height ?? 0;
    if (this.kept === NOT_KEPT) this.evictedBeforeRaise = this.isAtHardLimit(window) ? 0 : evictedHeight;
    else if (window.dedupItems > this.kept.dedupItems) this.evictedBeforeRaise = evictedHeight;
    this.kept = window;
    this.store.keepKeys?.(window);
  }

  /** A store does not record the limits under which an earlier process evicted keys, but a full window shows them. */
  private isAtHardLimit(window: KeyLimits): boolean {
    return keyFloorMs(window) === 0 && (this.store.keysInWindow?.() ?? 0) >= window.dedupItems;
  }
}
