// Fills in the operator's command for one target. Pure.
import { isIPv6 } from 'node:net';
import { refused } from '../change/operator-change.js';
import { advice } from '../errors/steps.js';
import type { Target } from './plan.js';

const PLACEHOLDER = /\{(id|host)\}/g;
/** Not a flag, a path or anything that a shell on the other side of ssh would interpret. */
const PLAIN_NAME = /^\w[\w.-]{0,252}$/;

export function hasPlaceholder(words: readonly string[]): boolean {
  return words.some((word) => word.search(PLACEHOLDER) >= 0);
}

/** Throws BAD_ROLLOUT_TARGET if a placeholder has no safe value. The values come from the nodes. */
export function commandFor(words: readonly string[], { id, host }: Pick<Target, 'id' | 'host'>): string[] {
  const valueOf = (name: string): string => {
    const value = name === 'id' ? id : host;
    if (value === null)
      throw refused(
        'BAD_ROLLOUT_TARGET',
        `the host of ${id} is unknown, so {host} cannot be replaced`,
        'a sequencer reports no host or several, or the address of a node is a socket or names sentinels',
        [advice('use {id} in the command, and let a script look up the host')],
      );
    if (PLAIN_NAME.test(value) || (name === 'host' && isIPv6(value))) return value;
    throw refused(
      'BAD_ROLLOUT_TARGET',
      `${JSON.stringify(value.slice(0, 80))} is not a plain name, so it cannot replace {${name}}`,
      'the value comes from the nodes, and the command could take it for an option or for shell code',
      [advice(`leave that target out with --only, or use a command without {${name}}`)],
    );
  };
  return words.map((word) => word.replaceAll(PLACEHOLDER, (_, name: string) => valueOf(name)));
}
