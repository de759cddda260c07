// The first configuration of a lane whose nodes have no membership record (docs/PROTOCOL.md section 8). No node can
// tell whether a list of nodes is complete, and two lists could fork the chain. So the operator declares it. Pure.
import { SeqError } from '../../errors/errors.js';
import { advice, blank, seq } from '../../errors/steps.js';
import { nodeListDigest } from '../../format/heartbeat/node-list-digest.js';
import { FORMAT_LEVEL } from '../../format/versions/level.js';
import { memberViews, type FoundLane } from '../../nodes/discovery/find-lane.js';
import { firstConfiguration, type Configuration } from '../../protocol/configuration.js';
import { NUMERIC_SETTINGS } from '../../protocol/lane-settings.js';
import { settingsFrom, type ChosenSettings } from '../../protocol/open-settings.js';
import { refuseUnfit } from '../membership/unfit-nodes.js';
import { refused, requireClusterSize, requireRecordable } from '../operator-change.js';

const BLANK_OF_UNIT = { ms: 'DURATION', bytes: 'SIZE', count: 'N' };

/** `settings` is undefined unless the operator has declared the nodes. Throws unless all of them can be adopted. */
export function adoptedConfiguration(found: FoundLane, settings: ChosenSettings | undefined): Configuration {
  if (settings === undefined || NUMERIC_SETTINGS.some(({ name }) => settings[name] === undefined)) throw undeclared();
  const seen = found.members.flatMap(({ id, url, reply }) =>
    reply.outcome === 'accepted' && reply.value.admission === 'admitted' && reply.value.cluster === found.cluster
      ? [{ port: { id, url }, view: reply.value }]
      : [],
  );
  const missing = found.members.filter(({ id }) => !seen.some(({ port }) => port.id === id)).map(({ id }) => id);
  if (missing.length > 0)
    throw new SeqError({
      code: 'NO_QUORUM',
      message: `--adopt-nodes needs every node, but these are unreachable or not admitted: ${missing.join(', ')}`,
      why: "the membership record names the copy of each node's data that counts",
      changed: 'nothing',
      next: [seq('status')],
      retryable: true,
    });
  requireClusterSize(seen.length);
  refuseUnfit(seen);
  refuseOtherList(found);
  for (const { port } of seen) requireRecordable(port);
  const members = seen.map(({ port, view }) => ({ ...port, incarnation: view.incarnation }));
  return firstConfiguration(members, { ...settingsFrom(settings), level: FORMAT_LEVEL });
}

function undeclared(): SeqError {
  const flags = Object.fromEntries(NUMERIC_SETTINGS.map(({ flag, unit }) => [flag, blank(BLANK_OF_UNIT[unit])]));
  return refused(
    'EXPECTATION',
    'the nodes have no membership record, so the upgrade needs --adopt-nodes with ' +
      NUMERIC_SETTINGS.map(({ flag }) => `--${flag}`).join(', '),
    'an incomplete node list could fork the chain, and a shorter de-duplication window could sequence an item twice',
    [
      advice('list every node of the lane, and give the values that its sequencers have used'),
      seq('cluster upgrade', { 'adopt-nodes': true, ...flags }),
    ],
  );
}

/** A heartbeat with another node list is the only sign that this list is incomplete. */
function refuseOtherList(found: FoundLane): void {
  const digest = nodeListDigest(found.members);
  const other = memberViews(found)
    .flatMap(({ sequencers }) => sequencers)
    .find(({ configDigest }) => configDigest !== '' && configDigest !== digest);
  if (other === undefined) return;
  throw new SeqError({
    code: 'CONFIG_DRIFT',
    message: `sequencer ${other.id} runs with a different node list than this command`,
    why: 'two different node lists could both reach a quorum',
    changed: 'nothing',
    next: [
      advice('list every node of the lane'),
      advice('if that sequencer has stopped, its heartbeat expires within seconds; try again'),
    ],
    retryable: true,
  });
}
