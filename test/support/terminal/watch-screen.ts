// The real components of `seq watch`, without a terminal or nodes. Readings and keys go in, and frames come out.
import { EventEmitter } from 'node:events';
import { createElement } from 'react';
import type { HeightComparison } from '../../../src/core/compare/types.js';
import { stepLine } from '../../../src/core/errors/step-lines.js';
import type { Overview } from '../../../src/core/inspect/survey/overview.js';
import { App } from '../../../src/tui/app.js';
import type { Effects } from '../../../src/tui/hooks/use-watch.js';
import { nextFleetReading, nextLaneReading, type Reading } from '../../../src/tui/model/reading.js';
import type { Scope, WatchSetup } from '../../../src/tui/model/state.js';
import { Store } from '../../../src/tui/store.js';
import { mount, type MountedApp } from '../../../src/tui/terminal/mount.js';
import { applyTheme } from '../../../src/tui/terminal/theme.js';
import { probe, start, type ProbeOptions } from './watch-states.js';

export const HEALTHY = 'x9@3 x9@3 x9@3';

export class WatchScreen {
  lane = start(3);
  others: Reading['others'] = null;
  now = 0;
  compare = (height: number): HeightComparison => ({ height, committed: null, versions: [], unread: [] });
  /** With colours and Unicode. */
  frame = '';
  frames = 0;
  readonly calls: string[] = [];
  readonly store: Store;
  private readonly app: MountedApp;
  private failure: unknown;

  constructor(setup: Partial<WatchSetup> = {}) {
    const defaults = { title: 'lab', roots: [''], isBundle: false, allowsActions: false, intervalMs: undefined };
    this.store = new Store({ ...defaults, size: { columns: 80, rows: 24 }, ...setup }, { now: () => this.now });
    const effects: Effects = {
      quit: () => this.calls.push('quit'),
      refresh: () => this.calls.push('refresh'),
      copy: (text) => this.calls.push(`copy ${text}`),
      run: ({ step, aim }) => this.calls.push(stepLine(step, aim).text),
      save: async () => `seq-watch-${'2'.repeat(40)}.json`,
      compare: async (height) => (this.calls.push(`compare ${height}`), this.compare(height)),
      findKey: async (key) => (key === 'pay-30' ? { height: 7, index: 30 } : { notFound: `${key} is absent` }),
      hasLane: async (lane) => lane === 'eu',
      contexts: ['lab', 'prod'],
      openContext: async (name) => void this.calls.push(`context ${name}`),
    };
    // In Ink's debug mode, each write is a whole frame.
    const write = (frame: string, done?: () => void): void => {
      this.frame = frame || this.frame;
      this.frames += 1;
      done?.();
    };
    const stdout = Object.assign(new EventEmitter(), { rows: Infinity, write }) as unknown as NodeJS.WriteStream;
    Object.defineProperty(stdout, 'columns', { get: () => this.store.state.size.columns });
    const root = createElement(App, { store: this.store, effects });
    this.app = mount(root, { stdout, debug: true }, (error) => (this.failure = error));
  }

  get reading(): Reading {
    return this.store.state.readings.get('')!;
  }

  show(reading: Reading, scope: Scope = ''): this {
    this.now = reading.at;
    this.store.dispatch({ type: 'reading', scope, reading });
    return this;
  }

  probe(words: string, options?: ProbeOptions): this {
    this.lane = probe(this.lane, words, options);
    return this.show(nextLaneReading(this.reading, this.lane, 1000, this.others)!);
  }

  survey(overview: Overview): this {
    const { cluster, aim } = this.reading ?? this.probe(HEALTHY).reading;
    const context = { cluster, aim, at: this.now + 2000, wall: this.now + 2000, intervalMs: 1000 };
    return this.show(nextFleetReading(this.store.state.readings.get(null), overview, context), null);
  }

  resize(columns: number, rows: number): this {
    this.store.dispatch({ type: 'resize', size: { columns, rows } });
    return this;
  }

  /** Types the keys as one chunk, and returns the plain frame. An unbound key first waits for pending updates. */
  async press(keys = ''): Promise<string> {
    await this.app.type(`\u001b[99~${keys}`);
    if (this.failure) throw this.failure;
    return applyTheme(this.frame, { colour: false, unicode: false });
  }

  close(): void {
    this.app.unmount();
  }
}
