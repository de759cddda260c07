// A node's refusal as a sentence, for logs, errors and the reasons why a term ends.
import type { AdmissionState, Refused } from './types.js';

const ADMISSIONS: Record<AdmissionState, string> = {
  admitted: 'it is admitted',
  pristine: 'it is empty',
  bootstrap: 'seq cluster init did not finish on it',
  admitting: 'its re-admission is not finished',
  wiped: 'its admission record is gone, so it may have lost data',
  restarted: 'its server restarted or took part in replication, and may have lost recent writes',
  damaged: 'its data is damaged',
  foreign: 'it holds data of another cluster or node',
};

/** A node's admission state as a clause. A state that only a later release knows is shown by its name. */
export function admissionText(state: string, detail = ''): string {
  const text = Object.hasOwn(ADMISSIONS, state) ? ADMISSIONS[state as AdmissionState] : state;
  return detail === '' ? text : `${text} (${detail})`;
}

export function refusalText(reply: Refused): string {
  const d = reply.detail;
  switch (reply.reason) {
    case 'LOCK_HELD':
      return `LOCK_HELD by ${d.holder ?? '?'} for ${d.pttlMs ?? '?'} ms`;
    case 'HELD':
      return `HELD by ${d.by ?? '?'}${d.why ? ` (${d.why})` : ''}`;
    case 'HANDOVER':
      return `HANDOVER to ${d.to ?? '?'} is in progress`;
    case 'EPOCH_MOVED':
      return `EPOCH_MOVED to ${d.epoch ?? '?'}`;
    case 'FENCING_ERROR':
      return d.check === 'epoch'
        ? `FENCING_ERROR: its epoch is ${d.epoch ?? '?'}`
        : d.holder
          ? `FENCING_ERROR: its lock is held by ${d.holder}`
          : "FENCING_ERROR: the writer's lock on this node has expired or was removed";
    case 'HEIGHT_EXISTS':
      return `HEIGHT_EXISTS: it holds block ${d.hash?.slice(0, 8) ?? '?'} from epoch ${d.epoch ?? '?'}`;
    case 'GAP':
      return `GAP: its newest block is at height ${d.head ?? '?'}`;
    case 'PARENT_MISMATCH':
      return `PARENT_MISMATCH: its newest block is ${d.hash?.slice(0, 8) ?? '?'} from epoch ${d.epoch ?? '?'}`;
    case 'TRIMMED':
      return `TRIMMED: it has trimmed blocks up to ${d.floor ?? '?'}`;
    case 'NOT_ADMITTED':
      return `NOT_ADMITTED: ${admissionText(d.why ?? '?')}`;
    case 'WRONG_CLUSTER':
      return `WRONG_CLUSTER: it is ${d.actual ?? '?'}`;
    case 'CONFIG_STALE':
      return d.why === 'other'
        ? `CONFIG_STALE: it has a different membership with the same version (${d.actual ?? '?'})`
        : `CONFIG_STALE: it has a newer membership (${d.actual || 'none'})`;
    case 'NOT_MEMBER':
      return (
        `NOT_MEMBER: its copy of the data (incarnation ${d.actual || '?'}) is not the one that was ` +
        'admitted to the cluster'
      );
    default:
      // A server's own message often begins with the word.
      if (d.message?.startsWith(`${reply.reason} `)) return d.message;
      return d.message ? `${reply.reason}: ${d.message}` : reply.reason;
  }
}
