// One use of the live screen: terminal, keys, probes and drawing together. Ends on request and restores the terminal.
import type { Clock, NodePort } from '../core/base/ports.js';
import { InvariantError } from '../core/base/errors.js';
import type { Redact } from '../core/inspect/report/history.js';
import type { RunAction } from './action.js';
import type { Judging } from './model-state.js';
import { LiveTerminal, sizeOf, type SessionEnd, type TerminalOptions } from './components/live-terminal.js';
import { initialState } from './model.js';
import { press, type Effect, type Key } from './model-ui.js';
import { isWorse } from './model-since.js';
import { lastWords, verdictOf } from './panels/banner.js';
import { Budget, Poller, type PollOptions } from './poll.js';
import { WatchStore } from './store.js';
import type { Theme } from './theme.js';
import { pause } from '../core/nodes/pause.js';

/** One chain to watch: its name, its nodes, and how its verdict is made. */
interface SessionLane {
  name: string;
  title: string;
  nodes: readonly NodePort[];
  rediscover?: PollOptions['rediscover'];
  identified?: boolean;
  summarize: Judging;
}

interface SessionOptions extends TerminalOptions {
  /** At least one. The first is shown, the others are tabs. */
  lanes: readonly SessionLane[];
  /** The nodes are files: one probe, and keys. */
  still?: boolean;
  limitMs: number;
  intervalMs: number;
  /** Rings the terminal's bell when a verdict gets worse. */
  bell?: boolean;
  clock: Clock;
  theme: Theme;
  clean: Redact;
  /** Present with --allow-actions. */
  runAction?: RunAction | undefined;
  /** It was opened from the screen of a fleet: Esc goes back there. */
  nested?: boolean;
  /** End after this many probes. */
  count?: number;
  /** Writes what is known to a file and returns where. */
  snapshot(data: unknown): Promise<string>;
}

/** Call it only on a real terminal. */
export async function loadInk() {
  // Ink draws nothing until the end when it believes that it runs in CI. This is a terminal, whatever the environment
  // says.
  process.env['CI'] = '0';
  process.env['CONTINUOUS_INTEGRATION'] = '0';
  const [{ render }, { App, FleetApp }] = await Promise.all([import('ink'), import('./components/app.js')]);
  return { render, App, FleetApp };
}

/** The lanes that are not shown probe a node twice a second in total. */
const BESIDE_MS = 500;

/** The lane on the screen first, the others one after another: five commands per second and node are soon used up. */
async function watching(pollers: readonly Poller[], { still, clock, clean }: SessionOptions): Promise<void> {
  for (const [at, poller] of pollers.entries()) {
    if (at > 0) await pause(clock, BESIDE_MS);
    await poller.first();
    if (!still) poller.start();
    await poller.readTimeline(clean);
  }
}

export async function runSession(options: SessionOptions): Promise<SessionEnd> {
  const ink = await loadInk();
  return new Session(options).run(ink);
}

class Session {
  private readonly store: WatchStore;
  private readonly terminal: LiveTerminal;
  private readonly pollers: readonly Poller[];

  constructor(private readonly options: SessionOptions) {
    this.store = this.openStore();
    this.terminal = new LiveTerminal(options, {
      lastWords: () => lastWords(this.store.state, options.theme),
      resized: (size) => this.store.dispatch({ type: 'resized', ...size }),
      resumed: () => this.start({ do: 'probe' }),
    });
    this.pollers = this.openPollers();
  }

  async run({ render, App }: Awaited<ReturnType<typeof loadInk>>): Promise<SessionEnd> {
    const { count, nested } = this.options;
    const unsubscribe = this.store.subscribe(() => {
      if (count !== undefined && this.store.state.data.polls >= count) this.terminal.finish('quit');
    });
    const stopClock = this.startClock();
    if (nested === true) this.tell('Esc goes back to all lanes');
    try {
      const probing = () => watching(this.pollers, this.options);
      return await this.terminal.show(render, <App store={this.store} onKey={this.onKey} />, probing);
    } finally {
      for (const poller of this.pollers) poller.stop();
      stopClock();
      unsubscribe();
    }
  }

  private openStore(): WatchStore {
    const { lanes, still, clock, intervalMs, theme } = this.options;
    const [first, ...others] = lanes.map(({ name, title, nodes, summarize }) => ({
      name,
      state: initialState({
        title,
        still,
        allowsActions: this.options.runAction !== undefined,
        nodes,
        size: sizeOf(this.options.stdout),
        at: clock.now(),
        wall: clock.wall(),
        intervalMs,
        summarize,
      }),
    }));
    if (first === undefined) throw new InvariantError('a watch needs something to watch');
    return new WatchStore(first.state, theme, others, first.name);
  }

  private openPollers(): Poller[] {
    const { lanes, still, limitMs, clock, bell } = this.options;
    const { store } = this;
    const budget = new Budget();
    const besideMs = BESIDE_MS * (lanes.length - 1);
    return lanes.map(
      ({ nodes, rediscover, identified }, lane) =>
        new Poller({
          nodes,
          still,
          rediscover,
          identified,
          limitMs,
          clock,
          budget,
          state: () => store.stateOf(lane),
          dispatch: (input) => {
            const before = verdictOf(store.stateOf(lane).data).verdict;
            store.dispatch(input, lane);
            if (bell === true && isWorse(before, verdictOf(store.stateOf(lane).data).verdict)) this.terminal.bell();
          },
          onError: (error) => this.terminal.fail(error),
          shown: () => store.lane === lane,
          everyMs: () => Math.max(store.state.ui.intervalMs, store.lane === lane ? 0 : besideMs),
        }),
    );
  }

  private startClock(): () => void {
    const { clock } = this.options;
    let stop = () => undefined as void;
    const beat = () => {
      stop = clock.after(1000, beat);
      // Faster probes update the clock by themselves.
      if (this.store.state.ui.intervalMs > 1000)
        this.store.dispatch({ type: 'clock', at: clock.now(), wall: clock.wall() });
    };
    beat();
    return () => stop();
  }

  private readonly onKey = (key: Key): void => {
    const { clock, still } = this.options;
    const { state, effect } = press(this.store.state, key);
    this.store.set({ ...state, now: clock.now(), wall: clock.wall() });
    // A height that was just opened is read at once, not only with the next probe.
    if (still === true && state.ui.detail?.of === 'height') this.start({ do: 'probe' });
    if (effect !== null) this.start(effect);
  };

  private start(effect: Effect): void {
    this.act(effect).catch((error: unknown) => this.terminal.fail(error));
  }

  private async act(effect: Effect): Promise<void> {
    switch (effect.do) {
      case 'quit':
        return this.terminal.finish('quit');
      case 'interrupt':
        return this.terminal.finish('interrupt');
      case 'back':
        return this.options.nested === true ? this.terminal.finish('switch') : undefined;
      case 'suspend':
        return this.terminal.suspend();
      case 'probe':
        return this.probe();
      case 'redraw':
        return this.terminal.redraw();
      case 'interval':
        if (this.options.still !== true) this.restartPollers();
        return;
      case 'lane':
        this.store.show(effect.at);
        this.restartPollers();
        return this.probe();
      case 'run':
        return this.terminal.lend(async () => this.options.runAction?.(effect.step, effect.aim));
      case 'copy':
        return this.tell(this.terminal.copy(effect.text));
      case 'snapshot':
        return this.tell(await this.writeSnapshot());
    }
  }

  private probe(): Promise<void> {
    return (this.pollers[this.store.lane] as Poller).poll();
  }

  private restartPollers(): void {
    this.pollers.forEach((one) => {
      one.restart();
    });
  }

  private tell(text: string): void {
    this.store.dispatch({ type: 'told', text, at: this.options.clock.now() });
  }

  /** Writes what is known to a file. Says where, or why not. */
  private async writeSnapshot(): Promise<string> {
    const { view, events, polls, nodes } = this.store.state.data;
    const known = nodes.map(({ id, url, good, rtts, entries }) => ({
      id,
      url,
      facts: good?.view ?? null,
      roundTripsMs: rtts,
      entries: entries.entries,
    }));
    try {
      return `saved to ${await this.options.snapshot({ view, events, polls, nodes: known })}`;
    } catch (error) {
      return `could not save the file: ${error instanceof Error ? error.message : String(error)}`;
    }
  }
}
