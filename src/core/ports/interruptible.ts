// Long work as a generator, so that one caller can let the event loop turn meanwhile, and another need not.

/** Work that may be interrupted at each `yield`. */
export type Interruptible<Result = void> = Generator<void, Result, void>;

export function runToCompletion<Result>(work: Interruptible<Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done) return step.value;
  }
}
