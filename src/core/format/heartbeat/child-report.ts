// What a sequencer says about its child: the fact `child` of its presence record, and the words in which the log,
// `/readyz` and the findings tell it (docs/EXEC.md). Pure.
import { parseObject } from '../../net/http-answer.js';
import { stepLine } from '../../errors/step-lines.js';
import { blank, inLane, seq, type NextStep } from '../../errors/steps.js';
import { differences, isRewrite } from '../chain/state-history.js';
import type { Applied, Rewrite } from '../../ports/state-history.js';
import type { ChildFailure, ChildReport, ReplayPlan } from '../../ports/child-report.js';

/** Only what is well-formed is read: any process with access to a node can write a record. */
export function readChildReport(text: string): ChildReport | undefined {
  const fields = parseObject(text);
  if (fields === undefined) return undefined;
  const { version, failure, behind, unavailable, busy, loading, warnings, snapshots, rewrite } = fields;
  const report: ChildReport = {};
  if (isText(version)) report.version = version;
  if (isFailure(failure)) report.failure = withoutCommand(failure);
  if (isText(behind)) report.behind = behind;
  if (isText(unavailable)) report.unavailable = unavailable;
  if (busy === true) report.busy = busy;
  if (loading === true) report.loading = loading;
  if (isTexts(warnings)) report.warnings = warnings;
  if (isText(snapshots)) report.snapshots = snapshots;
  if (isRewrite(rewrite)) report.rewrite = rewrite;
  return report;
}

function isFailure(value: unknown): value is ChildFailure {
  const fields = (value ?? {}) as Record<string, unknown>;
  const { why, lastWords = '', isOver, replay, otherLane = '', restartDelayMs = 0 } = fields;
  const { store } = (replay ?? {}) as Record<string, unknown>;
  const canReplay = replay === undefined || isText(store);
  const hasTexts = isText(why) && isText(lastWords) && isText(otherLane);
  return hasTexts && typeof isOver === 'boolean' && Number.isFinite(restartDelayMs) && canReplay;
}

/** A stored record may have the child's command line in its plan, with any secret in it. */
function withoutCommand({ replay, ...failure }: ChildFailure): ChildFailure {
  return replay ? { ...failure, replay: { store: replay.store, fromSnapshot: replay.fromSnapshot } } : failure;
}

const isText = (value: unknown): value is string => typeof value === 'string';
const isTexts = (value: unknown): value is string[] => Array.isArray(value) && value.every(isText);

function replayStep(lane: string, { store, fromSnapshot }: ReplayPlan): NextStep {
  const flags = { store, lane: lane || undefined, 'from-snapshot': fromSnapshot === true };
  return { ...seq('replay', flags), child: [blank('CMD')] };
}

/** What shows the cause of a failure: its replay, or the status of the lane that the child was serving. */
export function stepsAfter(lane: string, failure: ChildFailure | undefined): NextStep[] {
  if (failure?.replay !== undefined) return [replayStep(lane, failure.replay)];
  return failure?.otherLane === undefined ? [] : inLane(failure.otherLane, [seq('status')]);
}

/** The command that shows the failure again, while the child has not got over it. */
export function replayLine(lane: string, report: ChildReport | undefined): string | undefined {
  const plan = lastingFailure(report)?.replay;
  return plan && stepLine(replayStep(lane, plan)).text;
}

/** Puts the last words behind the failure, where `text` quotes it. Not if they only repeat the child's own reason. */
export function withLastWords(text: string, failure: ChildFailure | undefined): string {
  if (failure?.lastWords === undefined) return text;
  const quoted = JSON.stringify(failure.lastWords);
  return text.replace(failure.why, (why) => (why.includes(quoted) ? why : `${why}; its stderr ended with ${quoted}`));
}

export function describeUnavailable(reason: string): string {
  return `the child process reports that it is unavailable: ${reason}`;
}

/** The failure that the child has not got over. */
export function lastingFailure(report: ChildReport | undefined): ChildFailure | undefined {
  return report?.failure?.isOver === false ? report.failure : undefined;
}

/** What is no finding, because the lane works: mistakes that do not end the child, and a failure that is over. */
export function remarksOn(id: string, { failure, warnings = [] }: ChildReport = {}): string[] {
  const last =
    failure?.isOver === true
      ? [`its child process is running again; at its last failure, ${withLastWords(failure.why, failure)}`]
      : [];
  return [...warnings, ...last].map((text) => `${id}: ${text}`);
}

/** Advice for a rewrite in which both builds name the same version, or none. */
export const NOT_DETERMINISTIC =
  'if the code has not changed, the child process is not deterministic; look for use of a clock, randomness or ' +
  'outside input, or a query that changes the state';

export function describeRewrite({ height, recorded, replayed, isOfLoad, lacksSnapshot }: Rewrite): string {
  const digests = `its state digest is ${JSON.stringify(replayed.digest)}, not ${JSON.stringify(recorded.digest)}`;
  const parts = differences(recorded, replayed).map((part) => (part === 'digest' ? digests : 'its results differ'));
  const what =
    (recorded.version ?? replayed.version) === undefined
      ? 'the child process differs from the recorded state history'
      : `${buildOf(replayed)} differs from the history recorded by ${buildOf(recorded)}`;
  const where = isOfLoad === true ? `after loading the snapshot at height ${height}` : `at height ${height}`;
  const cause =
    lacksSnapshot === true ? '; the last leader started from a snapshot, but this child process had none' : '';
  return `${where}, ${what}${parts.length === 0 ? '' : ` (${parts.join(', and ')})`}${cause}`;
}

export function describeTakeOver(height: number, writer: Applied): string {
  return (
    `its child process started from the snapshot that ${buildOf(writer)} wrote at height ${height}; ` +
    '--trust-state keeps the state in that snapshot, and replays only the later blocks'
  );
}

function buildOf({ version }: Applied): string {
  return version === undefined ? 'a child without a version' : `version ${JSON.stringify(version)}`;
}
