// What `seq snapshot` answers.
import { isErrorCode } from '../../core/errors/error-codes.js';
import { EXIT, SeqError, type ExitCode } from '../../core/errors/errors.js';
import { advice, seq } from '../../core/errors/steps.js';
import type { SnapshotOutcome } from '../../core/change/take-snapshots.js';
import { namesText } from '../../core/text/names-text.js';
import { SNAPSHOT_RESTARTED_CHILD } from '../../core/format/chain/snapshot.js';
import { allKeys } from './all-keys.js';
import type { Column, ResultOf } from './result.js';

const COLUMNS: Column[] = [
  { key: 'sequencer' },
  { key: 'lane' },
  ...['height', 'files', 'bytes'].map((key): Column => ({ key, align: 'right' })),
  // It covers the name of the sequencer, so it differs between equal states. It must not read as a digest of the state.
  { key: 'digest', label: 'MANIFEST', wide: true },
  { key: 'url', wide: true },
];

const EXITS: Partial<Record<string, ExitCode>> = {
  NO_SEQUENCER: EXIT.noQuorum,
  SNAPSHOT_FAILED: EXIT.tryAgain,
  LANE_NOT_FOUND: EXIT.notFound,
  TOKEN_NEEDED: EXIT.denied,
  TOKEN_SCOPE: EXIT.denied,
  CERTIFICATE_NEEDED: EXIT.denied,
};

type Failure = NonNullable<SnapshotOutcome['error']> & { source: string };

/** Throws when nobody has taken one. */
export function presentSnapshots(outcomes: SnapshotOutcome[]): ResultOf<'snapshot'> {
  const taken = outcomes.filter(({ snapshot }) => snapshot !== null);
  const failures = outcomes.flatMap(({ url, sequencer, lane, error }) =>
    error === null ? [] : { ...error, source: `${sequencer ?? url}${lane ? ` in lane ${lane}` : ''}` },
  );
  const [first] = failures;
  if (taken.length === 0) throw noneTaken(first?.code ?? 'NO_SEQUENCER', failures);
  const rows = taken.map(({ snapshot, sequencer, lane, url }) => ({
    sequencer,
    lane: lane || 'default',
    url,
    ...snapshot,
  }));
  const restarted = failures.flatMap(({ source, changed }) => (changed === 'some' ? source : []));
  const reason = `${taken.length} of ${outcomes.length} snapshots taken`;
  return {
    data: { outcomes: allKeys(outcomes) },
    verdict: { verdict: first ? 'WARN' : 'OK', reason, reasonCode: first?.code ?? 'OK' },
    tables: [{ columns: rows.some(({ version }) => version) ? [...COLUMNS, { key: 'version' }] : COLUMNS, rows }],
    warnings: [
      ...describeFailures(failures),
      ...(restarted.length > 0 ? [`${namesText(restarted)}: ${SNAPSHOT_RESTARTED_CHILD}`] : []),
    ],
    ...(first && { exit: EXIT.no, next: [seq('explain', first.code)] }),
  };
}

/** Replicas usually fail alike, so each reason is given once. */
function describeFailures(failures: readonly Failure[]): string[] {
  return [...Map.groupBy(failures, ({ why }) => why)].map(
    ([why, alike]) => `${namesText(alike.map(({ source }) => source))}: ${why}`,
  );
}

function noneTaken(code: string, failures: readonly Failure[]): SeqError {
  const changed = (['some', 'unknown'] as const).find((kind) => failures.some((one) => one.changed === kind));
  return new SeqError({
    code: isErrorCode(code) ? code : 'SNAPSHOT_FAILED',
    exit: EXITS[code] ?? EXIT.precondition,
    message: changed === 'some' ? SNAPSHOT_RESTARTED_CHILD : 'no snapshot was taken',
    why:
      describeFailures(failures).slice(0, 5).join('; ') ||
      'no sequencer of the selected lanes advertises an HTTP address',
    changed: changed ?? 'nothing',
    next: failures.length > 0 ? [seq('explain', code)] : [advice('start the sequencers with --http'), seq('status')],
  });
}
