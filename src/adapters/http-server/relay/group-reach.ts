// Finds the groups that this process cannot relay to, for its heartbeat. A failed request only starts the probes,
// because a failover fails requests too. They go on until a process of the group responds, or none is running.
import type { Clock } from '../../../core/ports/ports.js';
import type { FleetMember } from '../../../core/fleet/processes.js';
import type { UnreachedGroup } from '../../../core/format/heartbeat/host-reports.js';
import type { HostFacts } from '../../../core/format/heartbeat/presence.js';
import type { GroupDirectory } from '../../../core/host/directory.js';
import { pause } from '../../../core/base/pause.js';

const ROUND_MS = 1000;
/** Longer than the heartbeat of a dead process counts as recent. */
const MIN_FAILED_ROUNDS = 4;
const MAX_WHY_LENGTH = 160;

export interface GroupReachOptions {
  groups: Pick<GroupDirectory, 'name' | 'runners' | 'processes'>;
  facts: Pick<HostFacts, 'unreachedGroups'>;
  clock: Clock;
  closing: AbortSignal;
  /** Resolves with the id of the sequencer that responds at this address, or with the reason why none does. */
  probe(url: string): Promise<{ id: string } | { why: string }>;
}

export class GroupReach {
  /** The groups that are being probed. A group has a report once enough rounds have failed. */
  readonly #suspects = new Map<string, UnreachedGroup | undefined>();

  constructor(private readonly options: GroupReachOptions) {}

  /** No process has served a request for this lane. */
  suspect(lane: string): void {
    const { groups } = this.options;
    for (const { group } of groups.runners(lane))
      if (group !== undefined && group !== groups.name && !this.#suspects.has(group)) void this.#watch(group);
  }

  async #watch(group: string): Promise<void> {
    const { clock, closing } = this.options;
    this.#suspects.set(group, undefined);
    for (let rounds = 1; !closing.aborted; rounds++) {
      const failure = await this.#probeGroup(group);
      if (failure === undefined) break;
      if (rounds >= MIN_FAILED_ROUNDS) this.#suspects.set(group, failure);
      this.#publish();
      await pause(clock, ROUND_MS, closing);
    }
    this.#suspects.delete(group);
    this.#publish();
  }

  async #probeGroup(group: string): Promise<UnreachedGroup | undefined> {
    const members = this.options.groups.processes().filter((one) => one.group === group);
    const failures = await Promise.all(members.map((one) => this.#whyUnreached(one, members)));
    const [first] = members;
    if (first === undefined || failures.includes(undefined)) return undefined;
    return { group, id: first.id, url: first.record.url, why: failures[0]!.slice(0, MAX_WHY_LENGTH) };
  }

  async #whyUnreached({ record: { url } }: FleetMember, members: readonly FleetMember[]): Promise<string | undefined> {
    if (url === '') return 'it has no address';
    const reply = await this.options.probe(url);
    if ('why' in reply) return reply.why;
    return members.some(({ id }) => id === reply.id) ? undefined : `that address leads to ${reply.id}`;
  }

  /** A fleet writes a heartbeat whenever a fact is a new object. */
  #publish(): void {
    const { facts } = this.options;
    const reports = [...this.#suspects.values()].filter((one) => one !== undefined);
    if (JSON.stringify(reports) !== JSON.stringify(facts.unreachedGroups ?? []))
      facts.unreachedGroups = reports.length === 0 ? undefined : reports;
  }
}
