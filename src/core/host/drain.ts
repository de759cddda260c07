// How a fleet's process leaves: it hands its lanes over, waits for its callers, and logs what remains. A signal begins
// a drain and limits it to --drain-timeout. An operator's drain has no limit, and can be taken back.
import { namesText } from '../text/names-text.js';
import type { FleetProcess } from './fleet/fleet-process.js';
import { remainingText } from '../fleet/processes.js';
import { aborted, pause } from '../base/pause.js';
import { HOST_TIMES } from '../timings/times.js';
import type { HostParts } from './lane-source.js';

export class Drain {
  /** Aborted by `seq lane drain`, with the operator as its reason. */
  private ordered = new AbortController();
  /** Aborted by `seq lane drain --undo`. Null while no drain can be taken back. */
  private undone: AbortController | null = null;
  private readonly over = new AbortController();
  private told = { text: '', stuckAt: Infinity };

  constructor(
    private readonly host: HostParts,
    private readonly process: FleetProcess,
  ) {}

  order(by: string): void {
    this.ordered.abort(by);
  }

  undo(by: string): void {
    this.undone?.abort(by);
  }

  /** Resolves when a drain is over, and was not taken back. `asked`: aborted by a signal. */
  async done(asked: AbortSignal): Promise<void> {
    const { clock, log } = this.host.ports;
    const over = this.over.signal;
    void aborted(asked).then(async () => {
      this.undone = null;
      await pause(clock, this.host.settings.drainTimeoutMs, over);
      this.end();
    });
    for (;;) {
      const ordered = this.ordered.signal;
      await Promise.race([aborted(asked), aborted(ordered)]);
      if (over.aborted) return;
      if (ordered.aborted) log.line('info', `${String(ordered.reason)} asked for a drain`, { event: 'drain' });
      const undone = new AbortController();
      this.undone = asked.aborted ? null : undone;
      this.tellRemaining();
      const stopped = AbortSignal.any([over, undone.signal]);
      const drained = this.process.drain(stopped, () => !asked.aborted);
      await this.watch(drained, stopped);
      this.undone = null;
      if (!undone.signal.aborted) return;
      // The hand-overs that have begun come to their end first.
      await drained;
      this.ordered = new AbortController();
      this.process.stay();
      log.line('info', `${String(undone.signal.reason)} cancelled the drain`, { event: 'drain' });
    }
  }

  end(): void {
    this.over.abort();
  }

  private async watch(drain: Promise<void>, stopped: AbortSignal): Promise<void> {
    const { clock } = this.host.ports;
    let draining = true;
    const drained = drain.then(() => (draining = false));
    while (draining && !stopped.aborted) {
      await Promise.race([drained, pause(clock, HOST_TIMES.drainProgressMs, stopped)]);
      this.tellRemaining();
    }
    const leftMs = HOST_TIMES.nextRequestMs - (this.host.server()?.quietMs() ?? Infinity);
    if (leftMs > 0 && this.process.remaining().lanes === 0) await pause(clock, leftMs, stopped);
  }

  private tellRemaining(): void {
    const { clock, log } = this.host.ports;
    const remaining = this.process.remaining();
    const text = `remaining: ${remainingText(remaining)}`;
    if (text !== this.told.text) {
      log.line('info', text, { event: 'drain', remaining });
      this.told = { text, stuckAt: clock.now() + HOST_TIMES.drainStuckMs };
    } else if (remaining.lanes > 0 && clock.now() >= this.told.stuckAt) {
      const lanes = namesText(this.process.unplaced().map((lane) => lane || 'the default lane'));
      log.line('warn', `the drain is waiting for another process to take over ${lanes}`, { event: 'drain' });
      this.told.stuckAt = Infinity;
    }
  }
}
