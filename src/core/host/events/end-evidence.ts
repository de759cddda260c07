// Decides whether a sample proves the end of a recorded finding that it no longer shows. Pure.
import { recordedSubject } from '../../format/node-records/event-record.js';
import type { ClusterView } from '../../inspect/view/cluster-view.js';
import { isObservable } from '../../inspect/view/observable.js';
import { recordTtl } from '../../nodes/records/announced.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import type { OpenFinding } from './finding-tracker.js';

/** A process needs this long after its start to report a sustained symptom again. */
const WARM_UP_MS = 20_000;
/** A finding has the time at which its sample began, so a heartbeat from just after that proves nothing. */
const SAMPLE_MS = 1000;

export class EndEvidence {
  private processes = new Map<string, { pid: number; firstSeenAt: number }>();

  constructor(private readonly ownId: string) {}

  /** Notes when each running process was first seen. */
  trackProcesses(sequencers: readonly { id: string; pid: number; alive: boolean }[], at: number): void {
    const running = sequencers.filter(({ alive }) => alive);
    this.processes = new Map(
      running.map(({ id, pid }) => {
        const known = this.processes.get(id);
        return [id, known?.pid === pid ? known : { pid, firstSeenAt: at }];
      }),
    );
  }

  /** Takes a sample, and returns the test for its findings. */
  update(view: ClusterView, probes: readonly NodeProbe[], at: number): (finding: OpenFinding) => boolean {
    this.trackProcesses(view.sequencers, at);
    return (finding) => {
      const { code, by } = finding;
      const subject = recordedSubject(finding);
      if (view.answered < view.quorum || !isObservable({ code, subject }, view)) return false;
      if (code === 'NODE_DOWN' || code === 'NODE_REFUSED')
        return by === this.ownId || isLinkBack(finding, view, probes);
      if (code === 'NODES_UNREACHED') return finding.wasSeenHere || !isMissing(by, view);
      if (subject.kind === 'node' || subject.kind === 'lane') return true;
      const firstSeenAt = this.processes.get(subject.kind === 'caller' ? by : subject.id)?.firstSeenAt ?? -Infinity;
      return firstSeenAt <= finding.at || at - firstSeenAt >= WARM_UP_MS;
    };
  }
}

/** Another sequencer has lost the node, and this one may have a different route to it. */
function isLinkBack(finding: OpenFinding, view: ClusterView, probes: readonly NodeProbe[]): boolean {
  const { node, by, at, wasSeenHere } = finding;
  const reply = probes.find(({ id }) => id === node)?.reply;
  if (reply?.outcome !== 'accepted') return true;
  const { sequencers, timeMs, info } = reply.value;
  if (isMissing(by, view)) return wasSeenHere || timeMs - 1000 * Number(info['uptime_in_seconds']) > at;
  if (!view.sequencers.some(({ id }) => id === by)) return true;
  return sequencers.some((one) => one.id === by && timeMs - (recordTtl(one) - one.pttlMs) > at + SAMPLE_MS);
}

/** The sequencer sends no heartbeats, and the cluster still expects it back. */
function isMissing(id: string, { sequencers, absent }: ClusterView): boolean {
  return [...sequencers.filter(({ alive, role }) => !alive || role === 'stopping'), ...absent].some(
    (one) => one.id === id,
  );
}
