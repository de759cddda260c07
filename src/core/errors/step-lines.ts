// Writes next steps as lines. A command is labelled `next` and runs as it stands: it names the cluster and the lane of
// the command that shows it. Everything else is labelled `advice`. Pure.
import { printable } from '../text/printable.js';
import { withoutPasswords } from '../text/url-password.js';
import {
  blank,
  isBlank,
  isSeq,
  type NextStep,
  type RedisStep,
  type SeqStep,
  type StepFlags,
  type Word,
} from './steps.js';
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../text/default-lane.js';

export interface StepLine {
  label: 'next' | 'advice';
  text: string;
}

/** How the command that shows the steps reaches its cluster. What it does not name comes from the same settings. */
export interface Aim {
  /** The flags that name the cluster, e.g. `{ c: 'lab' }`. */
  cluster?: StepFlags;
  lane?: string;
  /** `selected`: the operator chose the default lane. `held`: a fleet only holds it, so some commands refuse it. */
  defaultLane?: 'selected' | 'held' | undefined;
  /** The `--lanes` that was typed, and the command that it was typed for. */
  lanes?: { pattern: string; command: string };
  /** `seq run --http` would be refused without a token file, and the settings have none. */
  lacksTokenFile?: boolean;
  /** Writes the command for a server with its TLS files, user and password. */
  redisCli?: (step: RedisStep) => StepLine;
  /** A person may paste the line, so an unknown value is written `<LIKE-THIS>`, which a shell refuses. */
  marksBlanks?: boolean;
  /** A script may run `next` without asking anybody, so the end of a cordon, freeze or hold is advice. */
  mayRunUnread?: boolean;
}

/** Commands and topics that ask no cluster, or bring their own. */
const WITHOUT_CLUSTER = ['lab', 'context', 'explain', 'completion', 'chaos', 'replay', 'config validate'];

/** Read-only commands that take `--lanes`. A change never spreads to more lanes than its author named. */
const READS_LANES = [
  'status',
  'check',
  'doctor',
  'watch',
  'wait',
  'events',
  'history',
  'stream verify',
  'repair plan',
  'repair verify',
];

/** Commands that cover every lane unless one is selected. */
const COVERS_LANES = [...READS_LANES, 'stream', 'repair', 'epoch', 'node list'];

/** Commands that work on one lane, and refuse to assume that it is a fleet's default lane. */
const NEEDS_LANE = ['hold', 'stepdown', 'repair undo', 'stream tail', 'stream export'];

/** Flags that have the same effect on any command. */
const FLAGS_OF_ONE_LANE = ['damaged', 'choose-block', 'depose-leader', 'height', 'data', 'differing'];

/** An unknown value in a command or flag that a sentence quotes. */
const QUOTED_BLANK = /(?<=(?:--[a-z-]+|seq backup [a-z]+) )(?:DIR|FILE|ID|NAME|NEW|PATTERN|TARGET|URL)(?![\w=/-])/g;

export function stepLines(steps: readonly NextStep[], aim: Aim = {}): StepLine[] {
  const isFallback = (step: NextStep): boolean => isSeq(step) && step.fallback === true;
  const lines = steps.filter((step) => !isFallback(step)).map((step) => stepLine(step, aim));
  if (lines.some(({ label }) => label === 'next')) return lines;
  return [...lines, ...steps.filter(isFallback).map((step) => stepLine(step, aim))];
}

/** The lines without their labels, for a log or an HTTP reply. */
export function stepTexts(steps: readonly NextStep[], aim: Aim = {}): string[] {
  return stepLines(steps, aim).map(({ text }) => text);
}

/** The two fields of a document. `advice` is left out when there is none. */
export function stepFields(steps: readonly NextStep[], aim: Aim = {}): { next: string[]; advice?: string[] } {
  const lines = stepLines(steps, aim);
  const texts = (label: StepLine['label']): string[] => lines.flatMap((one) => (one.label === label ? [one.text] : []));
  const advice = texts('advice');
  return { next: texts('next'), ...(advice.length === 0 ? {} : { advice }) };
}

/**
 * A step may quote an address that somebody typed. Its password is hidden. A command with a control character is
 * advice, because the line that is shown is not the line that would run.
 */
export function stepLine(step: NextStep, aim: Aim = {}): StepLine {
  const { label, text } = written(step, aim);
  const shown = printable(text);
  return { label: shown === text ? label : 'advice', text: withoutPasswords(shown) };
}

function written(step: NextStep, aim: Aim): StepLine {
  switch (step.kind) {
    case 'advice': {
      const text = aim.marksBlanks ? step.text.replace(QUOTED_BLANK, '<$&>') : step.text;
      return { label: 'advice', text: step.command ? `${text}: ${written(step.command, aim).text}` : text };
    }
    case 'shell':
      return { label: 'next', text: step.line };
    case 'given':
      return commandLine(['seq', ...step.command.split(' '), ...step.words], aim);
    case 'program':
      return commandLine(step.words, aim);
    case 'redis': {
      const login = step.denial === undefined ? [] : ['--user', 'ADMIN', '--askpass'];
      const line = aim.redisCli?.(step) ?? commandLine(['redis-cli', '-u', step.url, ...login, ...step.words]);
      if (step.denial === undefined) return line;
      return { label: 'advice', text: `${step.denial}, or as an administrator: ${line.text}` };
    }
    case 'seq': {
      const line = commandLine(['seq', ...seqArguments(step, aim)], aim);
      return aim.mayRunUnread && endsMaintenance(step) ? { ...line, label: 'advice' } : line;
    }
  }
}

function endsMaintenance({ command, flags, isOwnUndo }: SeqStep): boolean {
  if (isOwnUndo || flags['dry-run']) return false;
  return command === 'resume' || (flags['undo'] === true && ['cordon', 'lane freeze'].includes(command));
}

/** The words after `seq`, unquoted. */
export function seqArguments(step: SeqStep, aim: Aim): Word[] {
  const flags = [step.flags, tokenFlag(step, aim), aimedFlags(step, aim)].flatMap(flagWords);
  const child = step.child === undefined ? [] : ['--', ...step.child];
  return [...step.command.split(' ').filter(Boolean), ...step.args, ...flags, ...child];
}

const isUnder = ({ command }: SeqStep, topic: string): boolean => command === topic || command.startsWith(`${topic} `);
const has = ({ flags }: SeqStep, ...names: string[]): boolean => names.some((name) => flags[name] !== undefined);

/** A bundle names its cluster and lane itself, and so does the record that `--again` reads. */
export function asksCluster(step: SeqStep): boolean {
  return !WITHOUT_CLUSTER.some((topic) => isUnder(step, topic)) && !has(step, 'help', 'from-bundle', 'again');
}

/** The lanes of `seq lane …` are its arguments. */
export function namesLanes(step: SeqStep): boolean {
  return isUnder(step, 'lane') || has(step, 'lane', 'lanes');
}

function tokenFlag(step: SeqStep, { lacksTokenFile }: Aim): StepFlags {
  const listens = step.command === 'run' && Boolean(step.flags['http']);
  const isProtected = has(step, 'again', 'http-token-file', 'http-client-ca', 'http-anonymous');
  return lacksTokenFile && listens && !isProtected ? { 'http-token-file': blank('FILE') } : {};
}

/** The flags that a step lacks to reach the same cluster and lane. */
function aimedFlags(step: SeqStep, aim: Aim): StepFlags {
  if (!asksCluster(step)) return {};
  const lane = namesLanes(step) ? '' : (step.lane ?? aim.lane ?? DEFAULT_LANE);
  const cluster = has(step, 'c', 'context', 'node') ? {} : aim.cluster;
  if (aim.lanes !== undefined && coversTypedLanes(step, aim.lanes.command))
    return { lanes: aim.lanes.pattern, ...cluster };
  if (lane !== DEFAULT_LANE) return { ...cluster, lane };
  return { ...cluster, ...(mustNameDefaultLane(step, aim) && { lane: DEFAULT_LANE_NAME }) };
}

function mustNameDefaultLane(step: SeqStep, { defaultLane }: Aim): boolean {
  if (defaultLane === undefined || namesLanes(step)) return false;
  const topics = defaultLane === 'selected' ? [...NEEDS_LANE, ...COVERS_LANES] : NEEDS_LANE;
  const setsLane = step.command === 'cluster set' && !has(step, 'auto-recover');
  const condition = step.flags['for'];
  const awaitsNumber = step.command === 'wait' && typeof condition === 'string' && /^(height|epoch)/.test(condition);
  return setsLane || awaitsNumber || has(step, ...FLAGS_OF_ONE_LANE) || topics.some((topic) => isUnder(step, topic));
}

/** A command that suggests itself without `--lanes` means the default lane, which holds the list of lanes. */
function coversTypedLanes(step: SeqStep, typedCommand: string): boolean {
  return readsLanes(step) && step.command !== typedCommand && step.lane === undefined;
}

/** Whether the step only reads, and could be given `--lanes`. */
export function readsLanes(step: SeqStep): boolean {
  return (
    READS_LANES.some((command) => isUnder(step, command)) &&
    !has(step, 'lane', 'lanes', 'on', 'node', 'choose-block', 'acl')
  );
}

export function flagWords(flags: StepFlags): Word[] {
  return Object.entries(flags).flatMap(([name, value]) => {
    const flag = `${name.length === 1 ? '-' : '--'}${name}`;
    if (value === undefined || typeof value === 'boolean') return value ? [flag] : [];
    return [value].flat().flatMap((one) => [flag, one]);
  });
}

const ACCEPTS_LOSS = /^--(accept-(possible-loss|outage)$|abandon-gap(=|$))/;

export function commandLine(words: readonly Word[], { marksBlanks }: Aim = {}): StepLine {
  const blankText = (name: string): string => (marksBlanks ? name.replace(/^[A-Z][A-Z:=-]*/, '<$&>') : name);
  const text = words.map((word) => (isBlank(word) ? blankText(word.blank) : shellWord(String(word)))).join(' ');
  // Scripts and people in a hurry run `next` without reading, so it must never accept a loss of data.
  const needsDecision = words.some((word) => isBlank(word) || ACCEPTS_LOSS.test(String(word)));
  return { label: needsDecision ? 'advice' : 'next', text };
}

/** A word as a shell reads it. */
export function shellWord(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
