// Are epochs unique, and do they rise? I1: no two terms that claimed a quorum have the same epoch, and a term that
// begins after another one's quorum gets a higher epoch. I2: in one epoch, at most one block is proposed at a height.
// A recovery may give out again an epoch that the nodes have forgotten. It then has a new base, and the fences of the
// terms must rise instead (I15).
import { parseConfiguration } from '../../../src/core/protocol/configuration.js';
import { fenceOf } from '../../../src/core/protocol/fence.js';
import type { Anomaly, Checker, NodeOp } from '../history.js';
import { Votes } from '../votes.js';

interface Term {
  owner: string;
  epoch: number;
  fence: bigint;
  begunAt: number;
  quorumAt: number;
  last: NodeOp;
}

export const epochs: Checker = (history) => {
  const found: Anomaly[] = [];
  const begun = new Map<string, number>();
  const claims = new Votes(history);
  const terms: Term[] = [];
  /** By owner: the base of the configuration with which it claimed. */
  const bases = new Map<string, bigint>();
  const proposed = new Map<string, NodeOp>();
  for (const entry of history.entries) {
    if (entry.is !== 'op') continue;
    if (entry.script === 'promote_leader' && !begun.has(entry.owner)) begun.set(entry.owner, entry.t);
    if (entry.script === 'claim' && entry.outcome === 'accepted') {
      const key = `${entry.owner} ${entry.epoch}`;
      const base = BigInt(fenceOf({ epoch: 0, configuration: parseConfiguration(entry.config) }));
      bases.set(entry.owner, base);
      const nodes = claims.add(key, entry.epoch, entry);
      if (nodes !== null && !terms.some((one) => one.owner === entry.owner)) {
        terms.push({
          owner: entry.owner,
          epoch: entry.epoch,
          fence: base + BigInt(entry.epoch),
          begunAt: begun.get(entry.owner) ?? 0,
          quorumAt: entry.t,
          last: entry,
        });
      }
    }
    if (entry.script === 'write_block' && entry.entryEpoch === entry.epoch && entry.hash !== '') {
      // A backfill with the term's own epoch carries a committed block. Every sender sends the same block at that
      // height.
      const key = `${entry.height} ${entry.epoch} ${bases.get(entry.owner) ?? 0n}`;
      const first = proposed.get(key);
      if (first === undefined) proposed.set(key, entry);
      else if (first.hash !== entry.hash)
        found.push({
          checker: 'epochs',
          what: `I2: two blocks at height ${entry.height} in epoch ${entry.epoch}`,
          witness: [first, entry],
        });
    }
  }
  return [...found, ...terms.flatMap((term, at) => outOfOrder(term, terms.slice(0, at)))];
};

/** With one base, fences are in the order of their epochs. */
function outOfOrder(term: Term, earlier: readonly Term[]): Anomaly[] {
  const same = earlier.findLast(({ fence }) => fence === term.fence);
  const above = earlier.find(({ fence, quorumAt }) => quorumAt < term.begunAt && fence >= term.fence);
  const anomaly = (other: Term, what: string): Anomaly => ({
    checker: 'epochs',
    what: `${other.fence - term.fence === BigInt(other.epoch - term.epoch) ? 'I1' : 'I15'}: ${what}`,
    witness: [other.last, term.last],
  });
  const has = ({ epoch, fence }: Term): string => `epoch ${epoch} (fence ${fence})`;
  return [
    same && anomaly(same, `${same.owner} and ${term.owner} both claimed a quorum with ${has(term)}`),
    above && anomaly(above, `${term.owner} began after ${above.owner} had claimed ${has(above)}, and has ${has(term)}`),
  ].filter((one) => one !== undefined);
}
