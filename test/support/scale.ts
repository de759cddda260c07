/** Multiplies the durations and repetitions of test/long. At 0.05, a run only shows that the tests still work. */
const SCALE = Number(process.env['SEQ_TEST_SCALE'] || 1);
if (!(SCALE > 0 && Number.isFinite(SCALE))) throw new Error('SEQ_TEST_SCALE must be a positive number, such as 0.1');

export const IS_SCALED_DOWN: boolean = SCALE < 1;

/** `min` is the smallest size at which the assertions of the test hold. */
export const scaled = (size: number, min = 1): number => Math.max(min, Math.round(size * SCALE));

/** A timeout grows with the scale, and never shrinks. */
export const scaledTimeout = (ms: number): number => scaled(ms, ms);
