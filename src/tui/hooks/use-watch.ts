// How components reach the state, and the few things that they can do outside the screen.
import { createContext, useContext } from 'react';
import type { JumpTargets } from '../jump.js';
import type { Action } from '../model/action.js';
import type { RowCommand } from '../model/commands.js';
import type { Reading } from '../model/reading.js';
import type { Page, WatchAction, WatchState } from '../model/state.js';
import type { ChainReader } from '../sources/source.js';
import type { NextStep } from '../../core/errors/steps.js';

export interface Effects extends JumpTargets {
  quit(): void;
  refresh(): void;
  copy(text: string): void;
  /** The only effect that can change the cluster. */
  run(action: Action): void;
  /** Returns the path of the new file. */
  save(reading: Reading): Promise<string>;
  /** In the lane of the current page. */
  compare: ChainReader['compare'];
}

/** What the focused panel offers for its selected row. The footer shows it and handles its keys. */
export interface Selection {
  /** The default is the next steps of the verdict. */
  steps?: readonly NextStep[];
  commands?: readonly RowCommand[];
  /** Keys that the panel handles itself. */
  hints?: readonly (readonly [hotkey: string, meaning: string])[];
  canOpen?: boolean;
  canFilter?: boolean;
  canSort?: boolean;
  hasSiblings?: boolean;
}

interface Watch {
  state: WatchState;
  page: Page;
  /** Undefined while the nodes of the page's scope have not been read. */
  reading: Reading | undefined;
  dispatch(action: WatchAction): void;
  select(selection: Selection): void;
  /** Undefined in a frame that is only printed. */
  effects: Effects | undefined;
}

export const WatchContext = createContext<Watch | null>(null);

export function useWatch(): Watch {
  return useContext(WatchContext)!;
}

/** For views and panels, which are only rendered when there is a reading. */
export function useReading(): Reading {
  return useWatch().reading!;
}
