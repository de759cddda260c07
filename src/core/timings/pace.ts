// Whether a sequencer builds a block as soon as an item arrives, or one block per block time.

export interface PaceChoices {
  /** Undefined unless the operator has set `eager`. */
  eager: boolean | undefined;
  hasBlockTime: boolean;
  /** A child builds the blocks, and may rely on being asked at a fixed pace. */
  hasExecProducer: boolean;
}

export function isEager({ eager, hasBlockTime, hasExecProducer }: PaceChoices): boolean {
  return eager ?? !(hasBlockTime || hasExecProducer);
}

/** For the settings of a start as they are recorded or published, by flag name. */
export function isEagerByDefault(settings: Readonly<Record<string, string>>): boolean {
  return isEager({
    eager: undefined,
    hasBlockTime: 'block-time' in settings,
    hasExecProducer: settings['child'] === 'exec',
  });
}
