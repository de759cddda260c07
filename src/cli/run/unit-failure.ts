// The errors of `seq run` advise other flags, or the same command again. Under systemd, nobody has typed that command.
import { hostname } from 'node:os';
import { amended, EXIT, SeqError } from '../../core/errors/errors.js';
import { restartAfterFix } from '../../core/errors/service-steps.js';
import { detectLaunch, readProcessContext } from './launch.js';

/** A printed unit restarts the process after every other exit. */
const FINAL_EXITS: readonly number[] = [EXIT.usage, EXIT.config];

/** Returns a function that adds the unit's restart to an error. Call it before the service manager's variables go. */
export function unitFailures(): (error: unknown) => unknown {
  const launch = detectLaunch(readProcessContext(), hostname(), '');
  return (error) =>
    launch.by === 'systemd' && error instanceof SeqError && FINAL_EXITS.includes(error.exit)
      ? amended(error, { next: [...error.steps, restartAfterFix(launch)] })
      : error;
}
