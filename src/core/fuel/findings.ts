// What is wrong with the nodes of the fuel dialect (docs/FUEL.md)? Pure.
import { advice, seq } from '../errors/steps.js';
import { reachCommand } from '../inspect/view/nodes/reach-command.js';
import type { FuelVerdict } from './classify.js';
import { concernsOf, type Concern } from './concern.js';
import { describeFuel } from './describe.js';
import type { FuelFacts, FuelFinding, FuelNodeRow } from './view.js';

const isSilent = ({ state }: FuelNodeRow): boolean => state === 'DOWN' || state === 'REFUSED';
const WATCH = seq('status', { watch: true });

/** `shadowed`: the newest committed height, when other bytes hide it from the dialect's readers. */
export function findingsOf(facts: FuelFacts, shadowed: FuelVerdict | undefined): FuelFinding[] {
  const { nodes, answered, configured, quorum, open, leaseKey } = facts;
  const silent = nodes.filter(isSilent);
  const ids = silent.map((row) => row.id);
  const ofSilent = { nodes: ids, next: silent.map((row) => reachCommand(row.url, row.note)) };
  if (answered < quorum) {
    const reason =
      `only ${answered} of ${configured} nodes respond, but ${quorum} are needed (no response from ` +
      `${ids.join(', ')})`;
    return [{ verdict: 'CRIT', code: 'NO_QUORUM', reason, ...ofSilent }];
  }
  if (nodes.every((row) => row.state === 'EMPTY' || isSilent(row))) {
    const reason = `none of the responding nodes has a key under ${leaseKey}`;
    const next = [advice('check --lease-key, and the database number in the addresses')];
    return [{ verdict: 'UNKNOWN', code: 'NO_SUCH_KEYS', reason, nodes: nodes.map((row) => row.id), next }];
  }
  const found = open.flatMap((height) =>
    concernsOf(height, true)
      .slice(0, 1)
      .map((worst) => ofHeight(height, worst)),
  );
  if (!facts.leaderKnown) {
    const reason = `too few nodes responded to tell whether there is a leader; ${ids.join(', ')} may hold a lock`;
    found.push({ verdict: 'UNKNOWN', code: 'LEADER_UNKNOWN', reason, ...ofSilent });
  } else if (facts.leader === null) found.push(noLeader(facts));
  if (shadowed !== undefined) found.push(ofHeight(shadowed, { verdict: 'WARN', code: 'SHADOWED' }));
  return [...found, ...nodes.filter(({ noteCode }) => noteCode !== 'OK').map(ofNode)];
}

function ofHeight(height: FuelVerdict, { verdict, code }: Concern): FuelFinding {
  const nodes = height.blocks.flatMap((block) => block.nodes);
  const next = [seq('stream inspect', { height: height.height })];
  return { verdict, code, reason: describeFuel(height), nodes, next };
}

function noLeader({ nodes, quorum }: FuelFacts): FuelFinding {
  const holders = [...new Set(nodes.flatMap((row) => row.holder ?? []))];
  const reason =
    holders.length === 0
      ? 'there is no leader, and every lock is free'
      : `there is no leader; ${holders.join(', ')} ${holders.length === 1 ? 'has' : 'have'} locks on fewer than ` +
        `${quorum} nodes`;
  return { verdict: 'CRIT', code: 'NO_LEADER', reason, nodes: [], next: [WATCH] };
}

function ofNode(row: FuelNodeRow): FuelFinding {
  const { id, url, note, noteCode: code } = row;
  const isBehind = code === 'NODE_LAGGING' || code === 'EMPTY';
  const next = isSilent(row) ? reachCommand(url, note) : isBehind ? seq('stream diff', { on: id }) : WATCH;
  return { verdict: 'WARN', code, reason: `${id}: ${note}`, nodes: [id], next: [next] };
}
