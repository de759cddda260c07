// The mistakes of a child that do not end it, and that concern all its lanes. Each is told once for each build: a
// thousand lanes would find the same one.
import { FEATURES, type Hello } from './child-messages.js';

const NO_TIMERS =
  'the child process declares the feature "empty-blocks" but has sent no wakeAt, so an idle lane ' +
  'gets no empty blocks and its timers fire only with the next item. Send "wakeAt":MS in ack, or ' +
  '"wakeAt":null while no timer is set';
const NO_FEATURE =
  'the child process sends wakeAt, which is ignored: its timers need the feature "empty-blocks" in ' +
  'its hello message';

export class ChildWarnings {
  private readonly standing = new Set<string>();
  private build: string | undefined;
  private knowsWakeAt = false;
  private wantsEmptyBlocks = false;

  constructor(private readonly log: (text: string) => void) {}

  get all(): string[] | undefined {
    return this.standing.size > 0 ? [...this.standing] : undefined;
  }

  hello(hello: Hello): void {
    const { version, features, unknownFeatures = [] } = hello;
    const build = JSON.stringify([version, features, unknownFeatures]);
    if (build === this.build) return;
    this.build = build;
    this.standing.clear();
    this.knowsWakeAt = false;
    this.wantsEmptyBlocks = features.includes('empty-blocks');
    for (const name of unknownFeatures)
      this.add(
        `the child process declares the feature ${name}, which is ignored: "features" is a list of ` +
          `${FEATURES.join(', ')}`,
      );
  }

  /** `isNeeded`: an item may have set a timer, in a lane that rests. */
  checkWakeAt(wakeAt: number | null | undefined, isNeeded: boolean): void {
    this.knowsWakeAt ||= wakeAt !== undefined;
    if (this.knowsWakeAt) this.standing.delete(NO_TIMERS);
    else if (isNeeded && this.wantsEmptyBlocks) this.add(NO_TIMERS);
    if (typeof wakeAt === 'number' && !this.wantsEmptyBlocks) this.add(NO_FEATURE);
  }

  private add(text: string): void {
    if (this.standing.has(text)) return;
    this.standing.add(text);
    this.log(text);
  }
}
