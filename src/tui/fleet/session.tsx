// The live screen of a fleet. Enter gives the terminal to the screen of one lane; the fleet is not read meanwhile.
import { pause } from '../../core/nodes/pause.js';
import type { RunAction } from '../action.js';
import { LiveTerminal, sizeOf, type SessionEnd, type TerminalOptions } from '../components/live-terminal.js';
import type { Key } from '../model-ui.js';
import { loadInk } from '../session.js';
import { fleetFrame, fleetWords } from './frame.js';
import { initialFleet, pressFleet, type FleetEffect, type FleetState } from './model.js';
import { Readings, type FleetWatch } from './readings.js';
import { FleetTimeline } from './timeline.js';

interface FleetSessionOptions extends FleetWatch, TerminalOptions {
  /** Present with --allow-actions. */
  runAction?: RunAction | undefined;
  /** Connects to a lane, and returns what shows its screen. */
  openLane(lane: string): Promise<() => Promise<SessionEnd>>;
}

export class FleetSession {
  rows: readonly string[] = [];
  private state: FleetState;
  private readonly readings: Readings;
  private readonly listeners = new Set<() => void>();
  private terminal!: LiveTerminal;
  private opened: Promise<() => Promise<SessionEnd>> | null = null;
  /** Ends the pause between two readings. */
  private hurry = new AbortController();

  constructor(private readonly options: FleetSessionOptions) {
    this.readings = new Readings(options, new FleetTimeline(options.reader, options.clean));
    this.state = initialFleet({ title: options.title, size: sizeOf(options.stdout), now: 0, wall: 0, intervalMs: 0 });
    this.state.allowsActions = options.runAction !== undefined;
  }

  async run(): Promise<SessionEnd> {
    for (;;) {
      const own = await this.show();
      const end = own === 'switch' ? await (await this.opened!)() : own;
      if (end !== 'switch') return end;
      this.opened = null;
    }
  }

  get typing(): boolean {
    return this.state.typing;
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  press(key: Key): void {
    const pressed = pressFleet(this.state, key);
    if ('do' in pressed) this.act(pressed);
    else this.update({ told: '', ...pressed });
  }

  private async show(): Promise<SessionEnd> {
    const { render, FleetApp } = await loadInk();
    this.terminal = new LiveTerminal(this.options, {
      lastWords: () => fleetWords(this.state.reading, this.options.theme),
      resized: (size) => this.update({ size }),
      resumed: () => this.hurry.abort(),
    });
    this.update({ size: sizeOf(this.options.stdout), told: '' });
    const over = new AbortController();
    const work = () => Promise.race([this.read(over.signal), this.keepTime(over.signal)]);
    try {
      return await this.terminal.show(render, <FleetApp source={this} />, work);
    } finally {
      over.abort();
      this.hurry.abort();
    }
  }

  private async read(over: AbortSignal): Promise<void> {
    const { readings, terminal } = this;
    while (!over.aborted) {
      const { signal } = (this.hurry = new AbortController());
      const { reading, rings } = await readings.take();
      this.update({ reading, intervalMs: readings.intervalMs });
      if (rings) terminal.bell();
      if (readings.areEnough) return terminal.finish('quit');
      await pause(this.options.reader.options.clock, readings.intervalMs, signal);
    }
  }

  /** The age of the data grows on the screen while a reading takes its time. */
  private async keepTime(over: AbortSignal): Promise<void> {
    for (let told = ''; !over.aborted;) {
      // A message stays for one to two seconds.
      this.update(told === this.state.told ? { told: '' } : {});
      ({ told } = this.state);
      await pause(this.options.reader.options.clock, 1000, over);
    }
  }

  private update(change: Partial<FleetState>): void {
    const { clock } = this.options.reader.options;
    this.state = { ...this.state, ...change, now: clock.now(), wall: clock.wall() };
    this.rows = fleetFrame(this.state, this.options.theme);
    for (const listener of this.listeners) listener();
  }

  private act(effect: FleetEffect): void {
    switch (effect.do) {
      case 'quit':
      case 'interrupt':
        return this.terminal.finish(effect.do);
      case 'suspend':
      case 'redraw':
        return this.terminal[effect.do]();
      case 'probe':
        return this.hurry.abort();
      case 'run':
        return this.terminal.lend(async () => this.options.runAction?.(effect.step, effect.aim));
      case 'copy':
        return this.update({ told: this.terminal.copy(effect.text) });
      case 'open':
        return this.open(effect.lane);
    }
  }

  private open(lane: string): void {
    if (this.opened !== null) return;
    this.update({ told: `opening ${lane}` });
    this.opened = this.options.openLane(lane);
    this.opened.then(
      () => this.terminal.finish('switch'),
      (error: Error) => {
        this.opened = null;
        this.update({ told: `${lane} cannot be opened: ${error.message}` });
      },
    );
  }
}
