// Holds the state outside React, so that sources can update it and components can subscribe to it.
import type { Clock } from '../core/ports/ports.js';
import { initialState, reduce, type WatchAction, type WatchSetup, type WatchState } from './model/state.js';

export class Store {
  state: WatchState;
  private readonly listeners = new Set<() => void>();

  constructor(
    setup: WatchSetup,
    private readonly clock: Pick<Clock, 'now'>,
  ) {
    this.state = initialState(setup);
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  /** `isSilent`: the change cannot be seen, so no frame is drawn for it. */
  readonly dispatch = (action: WatchAction, isSilent = false): void => {
    this.state = reduce(this.state, action, this.clock.now());
    if (!isSilent) for (const listener of this.listeners) listener();
  };
}
