// `seq node admit` in the lanes besides the home lane. Each lane admits a node by itself, so a server is safely back
// only when it counts in all of them: a rolling restart that goes on earlier takes the quorum of the slower lanes.
import { seq } from '../../errors/steps.js';
import { showsIncarnation } from '../../nodes/discovery/node-address.js';
import { awaitAdmission, type AwaitAdmissionOptions } from './await-admission.js';
import { memberOf } from '../../protocol/configuration.js';
import { planLanes, requireFinished, type LaneOutcome, type LaneScope } from '../every-lane.js';
import { openFound, type FoundLane, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import { hasNoMembers, hasOtherIds } from '../../fleet/lanes-held.js';

/** Only reads. Throws the error of a lane that has not admitted the nodes by `endAt`. */
export async function admittedInLanes(
  options: AwaitAdmissionOptions & { endAt: number },
  scope: LaneScope,
  access: LaneAccess,
): Promise<LaneOutcome[]> {
  if (scope.names.length === 0) return [{ lane: scope.home, state: 'not-needed', text: '' }];
  const wait = async (found: FoundLane): Promise<null> => {
    const wanted = found.members.filter(({ id, reply }) => {
      const member = memberOf(found.configuration, id);
      return options.wanted.includes(id) && !(member && showsIncarnation(reply, member, found.cluster));
    });
    if (found.lane === scope.home || wanted.length === 0 || hasNoMembers(found) || hasOtherIds(found, access.nodes))
      return null;
    await using nodes = await openFound(access, found);
    await awaitAdmission({
      ...options,
      nodes,
      expectedCluster: found.cluster,
      callMs: access.limitMs,
      wanted: wanted.map(({ id }) => id),
      limitMs: Math.max(0, Math.round(options.endAt - options.clock.now())),
      step: (doing) => options.step(`lane ${found.lane}: ${doing}`),
    });
    return null;
  };
  const again = seq('node admit', { on: options.wanted.join(',') });
  const change = { plan: wait, make: async () => ({ warnings: [] }) };
  const lanes = await planLanes({
    ...options,
    ...scope,
    names: scope.names.filter(scope.wanted),
    access,
    change,
    again,
  });
  requireFinished(lanes, again);
  return lanes;
}
