// What a command returns for display: data for machines, and verdict, facts, rows and next commands for people. Pure
// values, no printing.
import type { NextStep } from '../../core/base/steps.js';
import type { ExitCode } from '../../core/base/errors.js';
import type { Judgement, Verdict } from '../../core/base/verdicts.js';

export type Cell = string | number | bigint | boolean | null | undefined;

export interface Column {
  /** Name for --fields and csv. The heading is this name in upper case, unless `label` is given. */
  key: string;
  label?: string;
  /** The heading in a table for people. `plain` keeps the released one. */
  terminalLabel?: string;
  /** Shown in `-o wide`, plain and csv, but not in a table. */
  wide?: boolean;
  align?: 'left' | 'right';
  /** Left out of a table that is too wide for the terminal otherwise: the column with the lowest number first. */
  spare?: number;
  /** Prose, not a name: a word may be broken where there is no room. */
  prose?: boolean;
}

export interface Table {
  /** No row needs attention, so a summary that is too long for the terminal leaves the table out. */
  isRoutine?: boolean;
  /** The same table with one row less, for a summary that is too long for the terminal. */
  shorter?: () => Table;
  title?: string;
  columns: Column[];
  rows: Record<string, Cell>[];
  /** Rows in a sequence that differ in this column alone are one row for people: the newest comes first. */
  runs?: string;
  /** A terminal does not show its heading when it has no rows, although it is the main table. */
  hideIfEmpty?: boolean;
  /** Lines that explain words in the rows. Only a terminal shows them. */
  legend?: string[];
}

/** A finding that is listed after the verdict, with its own steps. */
export interface ListedFinding {
  verdict: Verdict | 'NOTICE';
  code: string;
  text: string;
  /** The entry of `warnings` that says the same to programs. A terminal leaves it out. */
  warning?: string;
  next: readonly NextStep[];
  /** It is shown even if the screen overflows. */
  isPinned?: boolean;
}

export interface Result {
  /**
   * JSON `data`. Numbers named height, epoch, floor or head (also …Height, epochFrom, epochTo etc.) and every bigint
   * become strings.
   */
  data: unknown;
  /** First line. */
  verdict?: Omit<Judgement, 'next'>;
  /** `plain` prints the verdict below the facts, because a release printed the facts first. */
  isVerdictAfterFacts?: boolean;
  findings?: ListedFinding[];
  /** What a person sees in place of the verdict that programs get. */
  terminalVerdict?: Verdict;
  /** `name: value` lines below the verdict. */
  facts?: [name: string, value: Cell][];
  /** Further facts, which only `-o wide` shows. */
  wideFacts?: Result['facts'];
  /** What a terminal shows in the place of a fact; null leaves it out. `plain` and csv keep the released name. */
  terminalFacts?: Record<string, [name: string, value: Cell] | null>;
  /** The first table is the main one: csv prints only that one, and --fields picks its columns. */
  tables?: Table[];
  /** Free text after the tables (help-like output, explanations). */
  text?: string;
  /** The text is not prose (a script, a log, a screen): its lines are never broken. */
  asIs?: boolean;
  /** Steps, shown last: commands as `next`, sentences as `advice` (core/base/steps.ts). */
  next?: readonly NextStep[];
  /** A summary for one screen: only the best step is shown, directly below the verdict. `-o wide` has the rest. */
  isSummary?: boolean;
  /** They go to stderr for people and into the envelope for machines. */
  warnings?: string[];
  /** What `-o ndjson` prints, one line each. Without it, ndjson is the envelope on one line. */
  items?: unknown[];
  /** Finished output for formats that only this command has (nagios, prometheus), or that it formats itself. */
  texts?: Partial<Record<string, string>>;
  meta?: Partial<Pick<Meta, 'nodesAsked' | 'nodesAnswered' | 'quorum'>>;
  /** Default 0. A "no" of a command that judges is an exit code, not an error. */
  exit?: ExitCode;
}

export interface Meta {
  context: string | null;
  /** ISO time at which the answer was complete. */
  at: string;
  durationMs: number;
  nodesAsked: number;
  nodesAnswered: number;
  quorum: number;
}

export interface ErrorBody {
  code: string;
  exit: number;
  message: string;
  why: string;
  changed: 'nothing' | 'some' | 'unknown';
  changedNodes: string[];
  next: string[];
  advice?: string[];
  retryable: boolean;
}

/** The JSON document, on success and on failure. `ok` is false exactly when `error` is not null. */
export interface Envelope {
  apiVersion: 'seq/v1';
  kind: string;
  ok: boolean;
  data: unknown;
  warnings: string[];
  error: ErrorBody | null;
  meta: Meta;
}
