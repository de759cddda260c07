// The live screen. It connects the store, the sources, the terminal and the React tree.
import { isWorse } from '../core/errors/verdicts.js';
import { App } from './app.js';
import type { Effects } from './hooks/use-watch.js';
import type { JumpTargets } from './jump.js';
import type { RunAction } from './model/action.js';
import { listEvents } from './model/event-log.js';
import type { Reading } from './model/reading.js';
import { currentPage, type WatchSetup, type WatchState } from './model/state.js';
import { summaryLines } from './model/summary.js';
import { Scheduler, type SchedulerOptions } from './scheduler.js';
import { Store } from './store.js';
import { LiveTerminal, type SessionEnd, type TerminalOptions } from './terminal/live-terminal.js';
import { sizeOf } from './terminal/themed-output.js';
import { clean, laneName } from './text.js';

interface SessionOptions
  extends
    TerminalOptions,
    Omit<JumpTargets, 'findKey'>,
    Pick<SchedulerOptions, 'clock' | 'sources' | 'openSource'>,
    Pick<WatchSetup, 'title' | 'isBundle' | 'intervalMs'> {
  bell: boolean;
  /** End after this many polls. */
  count: number | undefined;
  /** Present with --allow-actions. */
  runAction: RunAction | undefined;
  /** Returns the path of the new file. */
  saveSnapshot: (snapshot: ReturnType<typeof snapshotOf>, aim: Reading['aim']) => Promise<string>;
}

export async function runSession(options: SessionOptions): Promise<SessionEnd> {
  const { title, isBundle, intervalMs, clock, runAction, count = Infinity } = options;
  const roots = options.sources.map(({ scope }) => scope);
  const size = sizeOf(options.stdout);
  const store = new Store({ title, roots, isBundle, intervalMs, size, allowsActions: runAction !== undefined }, clock);
  let isReplaced = false;
  const terminal = new LiveTerminal(options, {
    summary: () => (isReplaced ? [] : exitSummary(store.state, clock.now()).map(clean)),
    onResize: (size) => store.dispatch({ type: 'resize', size }),
    onResume: () => scheduler.refresh(),
    onPaste: (text) => store.dispatch({ type: 'paste', text: clean(text).trim() }),
    onSuspendRefused: () =>
      store.dispatch({ type: 'message', text: 'there is no shell to suspend to; press q to quit' }),
  });
  const scheduler: Scheduler = new Scheduler(store, {
    ...options,
    onError: terminal.fail,
    onReading(scope, reading, before) {
      if (options.bell && before && isWorse(reading, before)) terminal.bell();
      if (roots.includes(scope) && reading.polls >= count) terminal.finish('quit');
    },
  });
  const effects: Effects = {
    quit: () => terminal.finish('quit'),
    refresh: () => scheduler.refresh(),
    copy: (text) => terminal.copy(text),
    run: (action) => terminal.lend(async () => runAction?.(action)),
    save: (reading) => options.saveSnapshot(snapshotOf(reading), reading.aim),
    compare: async (height, signal) => (await scheduler.shownChain()).compare(height, signal),
    findKey: async (key, signal) => (await scheduler.shownChain()).findKey(key, signal),
    hasLane: options.hasLane,
    contexts: options.contexts,
    async openContext(name, signal) {
      await options.openContext(name, signal);
      isReplaced = true;
      terminal.finish('quit');
    },
  };
  const ended = terminal.show(<App store={store} effects={effects} />);
  // The first frame is slow, and no node may appear slow because of that. So the sources start after it.
  return ended.finally(scheduler.start());
}

/** What stays on the normal screen. */
function exitSummary(state: WatchState, now: number): string[] {
  const { roots, readings } = state;
  const { scope } = currentPage(state);
  const reading = readings.get(scope);
  const lines = reading ? summaryLines(reading, now) : ['?  the nodes have not been read yet'];
  const tabs = roots.map(
    (lane) => `${laneName(lane!)} ${readings.get(lane)?.verdict ?? '?'}${lane === scope ? ' (shown above)' : ''}`,
  );
  return tabs.length < 2 ? lines : [...lines, `lanes: ${tabs.join(', ')}`];
}

/** The type is inferred, so that the command can check it against the declaration of `watch.snapshot`. */
function snapshotOf(reading: Reading) {
  const { lane, fleet, report, cluster: view, polls } = reading;
  const nodes = (lane?.nodes ?? []).map(({ id, url, good, rtts, entries }) => ({
    id,
    url,
    facts: good?.view ?? null,
    roundTripsMs: rtts,
    entries: entries.entries,
  }));
  return { view, events: lane?.events ?? [], polls, nodes, report, timeline: listEvents(reading), lanes: fleet?.lanes };
}
