// Explains why a sequencer cannot lead, and what helps. It knows only what sequencers announce on the nodes. Pure.
import { advice, essential, manual, seq, type NextStep } from '../../../errors/steps.js';
import { describeReload } from '../../../errors/launch.js';
import { groupBy } from '../../../base/group-by.js';
import {
  lastingFailure,
  NOT_DETERMINISTIC,
  stepsAfter,
  withLastWords,
} from '../../../format/heartbeat/child-report.js';
import { codeOfLastWord } from '../../../format/heartbeat/final-record.js';
import { isLockedOutReason } from '../../../format/heartbeat/unready-reasons.js';
import { mayLead } from '../../../protocol/divergence.js';
import type { Statement } from '../cluster-view.js';
import type { FaultId } from '../text/fault-id.js';
import { idsOf, list } from '../findings/facts.js';
import { fact, mention, time } from '../text/statements.js';
import { verb } from '../text/words.js';
import type { Rewrite } from '../../../ports/state-history.js';
import { isRunning, type AbsentSequencer, type SequencerRow } from './presence.js';

export function canLead(sequencer: SequencerRow): boolean {
  return isRunning(sequencer) && sequencer.ready;
}

export function whyUnable(sequencer: SequencerRow): Statement {
  const { id, role, alive, seenMs, why, child } = sequencer;
  if (role === 'stopping') return mention([`absence ${id}`], `${id} is stopping`);
  const silence = seenMs === null ? '' : fact` for ${time(seenMs)}`;
  if (!alive) return mention([`absence ${id}`], fact`${id} has sent no heartbeat${silence}`);
  const message = withLastWords(why || 'no reason given', lastingFailure(child));
  return mention(findObstacles(sequencer), `${id} is not ready (${message})`);
}

/** The faults that keep a running sequencer from being ready, and have findings of their own. */
export function findObstacles({ id, blockedByChild, margin, dispute, child = {} }: SequencerRow): FaultId[] {
  if (margin === 'outside') return [`lag ${id}`];
  if (!mayLead(dispute ?? null)) return [`state ${id}`];
  const fault = child.rewrite ?? child.unavailable ?? child.behind ?? lastingFailure(child);
  return blockedByChild && fault !== undefined ? [`child ${id}`] : [];
}

export function lastSeen(sequencer: AbsentSequencer): Statement {
  const faults = [`absence ${sequencer.id}` as const];
  const text = describeAbsence(sequencer);
  // A refused start may not know why the earlier process ended, so that reason stays beside it.
  return sequencer.lastWord === undefined ? mention(faults, text) : fact`${text}${mention(faults, '')}`;
}

/** Those that are cut off for the same reason share a statement. */
export function describeAbsent(absent: readonly AbsentSequencer[]): Statement[] {
  const cutOff = [...groupBy(absent, ({ cutOffBy }) => cutOffBy)].flatMap(([why, alike]) => {
    const ids = idsOf(alike).sort();
    const state = `${list(ids)} still ${verb(ids, 'runs', 'run')} without access to the nodes`;
    const absences = ids.map((id) => `absence ${id}` as const);
    return [mention(absences, state), mention([`cause ${why}`], why)];
  });
  return [...cutOff, ...absent.filter(({ cutOffBy }) => cutOffBy === undefined).map(lastSeen)];
}

/** A start would fail, and a restart would meet the same obstacle. */
export function reconnect(cutOff: readonly AbsentSequencer[]): NextStep[] {
  const groups = groupBy(cutOff, ({ cutOffBy = '' }) => (isLockedOutReason(cutOffBy) ? 'denied' : 'partitioned'));
  return [...groups].map(([cause, alike]) => {
    const ids = list(idsOf(alike).sort());
    return essential(
      cause === 'denied' ? giveCredentials(ids, alike) : advice(`restore the connections from ${ids} to the nodes`),
    );
  });
}

export function giveCredentials(ids: string, sequencers: readonly (AbsentSequencer | SequencerRow)[]): NextStep {
  const ways = sequencers.map(({ summary }) => describeReload(summary?.launch) ?? 'SIGHUP reloads those files');
  return advice(
    `give ${ids} the user, password and certificates that this command uses; ${[...new Set(ways)].join('; ')}`,
  );
}

function describeAbsence({ id, seenMs, lastWord, lanes, runsWith, hangs, summary }: AbsentSequencer): Statement {
  if (runsWith !== undefined) return `${id} runs with ${runsWith}`;
  if (hangs) return fact`${id} has sent no heartbeat for ${time(seenMs)}, and its HTTP address hangs`;
  const ago = fact`${time(seenMs)} ago${summary?.storeDeleted ? ' (its store had been deleted or moved)' : ''}`;
  if (summary?.hasStopped && lastWord === undefined) return fact`${id} was shut down ${ago}`;
  // A fleet's process goes on in its other lanes.
  const ended = lanes === undefined ? 'exited' : 'left this lane';
  return lastWord === undefined ? fact`${id} was last seen ${ago}` : fact`${id} ${ended} ${ago} with ${lastWord}`;
}

/** A sequencer that every node locks out cannot announce itself, and looks like one that is dead. */
export const IF_IT_RUNS: NextStep = essential(
  advice(
    'if the silent sequencer still runs, do not start another; it is paused, partitioned or denied access, ' +
      'so resume it (kill -CONT), or look for the cause in its log',
  ),
);

/** It says that it cannot lead because nodes do not let it in. */
export function isLockedOut({ ready, why }: SequencerRow): boolean {
  return !ready && isLockedOutReason(why);
}

/** What helps sequencers that run and say that they are not ready. */
export function helpUnready(unready: readonly SequencerRow[], lane: string): NextStep {
  const [toCause] = unready.flatMap(({ child }) => stepsAfter(lane, lastingFailure(child)));
  if (toCause !== undefined) return toCause;
  const failed = unready.filter(({ child }) => lastingFailure(child));
  if (failed.length > 0) return fixChild(failed);
  const unavailable = unready.filter(({ child }) => child?.unavailable !== undefined);
  if (unavailable.length > 0) return restoreDependency(list(idsOf(unavailable)));
  const rewriters = unready.filter(({ child }) => child?.rewrite !== undefined);
  if (rewriters[0]?.child?.rewrite !== undefined)
    return helpRewriters(rewriters.map(({ id }) => id).join(', '), rewriters[0].child.rewrite);
  const lockedOut = unready.filter(isLockedOut);
  const ids = (lockedOut.length > 0 ? lockedOut : unready).map(({ id }) => id).join(', ');
  return lockedOut.length > 0
    ? giveCredentials(ids, lockedOut)
    : advice(
        `fix the reason why ${ids} ${unready.length === 1 ? 'is' : 'are'} not ready; the sequencer's log has details`,
      );
}

/** A fleet opens a failed lane again in the child that it has, so corrected code takes effect only after a restart. */
export function fixChild(failed: readonly SequencerRow[]): NextStep {
  const { child, lanes } = failed[0]!;
  const ids = list(idsOf(failed));
  const restart = `restart ${ids}${failed.length > 1 ? ' (one at a time)' : ''}`;
  const fix = 'the sequencer retries by itself; if the failure repeats, fix the child process';
  if (lanes) return essential(advice(`${fix}, and ${restart} if that changes its code or command`));
  // A child that has failed at a block or a snapshot was started correctly.
  const mayBeMistyped = (child?.failure?.replay ?? child?.failure?.isOfSnapshot) === undefined;
  return essential(advice(mayBeMistyped ? `${fix}, or ${restart} with the right command after --` : fix));
}

export function restoreDependency(ids: string): NextStep {
  return advice(`restore the service that the child process of ${ids} needs; no restart is necessary`);
}

function helpRewriters(ids: string, { recorded, replayed, isOfLoad, lacksSnapshot }: Rewrite): NextStep {
  if (lacksSnapshot === true) return advice(withoutSnapshot(ids).join('; '));
  if (isOfLoad === true) return advice(afterWrongSnapshot(ids).join('; '));
  const isNamed = recorded.version !== undefined && recorded.version !== replayed.version;
  const version = isNamed ? ` (version ${JSON.stringify(recorded.version)})` : '';
  const restart =
    `restart ${ids} with the earlier build of the child process${version}, or, if the new results ` +
    'are intended, once with --trust-state';
  return advice(recorded.version === replayed.version ? `${restart}; ${NOT_DETERMINISTIC}` : restart);
}

export function withoutSnapshot(ids: string): string[] {
  return [
    `start a sequencer whose store has a snapshot, or give ${ids} a --backup that has one`,
    `only if every snapshot is lost, restart ${ids} once with --trust-state; the state is then ` +
      'rebuilt from block 1, and differs from the state that clients have seen',
  ];
}

/** A child stays on a wrong snapshot only when it has found nothing else to begin from. */
export function afterWrongSnapshot(ids: string): string[] {
  return [
    `if the child process loses or changes data as it loads a snapshot, restart ${ids} with the ` +
      'earlier build or a fixed build',
    'if the snapshot itself is faulty, start a sequencer that has an older snapshot or the whole ' +
      `chain, or give ${ids} a --backup that has an older snapshot, or take a new snapshot on a ` +
      'healthy sequencer (seq snapshot)',
  ];
}

/** Its store has a chain that the cluster does not go on with, so no start with that store helps. */
export function holdsOtherChain({ lastWord }: AbsentSequencer): boolean {
  return ['CHAIN_MISMATCH', 'STORE_FOREIGN'].includes(codeOfLastWord(lastWord) ?? '');
}

/** A sequencer that ended on a failure would end on it again. */
export function beforeStart(absent: readonly AbsentSequencer[]): NextStep[] {
  const codes = absent.flatMap(({ lastWord }) => codeOfLastWord(lastWord) ?? []);
  const explanations = [...new Set(codes)].map((code) => seq('explain', code));
  return [...absent.filter(holdsOtherChain).flatMap(withoutItsChain), ...explanations];
}

/** A fleet's store may be the only one with the chains of its other lanes, so it stays in use. */
function withoutItsChain({ id, lanes, launch, storeCluster }: AbsentSequencer): NextStep[] {
  // That chain may be the one to continue. The finding STORE_FOREIGN has the steps.
  if (storeCluster !== undefined) return [];
  // A unit can write only below its own directory.
  const renewStore =
    launch?.by === 'systemd'
      ? `on ${launch.host}, stop ${launch.unit}, rename the directory of its store, and start it again`
      : `start ${id} with a new --store directory`;
  if (lanes === undefined)
    return [
      manual(
        { type: 'replace-store', id },
        `keep the store of ${id} unchanged, because it may hold the only copy of acknowledged items; ${renewStore}`,
      ),
    ];
  return [
    manual(
      { type: 'add-process', like: id },
      `start another process with the flags of ${id}, an id of its own and an empty store`,
    ),
    advice(`once other processes run all lanes of ${id}, drain ${id}, keep its store unchanged, and ${renewStore}`),
  ];
}
