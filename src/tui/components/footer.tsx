// The next step and the keys for the selected row. The keys that copy or run a step are here too, so they act on
// exactly what is shown.
import type { ReactNode } from 'react';
import { stepFields, stepLines } from '../../core/errors/step-lines.js';
import { isRestart } from '../../core/errors/launch.js';
import type { NextStep } from '../../core/errors/steps.js';
import { IF_IT_RUNS } from '../../core/inspect/view/sequencers/why-unable.js';
import { useKeys } from '../hooks/use-keys.js';
import { useTerminalFits } from '../hooks/use-size.js';
import { useWatch, type Selection } from '../hooks/use-watch.js';
import { suggestedAction } from '../model/action.js';
import { COMMAND_HINTS, type RowCommand } from '../model/commands.js';
import { divergentHeight } from '../model/findings.js';
import type { Prompt } from '../model/state.js';
import { wrap } from '../text.js';
import { Label, Line, type Tone } from './label.js';

const PROMPT_HELP = 'go to a height, key, lane or context; to say which, type key 141 or lane eu';
const MAX_REFUSAL_LINES = 4;

export function Footer({ selection }: { selection: Selection }): ReactNode {
  const { state, page, reading, dispatch, effects } = useWatch();
  const { allowsActions, typing, prompt, message } = state;
  const { commands = [] } = selection;
  const cordon = reading?.report.notices.find(({ code }) => code === 'CORDONED');
  const steps = [selection.steps, reading?.next, cordon?.next].find((list) => list?.length) ?? [];
  const context = { allowsActions, isFrozen: state.frozen !== null, aim: reading?.aim };
  const [copyable] = stepFields(steps, reading?.aim).next;
  const height = reading?.lane && page.height === undefined ? divergentHeight(reading.cluster) : undefined;
  const notify = (text: string): void => dispatch({ type: 'message', text });

  function run(steps: readonly NextStep[]): void {
    const action = suggestedAction({ ...context, steps, findings: reading?.report.findings });
    if ('refusal' in action) notify(action.refusal);
    else effects?.run(action);
  }

  function start(command: RowCommand): void {
    if ('step' in command) return run([command.step]);
    dispatch({ type: 'open', route: command.route });
    notify(command.hint);
  }

  function copy(): void {
    if (copyable) effects?.copy(copyable);
    // A terminal may ignore the request, and never says whether it did.
    notify(copyable ? `asked the terminal to copy: ${copyable}` : 'there is no command to copy');
  }

  useKeys({
    a: () => run(steps),
    y: copy,
    d: () => height !== undefined && dispatch({ type: 'open', route: { view: 'height', height } }),
    ...Object.fromEntries(Object.entries(COMMAND_HINTS).map(([hotkey, hint]) => [hotkey, () => notify(hint)])),
    ...Object.fromEntries(commands.map((command) => [command.hotkey, () => start(command)])),
  });

  const hints: Hint[] = [
    height !== undefined && ['d', 'diff blocks'],
    selection.canOpen && ['Enter', 'open'],
    state.stack.length > 1 && ['Esc', 'back'],
    ...commands.map(({ hotkey, name }): Hint => [hotkey, name]),
    ...(selection.hints ?? []),
    [':', 'go to'],
    selection.hasSiblings && ['Tab', 'panel'],
    selection.canFilter && ['/', 'filter'],
    selection.canSort && ['s', 'sort'],
    copyable !== undefined && ['y', 'copy'],
    ['Space', state.frozen ? 'resume' : 'freeze'],
  ];
  if (prompt) return <PromptLines prompt={prompt} />;
  return (
    <>
      {reading && <NextLine steps={steps} canRun={'step' in suggestedAction({ ...context, steps })} />}
      {typing !== null ? (
        <Line right={<Label tone="dim">Enter apply, Esc clear</Label>}>
          {page.height ? 'find' : 'filter'}: {page.tables[typing]?.filter}_
        </Line>
      ) : message ? (
        <Wrapped tone="WARN" text={message.text} />
      ) : (
        effects && <KeyHints hints={hints} />
      )}
    </>
  );
}

function PromptLines({ prompt: { text, isBusy, refusal } }: { prompt: Prompt }): ReactNode {
  const { columns } = useWatch().state.size;
  const keys = isBusy ? 'searching, Esc cancel' : 'Enter go, Esc cancel';
  return (
    <>
      {(refusal ? wrap(refusal, columns - 2).slice(0, MAX_REFUSAL_LINES) : [PROMPT_HELP]).map((line, index) => (
        <Line key={index}>
          <Label tone={refusal ? 'WARN' : 'dim'}>{line}</Label>
        </Line>
      ))}
      <Line right={<Label tone="dim">{keys}</Label>}>:{[...text].slice(keys.length + 6 - columns).join('')}_</Line>
    </>
  );
}

function NextLine({ steps, canRun }: { steps: readonly NextStep[]; canRun: boolean }): ReactNode {
  const [first, ...others] = stepLines(steps, useWatch().reading?.aim);
  if (first === undefined) return <Wrapped tone="dim" text="next: nothing to do" />;
  // A silent sequencer may only be frozen or cut off.
  const caveat = isRestart(steps[0]) && steps.includes(IF_IT_RUNS) ? ' (only if it has exited)' : '';
  const more = others.length > 0 ? ` (+${others.length})` : '';
  return <Wrapped tone="bold" text={`${first.label}${caveat}${canRun ? ' (a runs it)' : ''}: ${first.text}${more}`} />;
}

/** Takes a second row if the terminal can spare one. */
function Wrapped({ tone, text }: { tone: Tone; text: string }): ReactNode {
  const [first, ...rest] = wrap(text, useWatch().state.size.columns - 2);
  const lines = useTerminalFits(0, 24) && rest.length > 0 ? [first, rest.join(' ')] : [text];
  return lines.map((line, index) => (
    <Line key={index}>
      <Label tone={tone}>{line}</Label>
    </Line>
  ));
}

type Hint = readonly [hotkey: string, meaning: string] | false | undefined;

/** As many as fit, in their order. */
function KeyHints({ hints }: { hints: readonly Hint[] }): ReactNode {
  const always = '? help  q quit';
  let room = useWatch().state.size.columns - always.length - 4;
  return (
    <Line right={<Label tone="dim">{always}</Label>}>
      {hints.map(
        (hint) =>
          hint &&
          (room -= hint.join(' ').length + 2) >= 0 && (
            <Label key={hint[0]}>
              <Label tone="accent">{hint[0]}</Label>
              <Label tone="dim">{` ${hint[1]}  `}</Label>
            </Label>
          ),
      )}
    </Line>
  );
}
