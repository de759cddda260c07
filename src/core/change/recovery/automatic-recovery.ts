// The recovery that sequencers run themselves (docs/PROTOCOL.md section 8). It is the plan of `seq cluster recover`.
// Its evidence is the own store and the answers of all other stores of the roster, and it is carried out for the lanes
// in which it has no doubts.
import { closingAll } from '../../base/disposable.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { given } from '../../errors/steps.js';
import { SeqError } from '../../errors/errors.js';
import { callRoute } from '../../sequencer-api/call-route.js';
import type { Random } from '../../ports/ports.js';
import { familyOf, generationOf } from '../../format/chain/generation.js';
import type { SequencerAccess } from '../../sequencer-api/sequencer-client.js';
import type { Answer, Call, Head, Membership } from '../../protocol/roster.js';
import { MAX_NUMBER, recoveryExpectation } from '../../protocol/types.js';
import { openFound, type FoundLane, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import { genesisHash } from '../../format/chain/block.js';
import type { Retention, StoreEvidence } from './evidence.js';
import { headEvidence } from './known-stores.js';
import { handToLeader } from './recover.js';
import { applyRecovery, planRecovery, type RecoveryRequest } from './recovery.js';
import { blockAt, type LocalStoreChain, type LocalStoreFolder } from './read-store.js';

const COMMAND = given('cluster recover');
const HTTP_MS = 2000;

export interface AutomaticRecoveryOptions extends Pick<RecoveryRequest, 'beginPhase'> {
  /** Its id. */
  cluster: string;
  /** Those that this store is to recover. */
  lanes: readonly string[];
  call: Call;
  answers: ReadonlyMap<string, Answer>;
  own: Membership;
  folder: LocalStoreFolder;
  access: LaneAccess;
  /** The id of this sequencer. */
  by: string;
  /** They are only asked whether they lead. */
  peers: readonly string[];
  retention: Retention;
  http: SequencerAccess;
  random: Random;
  signal: AbortSignal;
  /** Called for damaged blocks that do not prevent the recovery of their lane. */
  onDamage(lane: string, message: string): void;
}

export interface AutomaticRecoveryResult {
  recovered: string[];
  /** Lanes for which nothing was written, and why. */
  doubts: Map<string, string>;
  /** Why it was broken off; '' when it was not. */
  failure: string;
}

export function headsOf(folder: LocalStoreFolder, lanes: readonly string[]): Map<string, Head> {
  return new Map(
    lanes.flatMap((lane) => {
      const chain = folder.chainOf(lane);
      return chain ? [[lane, { cluster: chain.cluster, ...headOf(chain), config: chain.config ?? '' }] as const] : [];
    }),
  );
}

/** As `headsOf`, and reads each head block, because only a store that has this block can recover the lane. */
export function checkedHeadsOf(folder: LocalStoreFolder, lanes: readonly string[]): Map<string, Head> {
  const heads = headsOf(folder, lanes);
  for (const [lane, head] of heads)
    if (head.height > 0 && head.height < MAX_NUMBER) head.isIntact = !!blockAt(folder.chainOf(lane)!, head.height);
  return heads;
}

/** A damaged chain may end anywhere. As the highest it is left to its own store, whose plan names the damage. */
function headOf(chain: LocalStoreChain): Pick<Head, 'height' | 'hash' | 'provenance'> {
  try {
    const { height, hash } = chain.head();
    return { height, hash, provenance: chain.provenance?.() };
  } catch (error) {
    if (!(error instanceof SeqError) || error.code !== 'STORE_UNREADABLE') throw error;
    return { height: MAX_NUMBER, hash: '' };
  }
}

export async function recoverAutomatically(options: AutomaticRecoveryOptions): Promise<AutomaticRecoveryResult> {
  const { lanes, access, call } = options;
  const done: AutomaticRecoveryResult = { recovered: [], doubts: new Map(), failure: '' };
  if (lanes.length === 0) return done;
  await using nodes = closingAll(
    await Promise.all(access.nodes.map((node) => access.openLaneNode({ cluster: '', lane: DEFAULT_LANE }, node))),
  );
  const request = requestOf(options, { ...access, nodes });
  let isWriting = false;
  try {
    const plan = await planRecovery({ ...request, peers: await peersToAsk(options) });
    const outcomes = plan.lanes.map((one) => {
      const isOwn = one.result?.outcome === 'plan' && generationOf(one.result.plan.cluster) === call.round;
      const [doubt = one.error?.message] = isOwn ? (one.doubts ?? []) : [];
      if (doubt !== undefined) done.doubts.set(one.lane, doubt);
      // A plan for a later generation belongs to a later call.
      if (!isOwn || doubt !== undefined) return { ...one, state: 'left' as const };
      done.recovered.push(one.lane);
      if (one.result?.outcome === 'plan') for (const text of one.result.plan.damage) options.onDamage(one.lane, text);
      return one;
    });
    const peers = await peersToAsk(options);
    isWriting = true;
    await applyRecovery({ ...plan, lanes: outcomes }, { ...request, peers });
    return done;
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    if (isWriting) return { ...done, recovered: [], failure: error.message };
    return { ...done, doubts: new Map(lanes.map((lane) => [lane, error.message])) };
  }
}

/**
 * The plan asks each peer in each lane whether it leads. One question spares all those to a peer that leads no lane,
 * and to a silent one, which would cost every lane its timeout.
 */
export async function peersToAsk(
  options: Pick<AutomaticRecoveryOptions, 'peers' | 'lanes' | 'http' | 'signal'>,
): Promise<readonly string[]> {
  const { peers, lanes, http, signal } = options;
  if (lanes.length === 1) return peers;
  const kept = peers.map(async (url) => {
    const reply = await callRoute('isLeader', { url, ...http, timeoutMs: HTTP_MS, sliding: true, signal });
    const mayLead = reply.outcome === 'accepted' ? reply.value : 'response' in reply;
    return mayLead ? [url] : [];
  });
  return (await Promise.all(kept)).flat();
}

function requestOf(options: AutomaticRecoveryOptions, access: RecoveryRequest['access']): RecoveryRequest {
  const { cluster, lanes, call, answers, own, folder, by, peers, retention, http, random, signal } = options;
  const copies = [...answers.values()].map(({ registry }): LocalStoreFolder => ({
    lanes: [],
    chainOf: () => undefined,
    registry: { cluster: `${cluster}.${call.round}`, entries: [...registry] },
  }));
  const reported = (lane: string): StoreEvidence[] =>
    [...answers].flatMap(([id, { heads }]) => {
      const head = heads.get(lane);
      if (head === undefined || id === own.id) return [];
      const seat = own.roster.stores.get(id);
      const chain = folder.chainOf(lane);
      const ownHash = chain && (blockAt(chain, head.height)?.hash ?? blockAt(chain, head.height + 1)?.parent);
      const isLinked = ownHash === head.hash;
      return { ...headEvidence(seat ? `${seat.name} (${id})` : id, head), isLinked };
    });
  return {
    access,
    peers,
    http,
    random,
    signal,
    command: COMMAND,
    insteadOf: () => [],
    home: DEFAULT_LANE,
    cluster: `${cluster}.1`,
    listed: [],
    oldGone: [],
    stores: [folder, ...copies],
    wanted: () => true,
    leavesLanes: true,
    step: () => undefined,
    beginPhase: options.beginPhase,
    changing: () => undefined,
    operator: { by, host: own.roster.stores.get(own.id)?.host ?? '', command: 'seq run' },
    reason: 'automatic recovery, after every registered store had responded',
    roster: own.roster,
    vouched: { lanes, birth: call.id, reported, retention },
  };
}

/** Hands members of an older generation to the lane's leader. One that has changed meanwhile is left for later. */
export async function handOldMembersToLeader(
  found: FoundLane,
  behind: FoundLane['members'],
  access: LaneAccess,
  random: Random,
): Promise<void> {
  if (behind.length === 0) return;
  const { limitMs, clock } = access;
  await using nodes = await openFound(access, { ...found, members: behind });
  try {
    const rejoin = behind.flatMap(({ id, url, reply }) =>
      reply.outcome === 'accepted'
        ? { id, url, expect: recoveryExpectation(reply.value), epoch: reply.value.epoch }
        : [],
    );
    const quiet = { step: () => undefined, changed: () => undefined, command: COMMAND };
    const genesis = genesisHash(familyOf(found.cluster), found.lane);
    await handToLeader({ rejoin }, genesis, { nodes, readers: nodes, limitMs, clock, random, ...quiet });
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
  }
}
