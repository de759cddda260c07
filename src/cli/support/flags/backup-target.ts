// Checks the name of a backup's target, before anything is opened.
import { usageError } from '../terminal/failure.js';

/** Throws SeqError USAGE (64) for a target that is neither a directory nor a bucket. */
export function checkTarget(name: string): string {
  const isBucket = /^s3:\/\/[a-z0-9][a-z0-9.-]{1,62}(\/[^?#@]*)?$/.test(name);
  // The name is not repeated: it may have a secret in it.
  if (name === '' || (!isBucket && /^[a-z][a-z0-9+]*:\//i.test(name)))
    throw usageError('the target of a backup is a directory or s3://BUCKET[/PREFIX]', []);
  return name;
}
