// `seq watch --allow-actions`: runs one suggested command as a child process on this terminal, without a shell. The
// child makes its own plan and asks for its own confirmation, exactly as if the operator had typed it. For a command
// that never asks, the plan and the question come from here, because a single key is easily pressed by mistake.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { printable } from '../../core/text/printable.js';
import { asksCluster, namesLanes, seqArguments, stepLine, type Aim } from '../../core/errors/step-lines.js';
import type { SeqStep } from '../../core/errors/steps.js';
import { SELF } from '../../lab/plan.js';
import { givenEnvironment } from '../support/process/environment.js';
import { whileIgnoringSigint } from '../support/process/interrupt.js';

/** The flags of `seq watch` that decide how the cluster is reached. */
export interface WatchFlags {
  node?: readonly string[] | undefined;
  lane?: unknown;
  'node-timeout'?: number | undefined;
}

export interface ActionOptions {
  flags: WatchFlags;
  signal: AbortSignal;
  write(text: string): Promise<void>;
}

interface Action {
  step: SeqStep;
  aim: Aim;
  warnings: readonly string[];
}

/** These change the cluster without a question, as every --undo does. All of them have --dry-run. */
const UNCONFIRMED_CHANGE = /^(hold|resume|cluster (init|set)|lane (add|balance|move|pin|unpin))$/;
const LAB_CHANGE = /^lab (?!status|logs)/;

/** What must precede a command that changes something without asking. */
export function missingConfirmation({ command, flags }: SeqStep): 'plan and question' | 'question' | null {
  if (flags['dry-run']) return null;
  if (flags['undo'] || UNCONFIRMED_CHANGE.test(command)) return 'plan and question';
  return LAB_CHANGE.test(command) ? 'question' : null;
}

export async function runAction(action: Action, options: ActionOptions): Promise<void> {
  const { signal, write } = options;
  await write(`$ ${stepLine(action.step, action.aim).text}\n`);
  const outcome = await whileIgnoringSigint(() => confirmAndRun(action, options));
  if (!signal.aborted) await prompt(`\nThe command ${outcome}. Press Enter to return to seq watch.\n`, options);
}

async function confirmAndRun({ step, aim, warnings }: Action, options: ActionOptions): Promise<string> {
  const run = (one: SeqStep): Promise<ChildEnd> => runChild(actionArguments(one, aim, options.flags), options.signal);
  const missing = missingConfirmation(step);
  if (missing === 'plan and question') {
    const plan = await run({ ...step, flags: { ...step.flags, 'dry-run': true } });
    if (!plan.isOk) return `was not run, because its dry run ${plan.text}`;
  }
  const question = [...warnings.map((text) => `warning: ${printable(text)}`), 'run this command? [y/N] '].join('\n');
  if (missing !== null && !/^y(es)?$/i.test(await prompt(question, options))) return 'was not run';
  return (await run(step)).text;
}

/** Returns '' after Ctrl-C, and at the end of the input. */
async function prompt(text: string, { signal, write }: ActionOptions): Promise<string> {
  const reader = createInterface({ input: process.stdin.ref(), terminal: false, signal });
  const close = (): void => reader.close();
  const answer = new Promise<string>((resolve) => reader.once('line', resolve).once('close', () => resolve('')));
  process.once('SIGINT', close);
  try {
    await write(text);
    return (await answer).trim();
  } finally {
    process.off('SIGINT', close);
    close();
  }
}

/** The printed step lacks passwords, the node timeout, and a `--lane ''` that overrides the lane of the settings. */
export function actionArguments(step: SeqStep, aim: Aim, given: WatchFlags): string[] {
  if (!asksCluster(step)) return seqArguments(step, aim).map(String);
  const timeoutMs = given['node-timeout'];
  const flags = {
    'node-timeout': timeoutMs !== undefined && `${timeoutMs}ms`,
    ...(given.lane !== undefined && !namesLanes(step) && { lane: step.lane ?? aim.lane ?? DEFAULT_LANE }),
    ...step.flags,
  };
  return seqArguments({ ...step, flags }, { ...aim, cluster: { ...aim.cluster, node: given.node } }).map(String);
}

interface ChildEnd {
  isOk: boolean;
  /** The rest of a sentence. */
  text: string;
}

function runChild(args: readonly string[], signal: AbortSignal): Promise<ChildEnd> {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, [SELF, ...args], { stdio: 'inherit', env: givenEnvironment(), signal });
    child.once(
      'error',
      (error) => child.pid === undefined && resolve({ isOk: false, text: `could not be started (${error.message})` }),
    );
    child.once('close', (code, name) =>
      resolve({ isOk: code === 0, text: code === null ? `was ended by ${name}` : `exited with ${code}` }),
    );
  });
}
