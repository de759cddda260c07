// Checks that the server that answers for a node is the one that was a member (docs/PROTOCOL.md section 8). A recovery
// ends the old generation by marking a quorum of its servers. A mark on an empty server or on a copy ends nothing: the
// servers that it stands in for may be cut off, and go on committing. Pure.
import { memberOf, type Configuration } from '../../protocol/configuration.js';
import type { NodeView } from '../../protocol/types.js';

export interface Answering {
  id: string;
  url: string;
  view: NodeView;
  /** The agreed address is another name of the same server process. */
  isAlsoAtAgreed?: boolean;
  /** A process of the cluster announces itself on it, outside this lane. */
  hearsProcess?: boolean;
}

/** Why this server may stand in for another one that still runs; '' when it is the node's own. */
export function whyStandIn(node: Answering, configuration: Configuration | null): string {
  const { id, url, view, isAlsoAtAgreed, hearsProcess } = node;
  const member = memberOf(configuration, id);
  // A stored record may have no configuration. A sequencer announces itself on its own nodes alone.
  if (member === undefined)
    return view.cluster !== '' || view.sequencers.length > 0 || hearsProcess
      ? ''
      : `${id} at ${url} is empty, and no other node has a record of its address`;
  const bears = member.incarnation !== '' && [view.incarnation, view.pending].includes(member.incarnation);
  if (bears && view.runId === view.admittedRunId) return '';
  if (url !== member.url && !isAlsoAtAgreed)
    return `${id} is listed at ${url}, but the cluster has it at ${member.url}`;
  const isLeftBehind = !bears && member.incarnation !== '' && view.cluster !== '' && view.pending === '';
  return isLeftBehind && !member.incarnation.startsWith(RECOVERY_NONCE)
    ? `${id} at ${url} holds an outdated copy of that node's data`
    : '';
}

/** Marks of recoveries. A recovery that was interrupted has named its mark for nodes that it did not reach. */
export const RECOVERY_NONCE = 'rec-';
/** The start of the owner of the entries that a recovery writes. */
export const RECOVERY_OWNER = 'recover/';
