// A move never takes a lane's child process or backup away (docs/PROTOCOL.md section 2, "Groups"). This file compares
// the old group with the new one. A process whose settings are unknown neither adds a need nor holds up a move. Pure.
import { namesText } from '../text/names-text.js';
import { SERVICES, type Service } from '../format/heartbeat/presence.js';
import type { LaneEntry } from './entries.js';
import {
  ALL_GROUPS,
  lacks,
  neededServices,
  sourcesOf,
  targetsOf,
  type Assignment,
  type GroupMember,
} from './groups.js';

/** What the nodes remember of a process that is down. */
export type AbsentMember = Pick<GroupMember, 'id' | 'group' | 'provides' | 'runs'>;

export interface MoveContext {
  processes: readonly GroupMember[];
  absent?: readonly AbsentMember[] | undefined;
  /** The operator lets the lane go without these. */
  acceptMissing?: readonly Service[] | undefined;
}

export interface MissingService {
  service: Service;
  reason: string;
}

const NAMES: Record<Service, string> = { child: 'child process', backup: 'backup' };

/** Records the needs in the entry, so that a restart in the old group cannot let the move finish. */
export function withNeeds(moving: LaneEntry, { processes, absent = [], acceptMissing = [] }: MoveContext): LaneEntry {
  const { needs: _needs, accepts: _accepts, ...entry } = moving;
  const accepts = SERVICES.filter((one) => acceptMissing.includes(one) || moving.accepts?.includes(one));
  // A group that is down provides nothing, and its lanes must be able to leave it.
  const isDown = sourcesOf(moving, processes).length === 0;
  const needs = isDown ? [] : neededServices({ ...moving, accepts }, [...processes, ...absent.map(asRunning)]);
  return { ...entry, ...(needs.length > 0 && { needs }), ...(accepts.length > 0 && { accepts }) };
}

/** What the lane needs and its new group lacks. Every process needs the child, and one needs the backup. */
export function missingServices(lane: Assignment, processes: readonly GroupMember[]): MissingService[] {
  const targets = targetsOf(lane, processes);
  if (targets.length === 0) return [];
  return neededServices(lane, processes).flatMap((service) => {
    const without = targets.filter((one) => lacks(one, service));
    const where = `${idsText(service === 'child' ? without : targets)} in group ${lane.group}`;
    if (without.length >= (service === 'child' ? 1 : targets.length)) {
      const flags = service === 'child' ? '--apply -- COMMAND' : '--backup';
      return { service, reason: `the lane's ${NAMES[service]} (${flags}) is missing on ${where}` };
    }
    const isBackedUp = (some: readonly GroupMember[]): boolean =>
      some.some((one) => !lacks(one, 'backup') && !one.isBackupFailing);
    const isWorse = service === 'backup' && !isBackedUp(targets) && isBackedUp(sourcesOf(lane, processes));
    return isWorse ? { service, reason: `the backup of group ${lane.group} is failing` } : [];
  });
}

/** What a move that goes ahead may lose. The texts name no lane, so that many lanes share them. */
export function moveWarnings(lane: Assignment, { processes, absent = [] }: MoveContext): string[] {
  if (lane.movingFrom === undefined) return [];
  const sources = sourcesOf(lane, processes);
  const blocking = missingServices(lane, processes);
  const lost = missingServices({ ...lane, accepts: [] }, [...processes, ...absent.map(asRunning)])
    .filter(({ service }) => !blocking.some((one) => one.service === service))
    .map(({ reason }) => reason);
  const check = `check that group ${lane.group} has the same child process and --backup`;
  const mayLose = sources.some((one) => SERVICES.some((service) => !lacks(one, service)));
  const unknown = [...sources, ...targetsOf(lane, processes)].filter(({ provides }) => provides === undefined);
  const isDown = sources.length === 0 && !lane.movingFrom.includes(ALL_GROUPS);
  return [
    ...blocking.map(({ reason }) => `the old group keeps running the lane, because ${reason}`),
    ...lost.map((reason) => `the move goes ahead although ${reason}`),
    ...(isDown && lost.length === 0 ? [`group ${lane.movingFrom.join(', ')} is not running, so ${check}`] : []),
    ...(mayLose && unknown.length > 0 ? [`the settings of ${idsText(unknown)} are unknown, so ${check}`] : []),
  ];
}

/** It counts as a source, and never as a target. */
export function asRunning(member: AbsentMember): GroupMember {
  return { ...member, capacity: 1, priority: 0, draining: true };
}

function idsText(members: readonly GroupMember[]): string {
  return namesText(members.map(({ id }) => id));
}

/** A move within a group is not refused, because moving the lane back restores its results at once. */
export function handOverWarnings(
  lanes: readonly { name: string; from: string | null; to: string | null }[],
  processes: readonly GroupMember[],
): string[] {
  const withChild = new Set(processes.filter(({ provides }) => provides?.includes('child')).map(({ id }) => id));
  return processes.flatMap((target) => {
    if (!lacks(target, 'child')) return [];
    const names = lanes.filter(({ from, to }) => to === target.id && withChild.has(from ?? '')).map(({ name }) => name);
    if (names.length === 0) return [];
    return `${namesText(names)}: ${target.id} has no child process, so callers get no results while it leads`;
  });
}
