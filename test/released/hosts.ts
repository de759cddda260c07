// The hosts of one cluster. Each keeps its flags and its store, whichever release is installed on it.
import { expect } from 'vitest';
import { answerOf, type Stage } from './stage.js';

export class Hosts {
  private readonly running = new Map<string, Awaited<ReturnType<Stage['start']>>>();

  /** `flags` has the flags of `seq run` for each sequencer id. */
  constructor(
    private readonly stage: Stage,
    private readonly flags: Record<string, string[]>,
  ) {}

  readonly addresses = (): string[] => [...this.running.values()].map(({ address }) => address);

  /** Stops the host's sequencer if it has one, starts `program` there, and waits until it is ready. */
  async install(id: string, program: string): Promise<void> {
    const old = this.running.get(id);
    this.running.delete(id);
    if (old) expect(await old.stop()).toBe(0);
    const sequencer = await this.stage.start(program, id, this.flags[id]!);
    this.running.set(id, sequencer);
    await answerOf(`${sequencer.address}/readyz`);
  }
}
