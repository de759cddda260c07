// What the sequencers say about their children (docs/EXEC.md): one that fails, is behind, has no snapshots that serve,
// or replays blocks to something else than was recorded. Pure.
import { advice, seq } from '../../../base/steps.js';
import { describeRewrite, NOT_DETERMINISTIC, stepsAfter, withLastWords } from '../../../format/child-report.js';
import type { ChildReport } from '../../../base/child-report.js';
import type { Rewrite } from '../../../base/state-history.js';
import type { Finding } from '../cluster-view.js';
import { afterWrongSnapshot, withoutSnapshot } from '../why-unable.js';
import { list, warning, type Facts } from './facts.js';

/** Replicas usually fail alike. Those that say the same are one finding. */
export function childFindings({ sequencers, lane }: Facts): Finding[] {
  const running = sequencers.filter(({ alive, role }) => alive && role !== 'stopping');
  const each = (
    textOf: (child: ChildReport) => string | undefined,
    finding: (ids: string, text: string, child: ChildReport) => Finding,
  ): Finding[] => {
    const told = running.flatMap(({ id, child }) => {
      const text = child && textOf(child);
      return child && text !== undefined ? { id, child, text } : [];
    });
    const firsts = told.filter(({ text }, at) => told.findIndex((one) => one.text === text) === at);
    return firsts.map(({ text, child }) =>
      finding(list(told.flatMap((one) => (one.text === text ? one.id : []))), text, child),
    );
  };
  return [
    ...each(({ rewrite }) => rewrite && describeRewrite(rewrite), rewritten),
    ...each(
      ({ failure }) => (failure?.isOver === false ? withLastWords(failure.why, failure) : undefined),
      (ids, why, { failure }) =>
        warning('PRODUCER_FAILED', `the child process of ${ids} failed: ${why}`, [], ...stepsAfter(lane, failure)),
    ),
    ...each(
      ({ snapshots }) => snapshots,
      (ids, why) => warning('SNAPSHOT_FAILED', `${ids} cannot use snapshots: ${why}`, []),
    ),
    ...each(
      ({ behind }) => behind,
      (ids, why) => warning('PRODUCER_BEHIND', `the child process of ${ids} is behind: ${why}`, []),
    ),
  ];
}

/** The most likely one first. */
function remedies(ids: string, rewrite: Rewrite | undefined): string[] {
  const { recorded, replayed, isOfLoad, lacksSnapshot } = rewrite ?? {};
  if (lacksSnapshot === true) return withoutSnapshot(ids);
  const trust =
    `or, if the new results are intended, restart ${ids} once with --trust-state; retries of old ` +
    'items then return the new results';
  const earlier = `restart ${ids} with the earlier build of the child process`;
  if (isOfLoad === true) return [...afterWrongSnapshot(ids), trust];
  if (recorded?.version !== replayed?.version)
    return [`restart ${ids} with the build that recorded those results (the earlier build, or the leader's)`, trust];
  return [`if the application's code changed but its version did not, ${earlier}`, NOT_DETERMINISTIC, trust];
}

function rewritten(ids: string, what: string, { rewrite }: ChildReport): Finding {
  const outcome =
    rewrite?.replayed.version === undefined
      ? `on ${ids}, no results are returned for blocks whose outcome changed on replay`
      : `${ids} will not lead or answer queries`;
  return warning(
    'STATE_DIVERGED',
    `${what}: ${outcome}`,
    [],
    ...remedies(ids, rewrite).map((text) => advice(text)),
    seq('explain', 'STATE_DIVERGED'),
  );
}
