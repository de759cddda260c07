// What the roster of stores adds to the plan of one lane (docs/PROTOCOL.md section 8). Pure.
import { createHash } from 'node:crypto';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { manual } from '../../errors/steps.js';
import { losslessSince } from '../../format/chain/generation.js';
import { memberOf, parseConfiguration, type Configuration } from '../../protocol/configuration.js';
import type { Provenance } from '../../protocol/provenance.js';
import {
  isOn,
  lacksBlocks,
  leastOf,
  openForks,
  type Membership,
  type Roster,
  type Seat,
} from '../../protocol/roster.js';
import type { Height } from '../../protocol/types.js';
import { doubt, passStore, startStore, type Doubt } from './doubts.js';
import type { Evidence, RosterEvidence, StoreEvidence } from './evidence.js';

/** `members`: the stores whose own record or post says that they are members. */
export type KnownRoster = Roster &
  Partial<Pick<RosterEvidence, 'others' | 'isEveryMemberAway' | 'isCurrent' | 'copies'>> & {
    members?: readonly string[];
    posts?: readonly Membership[];
    /** The stores on the roster that do not run, and whose copies take their place. */
    originals?: readonly (Seat & { id: string })[];
  };

/** The stores that an operator's recovery takes off the roster. */
export function storesToForget({ others = [], originals = [] }: KnownRoster): (Seat & { id: string })[] {
  return [...others.flatMap(({ id, seat, isRunning }) => (isRunning ? [] : { id, ...seat })), ...originals];
}

export function evidenceOf(
  roster: KnownRoster,
  lane: string,
  rest: Pick<RosterEvidence, 'isVouched' | 'others'>,
): RosterEvidence {
  const { givenUp, home, fence, isEveryMemberAway, isCurrent, copies } = roster;
  return {
    ...rest,
    givenUp: givenUp.get(lane),
    least: leastOf(roster, lane),
    fork: openForks(roster).get(lane),
    isCurrent,
    copies,
    home: home.config,
    homeGeneration: home.generation,
    fence,
    isEveryMemberAway,
    isOff: !isOn(roster),
    isOtherLane: lane !== DEFAULT_LANE,
  };
}

/** The generation after the one that was given up belongs to the round that gave it up. A person takes the next. */
export function firstFreeGeneration(roster: RosterEvidence | undefined): number {
  const free = roster?.givenUp === undefined ? 0 : roster.givenUp + (roster.isVouched ? 1 : 2);
  if (roster === undefined || roster.isVouched) return free;
  // A store knows the generation of the default lane also where it has no chain of it, and the nodes have forgotten it.
  const home = roster.isOtherLane ? 0 : (roster.homeGeneration ?? 0);
  return Math.max(free, home + 1, (roster.least?.generation ?? 0) + 1);
}

/** More than a cluster recovers between two rounds of its backup, and the number of different leaps. */
const LEAP = { least: 1000, spread: 100_000 };

/**
 * How many generations a person's recovery skips where it has asked no store that knows of every earlier
 * one. The evidence is a backup or a dump then, and the cluster may have gone through later generations since. A
 * client that knows such a name must not meet it again on another chain, and a store that returns must not outrank the
 * new chain. The leap depends on the servers, so that the plan stays the same until it is confirmed, and a second
 * restore of the backup takes another one.
 */
export function generationsSkipped(servers: readonly string[]): number {
  const digest = createHash('sha256')
    .update([...servers].sort().join())
    .digest();
  return LEAP.least + (digest.readUInt32BE() % LEAP.spread);
}

/** `last`: the newest generation that anything shows. `records`: those that nodes and stores have kept. */
export function losslessRecord(
  roster: RosterEvidence | undefined,
  last: number,
  records: readonly (string | undefined)[],
): { lossless?: string } {
  if (!roster?.isVouched) return {};
  // A person's recovery that no store has seen has left its generation in `least`.
  const generation = Math.max(last, roster.least?.generation ?? 0);
  const since = Math.min(generation, ...records.map((record) => losslessSince(generation, record)));
  return { lossless: `${since}-${firstFreeGeneration(roster)}` };
}

const PASS_FORMER_STORE = manual(
  { type: 'pass-stores' },
  'if a store that was taken out of service (seq lane drain or seq store forget) still exists, ' +
    'start its sequencer, or pass the store with --store DIR',
);

type StoresRead = Pick<Evidence, 'roster' | 'without'> & {
  stores: readonly Pick<StoreEvidence, 'id' | 'chain' | 'seat'>[];
};

/** The stores on the roster that were neither passed nor asked. */
export function unreadStores({ roster, stores, without = [] }: StoresRead): RosterEvidence['others'] {
  const isAsked = ({ name }: Seat): boolean =>
    without.includes(name) ||
    stores.some(({ id, chain, seat }) => (seat?.name ?? id) === name && chain !== null && seat?.isRunning !== false);
  return (roster?.others ?? []).filter(({ seat, isRunning }) => !isRunning || !isAsked(seat));
}

/** `plan.newest`: the newest configuration of this lane that a node or a store has. */
export function rosterDoubts(
  evidence: StoresRead,
  plan: { top: Height; provenances: readonly Provenance[]; configuration: Configuration; newest: Configuration | null },
): Doubt[] {
  const { roster } = evidence;
  if (roster === undefined) return [];
  const { isVouched, least } = roster;
  // A resize or a replacement changes the default lane last, so a power cut may leave other lanes ahead of it.
  const isAhead = roster.isOtherLane === true && plan.newest !== null && hasMembers(plan.configuration, plan.newest);
  const isAgreed = isAhead || hasMembers(plan.configuration, parseConfiguration(roster.home));
  return [
    ...unreadStores(evidence).map(({ text: name, seat, isRunning, isReplaced }) =>
      isReplaced
        ? doubt('unread', `${name} was not read, because an empty or copied store has replaced it`, {
            holder: { name },
          })
        : doubt('unread', `${name} was not read, and may hold acknowledged blocks`, {
            holder: { name, owner: seat.name },
            remedy: isRunning ? passStore(seat) : startStore(seat),
          }),
    ),
    lacksBlocks(least, plan.top, plan.provenances) &&
      doubt(
        'unread',
        'a store that is no longer registered for automatic recovery may hold acknowledged blocks above ' +
          `height ${plan.top}`,
        {
          holder: { name: 'a store that was taken out of service by seq lane drain or seq store forget' },
          remedy: PASS_FORMER_STORE,
        },
      ),
    isVouched &&
      !plan.configuration.settings.autoRecover &&
      doubt('settings', 'automatic recovery is not enabled in this lane'),
    isVouched && !isAgreed && doubt('settings', 'the nodes and the stores list different members'),
  ].filter((one) => one !== false);
}

/** Nodes that fell back to a snapshot may have forgotten a resize or a replacement. */
function hasMembers(planned: Configuration, kept: Configuration | null): boolean {
  const { members = planned.members } = kept ?? {};
  const isPlanned = ({ id, url, since }: Configuration['members'][number]): boolean =>
    since === undefined ? memberOf(planned, id) !== undefined : memberOf(planned, id)?.url === url;
  return members.length === planned.members.length && members.every(isPlanned);
}
