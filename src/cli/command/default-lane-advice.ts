// The advice of a command that has read or changed only the default lane of a fleet: it says so, and names the command
// for the other lanes. `status`, `check all`, `doctor` and `watch` need none, because they read those lanes too.
import type { Interfaces } from '@oclif/core';
import { unconfirmed, withFlags, withoutFlags } from '../../core/errors/given-step.js';
import { advice, blank, given, seq, type GivenStep, type NextStep, type SeqStep } from '../../core/errors/steps.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { Cluster } from '../compose/open-cluster.js';
import { withoutSecrets } from '../support/flags/node-url.js';

type Flags = Record<string, unknown>;

export interface Invocation {
  /** As oclif names the command, such as `stream:verify`. */
  id: string;
  argv: readonly string[];
  flags: Flags;
  /** The flags that the command defines, whether given or not. */
  knownFlags: Interfaces.FlagInput;
}

const ONE_LANE_TOPICS = /^(repair|stream|epoch)(:|$)/;

/** The other commands that cover one lane. Some do so only with certain flags. */
const ONE_LANE_COMMANDS: Record<string, true | ((flags: Flags) => boolean)> = {
  'check:epoch': true,
  'check:lag': true,
  'check:leader': true,
  'check:nodes': true,
  'check:quorum': true,
  'check:stream': true,
  'cluster:set': (flags) => flags['auto-recover'] === undefined,
  events: true,
  history: true,
  hold: true,
  'lane:freeze': true,
  'lane:unfreeze': true,
  'node:admit': (flags) => flags['damaged'] === true,
  'node:list': true,
  resume: true,
  snapshot: true,
  stepdown: true,
  trace: true,
  wait: (flags) => flags['for'] !== 'healthy' && flags['for'] !== 'restart-safe',
};

/** Commands without `--lanes` whose question another command answers for all lanes. */
const FLEET_COUNTERPARTS: Record<string, string> = { 'epoch:show': 'check epoch', 'node:list': 'check nodes' };

/** Their values belong to the default lane. */
const FLAGS_OF_ONE_LANE = ['lane', 'file', 'choose-block', 'expect-leader', 'expect-epoch'];

/** Empty unless the command has covered only the default lane, and the cluster is known to have other lanes. */
export async function defaultLaneAdvice(
  invocation: Invocation,
  cluster: Cluster,
  signal: AbortSignal,
): Promise<NextStep[]> {
  if (cluster.identity.lane !== DEFAULT_LANE || !coversOneLane(invocation)) return [];
  const { findOtherLanes } = await import('../../core/inspect/survey/other-lanes.js');
  if ((await findOtherLanes(cluster, signal)) !== 'some') return [];
  return [advice('this command covers only the default lane; for the other lanes', commandForOtherLanes(invocation))];
}

function coversOneLane({ id, flags }: Invocation): boolean {
  if (flags['lanes'] !== undefined || flags['from-bundle'] !== undefined) return false;
  const rule = ONE_LANE_COMMANDS[id];
  return typeof rule === 'function' ? rule(flags) : (rule ?? ONE_LANE_TOPICS.test(id));
}

/** A change is named without its confirmation, which was given for one lane. */
function commandForOtherLanes({ id, argv, flags, knownFlags }: Invocation): SeqStep | GivenStep {
  const counterpart = FLEET_COUNTERPARTS[id];
  if (counterpart !== undefined) return seq(counterpart, { lanes: '*' });
  const typed = given(id.replaceAll(':', ' '), ...argv.map((word) => withoutSecrets(word)));
  const command = withoutFlags(unconfirmed(typed), FLAGS_OF_ONE_LANE);
  const excludesLanes = (name: string): boolean =>
    knownFlags['lanes']?.exclusive?.includes(name) === true || knownFlags[name]?.exclusive?.includes('lanes') === true;
  const kept = Object.keys(flags).filter((name) => !FLAGS_OF_ONE_LANE.includes(name));
  const takesLanes = 'lanes' in knownFlags && !kept.some(excludesLanes);
  return withFlags(command, takesLanes ? { lanes: '*' } : { lane: blank('NAME') });
}
