// What a command returns for display: data for machines, and verdict, facts, rows and next commands for people. Pure
// values, no printing.
import type { NextStep } from '../../core/errors/steps.js';
import type { ExitCode } from '../../core/errors/errors.js';
import type { Assessment, Verdict } from '../../core/errors/verdicts.js';
import type { Meta } from '../output/envelope.js';
import type { Data, Kind, Line } from '../output/outputs.js';

export type Cell = string | number | bigint | boolean | null | undefined;

export interface Column {
  /** Name for --fields and csv. The heading is this name in upper case, unless `label` is given. */
  key: string;
  /** The name of the same value in JSON, which --fields takes too. */
  jsonKey?: string;
  label?: string;
  /** The heading in a table for people. `plain` ignores it, because scripts read its headings. */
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
  /** `plain` leaves it out, because scripts rely on a fixed set of tables. */
  audience?: 'people';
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
  /** The steps of each finding that a summary has merged into this one. */
  nextOfCauses?: readonly (readonly NextStep[])[];
  /** It is shown even if the screen overflows. */
  isPinned?: boolean;
  /** Unfinished work, which is listed with all its steps. */
  isWork?: boolean;
  /** Absent where both the tables for people and `plain` list it. */
  audience?: 'people' | 'programs';
}

/** A terminal shows `forPeople` instead, or nothing if that is null. `plain` and csv keep the name for scripts. */
export type Fact = [name: string, value: Cell, forPeople?: [name: string, value: Cell] | null];

/** What a result has besides its data. */
export interface Display {
  /** The first line. The envelope copies its three fields, and `next` with them, to the start of `data`. */
  verdict?: Omit<Assessment, 'next'>;
  /** What a terminal shows as the reason. If they need several lines, the first clause stands alone. */
  reasonClauses?: readonly string[];
  /** `plain` prints the verdict below the facts, because scripts expect the facts first. */
  isVerdictAfterFacts?: boolean;
  findings?: ListedFinding[];
  /** What a person sees in place of the verdict that programs get. */
  terminalVerdict?: Verdict;
  /** `name: value` lines below the verdict. */
  facts?: Fact[];
  /** The names of the facts that a summary leaves out, in this order, before it loses a table. */
  routineFacts?: readonly string[];
  /** Further facts, which only `-o wide` shows. */
  wideFacts?: Display['facts'];
  /** The first table is the main one: csv prints only that one, and --fields picks its columns. */
  tables?: Table[];
  /** Free text after the tables (help-like output, explanations). */
  text?: string;
  /** The text is not prose (a script, a log, a screen): its lines are never broken. */
  asIs?: boolean;
  /** Steps, shown last: commands as `next`, sentences as `advice` (core/errors/steps.ts). */
  next?: readonly NextStep[];
  nextOfCauses?: ListedFinding['nextOfCauses'];
  /** A summary for one screen: only the best step is shown, directly below the verdict. `-o wide` has the rest. */
  isSummary?: boolean;
  /** They go to stderr for people and into the envelope for machines. */
  warnings?: string[];
  /** Finished output for formats that only this command has (nagios, prometheus), or that it formats itself. */
  texts?: Partial<Record<string, string>>;
  meta?: Partial<Pick<Meta, 'nodesAsked' | 'nodesAnswered' | 'quorum'>>;
  /** Default 0. A "no" of a command that judges is an exit code, not an error. */
  exit?: ExitCode;
}

export interface Result<Data, Line = never> extends Display {
  /** `data` of the JSON document. */
  data: Data;
  /** What `-o ndjson` prints, one line each. Without it, ndjson is the envelope on one line. */
  items?: readonly Line[];
}

/** The result of a kind that is declared in cli/output. */
export type ResultOf<K extends Kind> = Result<Data<K>, Line<K>>;

/** For code that shows a result of any kind. */
export type AnyResult = Result<unknown, unknown>;

/** A result with its own kind, for a command whose flags or cluster decide among several. */
export class KindedResult {
  /** Keeps an object literal from passing as an instance. */
  declare private readonly isChecked: true;

  private constructor(
    readonly kind: Kind,
    readonly result: AnyResult,
  ) {}

  static of<K extends Kind>(kind: K, result: NoInfer<ResultOf<K>>): KindedResult {
    return new KindedResult(kind, result);
  }
}
