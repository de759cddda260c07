// What a scenario works on: the lab's own processes and nodes. No context, flag or variable of the user reaches here.
import type { NodePort } from '../../core/ports/ports.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import type { ProcessKind } from '../plan.js';
import { stateOf, type ProcessState } from '../process-identity.js';
import type { LabState, ProcessRecord } from '../state.js';

/** No lease depends on a scenario's calls, so they can wait for a busy machine. */
export const CALL_TIMEOUT_MS = 2000;

interface LabNodes {
  /** r1 … rN, at the lab's own addresses. */
  nodes: readonly NodePort[];
  inspect(): Promise<ClusterView>;
}

export interface RunningLab {
  directory: string;
  state: LabState;
  /** Connects anew each time, because an automatic recovery changes the generation that calls must name. */
  withNodes<T>(work: (open: LabNodes) => Promise<T>): Promise<T>;
  report(line: string): void;
  signal: AbortSignal;
}

export function processesOf({ state }: RunningLab, kind: ProcessKind): ProcessRecord[] {
  return state.processes.filter((record) => record.kind === kind);
}

export function processState({ identity }: ProcessRecord): ProcessState {
  return identity === null ? 'dead' : stateOf(identity);
}

export function inspect(lab: RunningLab): Promise<ClusterView> {
  return lab.withNodes((open) => open.inspect());
}
