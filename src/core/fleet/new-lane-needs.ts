// A new lane should get the child process and the backup that it would have in another group of its application.
// Groups belong to one application if they have the same pattern, or if one could run a lane of the other. Pure.
import { namesText } from '../text/names-text.js';
import type { LaneEntry } from './entries.js';
import type { GroupMember } from './groups.js';
import { asRunning, missingServices, type AbsentMember } from './move-needs.js';

export interface KnownGroups {
  entries: readonly LaneEntry[];
  processes: readonly GroupMember[];
  absent: readonly AbsentMember[];
  emptied: readonly string[];
}

export class NewLaneNeeds {
  /** By group, the other groups of its application. */
  private readonly peers = new Map<string, string[]>();
  private readonly members: GroupMember[];

  constructor(private readonly known: KnownGroups) {
    this.members = [...known.processes, ...known.absent.map(asRunning)];
  }

  /** What the lane would lack in this group. The texts name no lane, so that many lanes share them. */
  missingIn(group: string, lane: string): string[] {
    const { members } = this;
    const peers = this.peersOf(group);
    const providers = members.filter(({ provides, runs }) => provides !== undefined && runs(lane));
    // A backup host of the group may be down for a patch, and a process without a group runs every lane.
    const hasOtherBackup = providers.some(
      (one) => one.provides!.includes('backup') && (one.draining ? one.group === group : one.group === undefined),
    );
    const assignment = { name: lane, group, movingFrom: peers, accepts: hasOtherBackup ? ['backup' as const] : [] };
    return missingServices(assignment, members).map(({ service, reason }) => {
      const having = peers.filter((peer) =>
        providers.some((one) => one.group === peer && one.provides!.includes(service)),
      );
      return `${reason} (compared with group ${namesText(having)})`;
    });
  }

  private peersOf(group: string): string[] {
    return this.peers.getOrInsertComputed(group, () => this.findPeers(group));
  }

  /** A group that is down counts only while it has lanes, and one that was emptied never does. */
  private findPeers(group: string): string[] {
    const { entries, processes, emptied } = this.known;
    const own = processes.filter((one) => one.group === group);
    const alike = processes.filter(({ pattern }) => own.some((one) => one.pattern === pattern));
    const runnable = entries.filter(({ name, state }) => state === 'open' && own.some((one) => one.runs(name)));
    const groups = new Set([...alike, ...runnable].flatMap((one) => one.group ?? []));
    return [...groups].filter((name) => name !== group && !emptied.includes(name)).sort();
  }
}
