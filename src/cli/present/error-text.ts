// A failure for people: five parts (code and sentence, why, changed, next), on stderr. Pure.
import { printable } from '../../core/text/printable.js';
import type { SeqError } from '../../core/errors/errors.js';
import { paint, whole } from './text.js';
import type { Wrap } from './wrap.js';
import { stepLines, type Aim } from '../../core/errors/step-lines.js';
import { orExplain } from '../../core/errors/steps.js';

export function renderError(error: SeqError, colour: boolean, wrap: Wrap = whole, aim: Aim = {}): string {
  const changed =
    error.changed === 'some'
      ? error.changedNodes.length === 0
        ? 'some changes were made'
        : `some nodes: ${error.changedNodes.join(', ')}`
      : error.changed === 'unknown'
        ? 'unknown (the change may or may not have taken effect)'
        : 'nothing';
  const steps = stepLines(orExplain(error.code, error.steps), aim);
  const labels = steps.map(({ label }, at) => (label === steps[at - 1]?.label ? '' : `  ${label}:`));
  const lines = [
    ...wrap(`${paint(error.code, 31, colour)}: `, printable(error.message)),
    ...wrap('  why:     ', printable(error.why)),
    ...wrap('  changed: ', printable(changed)),
    ...steps.flatMap(({ text }, at) => wrap(labels[at]!.padEnd('  changed: '.length), text)),
  ];
  return `${lines.join('\n')}\n`;
}
