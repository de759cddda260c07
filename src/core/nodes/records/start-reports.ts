// Start reports in messages, and the steps that they lead to. Errors, findings and the log use the same words.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { namesText } from '../../text/names-text.js';
import type { NodePort } from '../../ports/ports.js';
import { advice, seq, type NextStep } from '../../errors/steps.js';
import { BY_PROCESS } from '../../format/heartbeat/process-lane.js';
import { isStillWaiting, type SeenReport, type StartReport } from '../../format/node-records/start-report.js';

const MAX_DESCRIBED = 3;

/**
 * What each sequencer waits for, or was refused for, as a headline and its details. The headline names them all, for a
 * narrow screen. `isSecondStart`: each of them has a running process already.
 */
export function describeReports(reports: readonly SeenReport[], isSecondStart: boolean): [string, string] {
  const namesOf = (some: readonly SeenReport[]): string => [...new Set(some.map(sequencerName))].join(', ');
  const groups = [...Map.groupBy(reports, ({ code, message }) => `${code}: ${message}`)];
  const details = describeFirst(groups, ([obstacle, alike]) =>
    groups.length > 1 ? `${namesOf(alike)}: ${obstacle}` : obstacle,
  );
  const names = namesOf(reports);
  const waiting = reports.filter(isStillWaiting);
  const state = isSecondStart ? `a second start of ${names} was refused` : `${names} cannot start`;
  const retry = waiting.length < reports.length ? `; ${namesOf(waiting)} will keep trying` : ', and will keep trying';
  return [state, `${waiting.length > 0 && !isSecondStart ? retry : ''} (${details})`];
}

/** What the store of each sequencer holds. */
export function describeStores(reports: readonly SeenReport[]): string {
  return describeFirst([...Map.groupBy(reports, ({ chain }) => chain?.cluster ?? '')], ([cluster, alike]) => {
    const stores = namesText(alike.map((report) => `${sequencerName(report)} (${report.host}:${report.store})`));
    const [noun, holds] = alike.length > 1 ? ['stores', 'hold'] : ['store', 'holds'];
    const contents = alike[0]!.chain
      ? `${holds} a chain of cluster ${cluster}`
      : 'cannot be read, and may hold a chain';
    return `the ${noun} of ${stores} ${contents}`;
  });
}

function describeFirst<Group>(groups: readonly Group[], describe: (group: Group) => string): string {
  const rest = groups.length - MAX_DESCRIBED;
  return [...groups.slice(0, MAX_DESCRIBED).map(describe), ...(rest > 0 ? [`and ${rest} more`] : [])].join('; ');
}

function sequencerName({ id, lane }: StartReport): string {
  return lane === DEFAULT_LANE ? id : `${id} in lane ${lane}`;
}

/**
 * The way back to the reported chains. The commands are advice, because the stores may be on other hosts, and because
 * a store from other addresses may be that of a restore drill.
 */
export function recoverySteps(reports: readonly SeenReport[]): NextStep[] {
  const unreadable = reports
    .filter(({ isStoreUnreadable }) => isStoreUnreadable)
    .map(({ id, host, store }) => advice(`make ${store} on ${host} readable, and start ${id} again`));
  const first = reports.find(({ chain }) => chain?.ranHere) ?? reports.find(({ chain }) => chain);
  if (first?.chain === undefined) return unreadable;
  const { cluster, ranHere } = first.chain;
  const ofChain = reports.filter(({ chain }) => chain?.cluster === cluster && chain.ranHere === ranHere);
  const store = [...new Set(ofChain.flatMap((report) => (report.host === first.host ? report.store : [])))];
  const coversCluster = ofChain.some(({ lane }) => lane === DEFAULT_LANE);
  const recover = {
    ...seq('cluster recover', { store, 'dry-run': true }),
    ...(coversCluster && { lane: DEFAULT_LANE }),
  };
  const condition = ranHere
    ? `recover the chain on ${first.host}, and add --store for the store of every other sequencer`
    : `the store of ${first.id} last ran on other addresses, so check its node list; only if these nodes are those ` +
      `servers, or replace them for good, recover the chain on ${first.host}`;
  return [
    ...unreadable,
    { ...advice(condition, recover), ...(ranHere && { action: { type: 'pass-stores' } as const }) },
  ];
}

export function giveUpChainStep(reports: readonly SeenReport[]): NextStep {
  const lanes = new Set([DEFAULT_LANE, ...reports.map(({ lane }) => lane)]);
  const keys = [...lanes].map((lane) => `seq:${lane && `${lane}:`}start:reports`).join(' ');
  const ids = [...new Set(reports.map(({ id }) => id))].join(', ');
  return advice(`only to give up that chain, stop ${ids}, and run DEL ${keys} on every node`);
}

/**
 * Adds a sequencer to the index of an empty lane, with a heartbeat that expires at once. A recovery then asks for its
 * store, and the index shows that the lane had a chain.
 */
export async function rememberSequencer(
  nodes: readonly NodePort[],
  sequencer: Pick<StartReport, 'id' | 'pattern'>,
  timeoutMs: number,
): Promise<void> {
  const id = sequencer.pattern === '' ? sequencer.id : sequencer.id + BY_PROCESS;
  const presence = {
    id,
    role: 'stopping',
    height: 0,
    version: '',
    url: '',
    pid: 0,
    configDigest: '',
    extra: {},
  } as const;
  await Promise.all(nodes.map((node) => node.call({ script: 'announce', presence, ttlMs: 1 }, timeoutMs)));
}
