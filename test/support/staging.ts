/**
 * The machine could not provide what a test needs, such as a port or a Redis server. This is the only failure that gets
 * a second attempt (scripts/second-attempt.mjs), so never throw it for something that `seq` did.
 */
export class StagingError extends Error {
  override readonly name = 'StagingError';
}
