// Checks JSON against the declarations in src/cli/output. Unlike the published schemas, they reject unknown fields.
import type { z } from 'zod';
import type { Output } from '../../src/cli/output/declare.js';
import { envelope } from '../../src/cli/output/envelope.js';
import { OUTPUTS } from '../../src/cli/output/outputs.js';

const outputs: Partial<Record<string, Output>> = OUTPUTS;

/** Some tests print a million lines, which all come from the same code. */
const MAX_CHECKED_LINES = 200;

function problems(name: string, declaration: z.ZodType, value: unknown): string[] {
  // For one value, zod's compiled parser would take longer to generate than it saves.
  const issues = declaration.safeParse(value, { jitless: true }).error?.issues ?? [];
  return issues.map(({ path, message }) => `${[name, ...path].join('.')}: ${message}`);
}

export function dataProblems(kind: string, data: unknown): string[] {
  const output = outputs[kind];
  return output ? problems(kind, output.data, data) : [`the kind ${kind} is not declared`];
}

/** One line for each violation. On failure, `data` may be null. */
export function documentProblems(document: unknown): string[] {
  const own = problems('envelope', envelope, document);
  if (own.length > 0) return own;
  const { kind, data, ok } = document as { kind: string; data: unknown; ok: boolean };
  return !ok && data === null && kind in outputs ? [] : dataProblems(kind, data);
}

/** The violations in what a command has printed: one document, a document on each line, or the lines of a list. */
export function outputProblems(args: readonly string[], stdout: string): string[] {
  if (args.some((arg) => /^--(fields|raw)\b/.test(arg))) return [];
  const whole = parsed(stdout);
  const values = whole.length > 0 ? whole : stdout.split('\n', MAX_CHECKED_LINES).flatMap(parsed);
  const kinds = args.some((arg) => /^(-o|--output=)?ndjson$/.test(arg)) ? listKinds(args) : [];
  return values.flatMap((value) => {
    if ((value as { apiVersion?: unknown } | null)?.apiVersion === 'seq/v1') return documentProblems(value);
    const found = kinds.map((kind) => problems(`a line of ${kind}`, outputs[kind]!.line!, value));
    return found.some((some) => some.length === 0) ? [] : found.flat();
  });
}

/** A line does not name its kind, so these are the kinds of lines that the command can print. */
function listKinds([first = '', second = '', ...rest]: readonly string[]): string[] {
  const hasLanes = [second, ...rest].some((arg) => arg.startsWith('--lanes'));
  const kinds = [first, `${first}.${second}`, ...(first === 'stream' ? [`fuel.${second}`] : [])];
  if (hasLanes) kinds.push(first === 'status' ? 'lane.ls' : 'lanes');
  return kinds.filter((kind) => outputs[kind]?.line);
}

/** Nothing for text that is not JSON, such as the last line of a command that was killed. */
function parsed(text: string): unknown[] {
  try {
    return [JSON.parse(text)];
  } catch {
    return [];
  }
}
