// Epochs: each belongs to one term (I1), and a later term never commits below what an earlier one committed (I3, I4).
import type { Anomaly, History, LeaderCommit } from '../history.js';
import { only } from '../history.js';
import { nextCutIn } from './cuts.js';

/** Blocks committed by the term itself. Epoch 0 stands on the blocks that were committed when it was promoted. */
function committed(history: History): LeaderCommit[] {
  return only(history, 'commit').filter(({ epoch }) => epoch > 0);
}

export function epochsUnique(history: History): Anomaly[] {
  const holders = new Map<string, string>();
  const nextCut = nextCutIn(history);
  const anomalies: Anomaly[] = [];
  const statuses = only(history, 'status').filter(({ role, epoch }) => role === 'leader' && epoch > 0);
  for (const entry of [...only(history, 'term'), ...committed(history), ...statuses]) {
    // After a power cut, an epoch that no store had may be given out again, with a higher fence.
    const cut = nextCut(entry);
    const key = cut !== undefined && entry.epoch > cut.epoch ? `${entry.epoch} until ${cut.t}` : `${entry.epoch}`;
    const other = holders.get(key);
    if (other === undefined) holders.set(key, entry.who);
    else if (other !== entry.who)
      anomalies.push({
        checker: 'epochs unique',
        what: `${other} and ${entry.who} both led under epoch ${entry.epoch}`,
        witness: [entry],
      });
  }
  return anomalies;
}

export function epochsRise(history: History): Anomaly[] {
  const terms = new Map<number, { lowest: LeaderCommit; highest: LeaderCommit }>();
  const anomalies: Anomaly[] = [];
  const last = new Map<string, LeaderCommit>();
  for (const commit of committed(history)) {
    const mine = last.get(commit.who);
    if (mine !== undefined && commit.epoch < mine.epoch) {
      anomalies.push({
        checker: 'epochs rise',
        what:
          `${commit.who} committed block ${commit.height} under epoch ${commit.epoch} after block ` +
          `${mine.height} under epoch ${mine.epoch}`,
        witness: [mine, commit],
      });
    }
    last.set(commit.who, commit);
    const known = terms.get(commit.epoch);
    if (known === undefined) terms.set(commit.epoch, { lowest: commit, highest: commit });
    else if (commit.height > known.highest.height) known.highest = commit;
    else if (commit.height < known.lowest.height) known.lowest = commit;
  }
  let highest: LeaderCommit | null = null;
  for (const [, term] of [...terms].sort(([a], [b]) => a - b)) {
    if (highest !== null && term.lowest.height < highest.height) {
      anomalies.push({
        checker: 'epochs rise',
        witness: [highest, term.lowest],
        what:
          `epoch ${term.lowest.epoch} committed block ${term.lowest.height} although epoch ` +
          `${highest.epoch} had committed block ${highest.height}`,
      });
    }
    if (highest === null || term.highest.height > highest.height) highest = term.highest;
  }
  return anomalies;
}
