// A next step is a value: what to run, or what to do by hand. Errors, findings and results list their steps in the
// order in which they are taken. A step does not say how the cluster is reached: step-lines.ts adds that at the edge,
// where the command line is written. Pure.

/** A value that only the reader knows, such as `DIR`. A command with a blank cannot be pasted, so it is advice. */
export interface Blank {
  blank: string;
}

export type Word = string | number | Blank;

/** Flags by name, without dashes. `true` is a switch, a list repeats the flag, `false` and `undefined` leave it out. */
export type StepFlags = Readonly<Record<string, Word | readonly Word[] | boolean | undefined>>;

export interface SeqStep {
  kind: 'seq';
  /** As it is typed, e.g. `cluster recover`. */
  command: string;
  args: readonly Word[];
  flags: StepFlags;
  /** The command of a child process, which stands after `--`. */
  child?: readonly Word[];
  /** The lane that it is about, if that is not the lane of the command that shows it. '' is the default lane. */
  lane?: string;
  /** It is shown only if no other step of its list can be pasted. */
  fallback?: true;
  /** It undoes what the command that shows it has done, so it is not somebody else's work. */
  isOwnUndo?: true;
}

/** The operator's own command line, to be repeated. It names its cluster and lane already. */
export interface GivenStep {
  kind: 'given';
  /** As it is typed, e.g. `cluster recover`. */
  command: string;
  /** What stood after the command, in its order. */
  words: readonly Word[];
}

export interface RedisStep {
  kind: 'redis';
  url: string;
  words: readonly Word[];
  /** The user of seq has no right to this command, and needs none. */
  admin: boolean;
  /** Says that the user of seq is known to be denied the command, and what to do instead. It makes the step advice. */
  denial?: string;
}

/** What a piece of advice asks the operator to do. Code that follows advice reads this, never the sentence. */
export type ManualAction =
  /** Start these sequencers, or all of them, with their existing stores. */
  | { type: 'start-sequencers'; ids?: readonly string[] }
  /**
   * Stop this running sequencer, and start it with the change that the sentence names, unless it `keepsFlags`. With
   * `listsNode`, the change is that entry in its node list.
   */
  | { type: 'restart-running'; id: string; keepsFlags?: true; listsNode?: { id: string; url: string } }
  /** Make the stores of these sequencers readable, by starting them or by passing them with `--store`. */
  | { type: 'read-stores'; ids?: readonly string[] }
  /** Pass this directory, or every store, to `seq cluster recover`. */
  | { type: 'pass-stores'; dir?: string }
  /** Keep the store directory of a sequencer, and start the sequencer on an empty one. */
  | { type: 'replace-store'; id: string }
  /** Start one more process with the flags of this one. */
  | { type: 'add-process'; like: string }
  /** Get old blocks from a backup, or from a backup of the store of the sequencer `from`. */
  | { type: 'use-backup'; from?: string }
  | { type: 'unlist-node'; id: string };

export interface ProgramStep {
  kind: 'program';
  words: readonly Word[];
}

export interface AdviceStep {
  kind: 'advice';
  text: string;
  command?: SeqStep | GivenStep | ProgramStep;
  action?: ManualAction;
  /** A caution or an alternative, which a terminal shows together with the step before it. */
  isEssential?: true;
}

export type NextStep = SeqStep | GivenStep | RedisStep | ProgramStep | { kind: 'shell'; line: string } | AdviceStep;

/** A command of seq on the same cluster and lane: `seq('node admit', { on: id })`, `seq('explain', code)`. */
export function seq(command: string, ...parts: (Word | StepFlags)[]): SeqStep {
  const args = parts.filter(isWord);
  const flags = Object.assign({}, ...parts.filter((part) => !isWord(part))) as StepFlags;
  return { kind: 'seq', command, args, flags };
}

export function given(command: string, ...words: Word[]): GivenStep {
  return { kind: 'given', command, words };
}

/** A command for one Redis server. The edge adds TLS, user and password. */
export function redis(url: string, ...words: Word[]): RedisStep {
  return { kind: 'redis', url, words, admin: false };
}

/** A command for one Redis server that only its administrator may run (ACL, CONFIG). */
export function redisAdmin(url: string, ...words: Word[]): RedisStep {
  return { kind: 'redis', url, words, admin: true };
}

/** Another program with its arguments: `program('ls', '-l', path)`. The edge quotes them. */
export function program(...words: Word[]): ProgramStep {
  return { kind: 'program', words };
}

/** A complete line that runs as it stands: a pipeline, or a line that another process wrote. Its maker quotes it. */
export function shellLine(line: string): NextStep {
  return { kind: 'shell', line };
}

/** A sentence: what to do where no command does it, or the condition under which `command` is right. */
export function advice(text: string, command?: SeqStep | GivenStep): NextStep {
  return { kind: 'advice', text, ...(command && { command }) };
}

/** Advice that asks for one of the known manual actions. */
export function manual(action: ManualAction, text: string): NextStep {
  return { kind: 'advice', text, action };
}

/** Advice that stops a running sequencer. The planner puts what makes that safe before it. */
export function restartRunning(id: string, text: string, command?: SeqStep): NextStep {
  return { kind: 'advice', text, ...(command && { command }), action: { type: 'restart-running', id } };
}

export function essential(step: NextStep): NextStep {
  return step.kind === 'advice' ? { ...step, isEssential: true } : step;
}

export function blank(name: string): Blank {
  return { blank: name };
}

/** The same steps, for an answer that covers several lanes. A step that already has its lane keeps it. */
export function inLane(lane: string, steps: readonly NextStep[]): NextStep[] {
  const aimed = (step: SeqStep): SeqStep => (step.lane === undefined ? { ...step, lane } : step);
  return steps.map((step) => {
    if (step.kind === 'advice' && isSeq(step.command)) return { ...step, command: aimed(step.command) };
    return isSeq(step) ? aimed(step) : step;
  });
}

/** Is it a command of seq, or this very one? */
export function isSeq(step: NextStep | undefined, command?: string): step is SeqStep {
  return step?.kind === 'seq' && (command === undefined || step.command === command);
}

/** The command of seq that a step is, or that its advice ends with. */
export function seqIn(step: NextStep | undefined): SeqStep | undefined {
  const inner = step?.kind === 'advice' ? step.command : step;
  return isSeq(inner) ? inner : undefined;
}

/** Replaces what `seqIn` returns. */
export function withCommand(step: NextStep, command: SeqStep): NextStep {
  return step.kind === 'advice' ? { ...step, command } : command;
}

/** Each step once, in the order of its first appearance. */
export function distinct(steps: readonly NextStep[]): NextStep[] {
  return [...new Map(steps.map((step) => [JSON.stringify(step), step])).values()];
}

/** The steps of an error or a finding. Where none of them can be pasted, `seq explain` with its code follows. */
export function orExplain(code: string, steps: readonly NextStep[]): NextStep[] {
  return [...steps, { ...seq('explain', code), fallback: true }];
}

export function isBlank(value: unknown): value is Blank {
  return typeof value === 'object' && value !== null && 'blank' in value;
}

function isWord(part: Word | StepFlags): part is Word {
  return typeof part !== 'object' || isBlank(part);
}
