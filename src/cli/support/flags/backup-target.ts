// Checks the name of a backup's target, before anything is opened.
import type { SeqError } from '../../../core/errors/errors.js';
import { advice } from '../../../core/errors/steps.js';
import { hasOptions } from '../../../core/text/address.js';
import { usageError } from '../terminal/failure.js';
import { isSpelledAsRemote } from './remote-spelling.js';

/** Throws SeqError USAGE (64) for a target that is neither a directory nor a bucket. */
export function checkTarget(name: string): string {
  const isBucket = /^s3:\/\/[a-z0-9][a-z0-9.-]{1,62}(\/[^?#@]*)?$/.test(name);
  // A connection string would pass for a relative directory, whose name is published. `./` says that it is one.
  const isConnectionString = !/^\.{0,2}\//.test(name) && (hasOptions(name) || /:.*@/s.test(name));
  // The name is not repeated: it may have a secret in it.
  if (name === '' || isConnectionString || (!isBucket && /^\s*[a-z][a-z0-9+.-]*:\//i.test(name)))
    throw usageError('the target of a backup is a directory or s3://BUCKET[/PREFIX]', [
      advice('write a relative directory as ./DIR, and give the keys of a bucket in the AWS variables or profile'),
    ]);
  return name;
}

/** Whether a valid target is a local directory, although it reads as a bucket or another host. */
export function isMisleadingTarget(name: string): boolean {
  return !name.startsWith('s3://') && isSpelledAsRemote(name);
}

export function misleadingTargetError(name: string): SeqError {
  return usageError(
    `the backup target ${name} is spelled like a remote place`,
    [
      advice('write a bucket as s3://BUCKET[/PREFIX], and mount the disk of another host'),
      advice(`if a local directory is meant, write ./${name}`),
    ],
    'BAD_VALUE',
    'seq would keep the backup in a local directory of that name',
  );
}
