// `seq watch --allow-actions`: runs one suggested command as a child process on this terminal, without a shell. The
// child makes its own plan and asks for its own confirmation, exactly as if the operator had typed it.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { DEFAULT_LANE } from '../../core/base/default-lane.js';
import { asksCluster, namesLanes, seqArguments, stepLine, type Aim } from '../../core/base/step-lines.js';
import type { SeqStep } from '../../core/base/steps.js';
import { SELF } from '../../lab/plan.js';
import { givenEnvironment } from '../support/environment.js';
import { whileIgnoringSigint } from '../support/interrupt.js';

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

export async function runAction(step: SeqStep, aim: Aim, { flags, signal, write }: ActionOptions): Promise<void> {
  await write(`\n$ ${stepLine(step, aim).text}\n`);
  const outcome = await whileIgnoringSigint(() => runChild(actionArguments(step, aim, flags), signal));
  if (signal.aborted) return;
  await write(`\nThe command ${outcome}. Press Enter to return to seq watch.\n`);
  await new Promise((resolve) => {
    const reader = createInterface({ input: process.stdin.ref(), terminal: false, signal });
    reader.once('line', () => reader.close()).once('close', resolve);
  });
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

/** Resolves with how the child ended, as the rest of a sentence. */
function runChild(args: readonly string[], signal: AbortSignal): Promise<string> {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, [SELF, ...args], { stdio: 'inherit', env: givenEnvironment(), signal });
    child.once('error', (error) => child.pid === undefined && resolve(`could not be started (${error.message})`));
    child.once('close', (code, name) => resolve(code === null ? `was ended by ${name}` : `exited with ${code}`));
  });
}
