// A lane whose generation was given up is recovered although a quorum of its nodes may still vote. What that quorum
// holds is committed, whatever generation a store claims. Pure. Keeps I17.
import { familyOf } from '../../format/chain/generation.js';
import { incarnationNamed } from '../../protocol/configuration.js';
import { doubt, type Doubt } from './doubts.js';
import { hashAt, type AnsweringNode, type Chain } from './evidence.js';
import type { RecoveryContext } from './recovery-context.js';

/** The nodes that vote in the newest generation. Empty if they are fewer than a quorum. */
export function votingQuorum({ cluster, newest, ours, quorum, configuration }: RecoveryContext): AnsweringNode[] {
  const voters = ours.filter(
    ({ id, view }) =>
      view.admission === 'admitted' &&
      view.cluster === `${familyOf(cluster)}.${newest}` &&
      (configuration === null || incarnationNamed(configuration, id) === view.incarnation),
  );
  return voters.length >= quorum ? voters : [];
}

/** A reported fork has its own doubt about the chain on the nodes. */
export function droppedCommits(scene: RecoveryContext, chain: Chain): Doubt[] {
  const views = votingQuorum(scene).map(({ view }) => view);
  const height = views.map(({ head }) => head).sort((a, b) => b - a)[scene.quorum - 1] ?? 0;
  const isKept = views.some(({ head, headHash }) => head >= height && hashAt(chain, head) === headHash);
  if (height === 0 || isKept || scene.roster?.fork !== undefined) return [];
  const text =
    `a quorum of nodes still votes and holds block ${height}, ` + 'which the chain being recovered does not continue';
  const holder = { name: `the chain of generation ${scene.newest} on the nodes`, aboveHeight: 0 };
  return [doubt('contradiction', text, { holder })];
}
