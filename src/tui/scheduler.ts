// Decides when each source is read, and opens and closes lanes and the fleet as the operator enters and leaves them.
import type { Clock } from '../core/ports/ports.js';
import { pause } from '../core/base/pause.js';
import { staleAgeMs, type Reading } from './model/reading.js';
import { currentPage, type Scope } from './model/state.js';
import { DEFAULT_INTERVAL_MS, type ChainReader, type ReadRequest, type Source } from './sources/source.js';
import type { Store } from './store.js';

export interface SchedulerOptions {
  clock: Clock;
  /** One for each root of the state. */
  sources: readonly Source[];
  openSource(scope: Scope): Promise<Source>;
  onReading(scope: Scope, reading: Reading, before: Reading | undefined): void;
  onError(error: unknown): void;
}

interface Subscription {
  source?: Source;
  opened: PromiseWithResolvers<Source>;
  /** Ends the pause before the next reading. */
  wake: AbortController;
}

/** All background tabs together probe a node twice a second, which leaves most of its budget to the shown one. */
const BACKGROUND_MS = 500;

export class Scheduler {
  private readonly subscriptions = new Map<Scope, Subscription>();
  private lastRequest = '';

  constructor(
    private readonly store: Store,
    private readonly options: SchedulerOptions,
  ) {}

  /** Returns the function that stops all reading. */
  start(): () => void {
    const stopped = new AbortController();
    const unsubscribe = this.store.subscribe(() => this.reconcile());
    this.reconcile();
    this.keepTime(stopped.signal).catch(this.options.onError);
    return () => {
      unsubscribe();
      stopped.abort();
      for (const scope of this.subscriptions.keys()) this.unsubscribe(scope);
    };
  }

  /** For the page of a lane, which may still be opening. */
  async shownChain(): Promise<ChainReader> {
    return (await this.subscriptions.get(currentPage(this.store.state).scope)!.opened.promise).chain!;
  }

  private get shownSource(): Source | undefined {
    return this.subscriptions.get(currentPage(this.store.state).scope)?.source;
  }

  refresh(): void {
    this.subscriptions.get(currentPage(this.store.state).scope)?.wake.abort();
  }

  private reconcile(): void {
    const { state } = this.store;
    const { scope: shown } = currentPage(state);
    const request = JSON.stringify([shown, state.intervalMs]);
    if (request === this.lastRequest) return;
    this.lastRequest = request;
    this.refresh();
    const wanted = new Set([...state.roots, ...state.stack.map(({ scope }) => scope)]);
    for (const scope of wanted) if (!this.subscriptions.has(scope)) this.follow(scope).catch(this.options.onError);
    for (const scope of this.subscriptions.keys()) {
      if (wanted.has(scope)) continue;
      this.unsubscribe(scope);
      this.store.dispatch({ type: 'closed', scope }, true);
    }
  }

  private unsubscribe(scope: Scope): void {
    this.subscriptions.get(scope)?.wake.abort();
    this.subscriptions.delete(scope);
  }

  private async follow(scope: Scope): Promise<void> {
    const { clock, sources } = this.options;
    const own: Subscription = { wake: new AbortController(), opened: Promise.withResolvers() };
    const isWanted = (): boolean => this.subscriptions.get(scope) === own;
    this.subscriptions.set(scope, own);
    const tab = sources.findIndex((source) => source.scope === scope);
    if (tab > 0) await pause(clock, tab * BACKGROUND_MS, own.wake.signal);
    own.source = sources[tab] ?? (await this.openSource(scope));
    if (own.source) own.opened.resolve(own.source);
    try {
      while (own.source && isWanted()) {
        own.wake = new AbortController();
        const reading = await own.source.read(this.requestFor(scope));
        if (reading && isWanted()) this.publish(scope, reading);
        await pause(clock, reading?.intervalMs ?? DEFAULT_INTERVAL_MS, own.wake.signal);
      }
    } finally {
      await own.source?.close?.();
    }
  }

  private async openSource(scope: Scope): Promise<Source | undefined> {
    const { store } = this;
    try {
      return await this.options.openSource(scope);
    } catch (error) {
      while (currentPage(store.state).scope === scope) store.dispatch({ type: 'back' });
      store.dispatch({
        type: 'message',
        text: `${scope ?? 'the fleet'} cannot be opened: ${(error as Error).message}`,
      });
      return undefined;
    }
  }

  private requestFor(scope: Scope): ReadRequest {
    const { intervalMs, roots } = this.store.state;
    const page = currentPage(this.store.state);
    if (scope === null || scope === page.scope) return { intervalMs };
    const backgroundMs = Math.max(intervalMs ?? DEFAULT_INTERVAL_MS, BACKGROUND_MS * (roots.length - 1));
    return { intervalMs: backgroundMs, withEntries: false };
  }

  private publish(scope: Scope, reading: Reading): void {
    const { state, dispatch } = this.store;
    const before = state.readings.get(scope);
    const isHidden = scope !== currentPage(state).scope && reading.verdict === before?.verdict;
    dispatch({ type: 'reading', scope, reading }, isHidden);
    this.options.onReading(scope, reading, before);
  }

  /** Time alone draws a frame only to show that the data is old, or to remove a message. */
  private async keepTime(stopped: AbortSignal): Promise<void> {
    const { clock } = this.options;
    while (!stopped.aborted) {
      const { state, dispatch } = this.store;
      const reading = state.readings.get(currentPage(state).scope);
      const isOverdue = reading && staleAgeMs(reading, clock.now()) !== null;
      if (state.message || isOverdue) dispatch({ type: 'tick', awaitedNodes: this.shownSource?.awaitedNodes ?? [] });
      await pause(clock, 1000, stopped);
    }
  }
}
