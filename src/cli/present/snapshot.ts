// What `seq snapshot` answers.
import { isErrorCode } from '../../core/base/error-codes.js';
import { EXIT, SeqError, type ExitCode } from '../../core/base/errors.js';
import { advice, seq } from '../../core/base/steps.js';
import type { SnapshotOutcome } from '../../core/change/take-snapshots.js';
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

/** Throws when nobody has taken one. */
export function presentSnapshots(outcomes: SnapshotOutcome[]): ResultOf<'snapshot'> {
  const taken = outcomes.filter(({ snapshot }) => snapshot !== null);
  const failures = outcomes.flatMap(({ url, sequencer, lane, error }) =>
    error === null
      ? []
      : { code: error.code, text: `${sequencer ?? url}${lane ? `, lane ${lane}` : ''}: ${error.why}` },
  );
  const [first] = failures;
  if (taken.length === 0) throw noneTaken(first?.code ?? 'NO_SEQUENCER', failures.slice(0, 5));
  const rows = taken.map(({ snapshot, sequencer, lane, url }) => ({
    sequencer,
    lane: lane || 'default',
    url,
    ...snapshot,
  }));
  const reason = `${taken.length} of ${outcomes.length} snapshots taken`;
  return {
    data: { outcomes: allKeys(outcomes) },
    verdict: { verdict: first ? 'WARN' : 'OK', reason, reasonCode: first?.code ?? 'OK' },
    tables: [{ columns: rows.some(({ version }) => version) ? [...COLUMNS, { key: 'version' }] : COLUMNS, rows }],
    warnings: failures.map(({ text }) => text),
    ...(first && { exit: EXIT.no, next: [seq('explain', first.code)] }),
  };
}

function noneTaken(code: string, failures: { text: string }[]): SeqError {
  return new SeqError({
    code: isErrorCode(code) ? code : 'SNAPSHOT_FAILED',
    exit: EXITS[code] ?? EXIT.precondition,
    message: 'no snapshot was taken',
    why: failures.map(({ text }) => text).join('; ') || 'no sequencer of the selected lanes advertises an HTTP address',
    changed: 'nothing',
    next: failures.length > 0 ? [seq('explain', code)] : [advice('start the sequencers with --http'), seq('status')],
  });
}
