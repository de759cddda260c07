// A failure for people: five parts (code and sentence, why, changed, next), on stderr. Pure.
import type { SeqError } from '../../core/errors.js';
import { paint, whole } from './text.js';
import type { Wrap } from './wrap.js';
import { labelOf, withCommand } from '../../core/steps.js';

export function renderError(error: SeqError, colour: boolean, wrap: Wrap = whole): string {
  const changed =
    error.changed === 'some'
      ? `some nodes: ${error.changedNodes.join(', ') || 'see the output'}`
      : error.changed === 'unknown'
        ? 'unknown: it may or may not have taken effect'
        : 'nothing';
  const steps = withCommand(error);
  const labels = steps.map(labelOf).map((label, at, all) => (label === all[at - 1] ? '' : `  ${label}:`));
  const lines = [
    ...wrap(`${paint(error.code, 31, colour)}: `, error.message),
    ...wrap('  why:     ', error.why),
    ...wrap('  changed: ', changed),
    ...steps.flatMap((step, at) => wrap(labels[at]!.padEnd('  changed: '.length), step)),
  ];
  return `${lines.join('\n')}\n`;
}
