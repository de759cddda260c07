// What the commands of a lab get of the user's environment.
import { join } from 'node:path';
import { findVolatileDisk } from '../core/base/volatile-disk.js';

/** A lab's items are disposable, so it also works where its directory is a tmpfs or a container's layer. */
export function disposableStoreVariables(directory: string): Record<string, string> {
  return findVolatileDisk(directory) ? { SEQ_VOLATILE_STORE: 'ignore' } : {};
}

/** No SEQ_* of the user but the place of the configuration, in which the lab's context stands. */
export function withoutSettings(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith('SEQ_') || name === 'SEQ_CONFIG'));
}

/** The environment of commands that the lab runs itself. It has none of the user's own SEQ_* and configuration. */
export function plainEnvironment(directory: string): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith('SEQ_'));
  return {
    ...Object.fromEntries(kept),
    ...disposableStoreVariables(directory),
    XDG_CONFIG_HOME: join(directory, 'no-config'),
  };
}
