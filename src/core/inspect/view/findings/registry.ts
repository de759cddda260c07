// The registry of findings. The verdict, the checks, `seq doctor`, the alerts and `seq explain` all read it.
import { CERTIFICATES } from './certificates.js';
import { CHILDREN } from './children.js';
import { CLUSTER } from './cluster.js';
import { COPIES } from './copies.js';
import { CORDON } from './cordon.js';
import { CREDENTIALS } from './credentials.js';
import { DAMAGE } from './damage.js';
import { OLDER_SEQUENCERS } from './older-sequencers.js';
import { OWN_PROCESSES } from './own-processes.js';
import { OPTIONAL_PARTS } from './optional-parts.js';
import { OUTAGE } from './outage.js';
import { REFUSED_TRAFFIC } from './refused-traffic.js';
import { DATA_SETTINGS } from './data-settings.js';
import { DELETED_STORE } from './deleted-store.js';
import { ERRORS } from './errors.js';
import { FAILOVERS } from './flapping.js';
import { FORK } from './fork.js';
import { FREEZE } from './freeze.js';
import { GROUPS } from './groups.js';
import { PARTIAL_AUTO_RECOVER } from './partial-auto-recover.js';
import { HOST_SETTINGS } from './host-settings.js';
import { LEADER } from './leader.js';
import { LINKS } from './links.js';
import { NODES } from './nodes.js';
import { REACH } from './reachability.js';
import { ROSTER } from './roster.js';
import { SHORT_WINDOW } from './short-window.js';
import { SLOWNESS } from './slowness.js';
import { START_REPORTS } from './start-reports.js';
import { STATES } from './state-divergence.js';
import type { Declaration } from './topic.js';
import { WARNINGS } from './warnings.js';

/** Of two findings with the same severity, that of the earlier topic is reported first. */
export const TOPICS = [
  FORK,
  CLUSTER,
  NODES,
  CERTIFICATES,
  CHILDREN,
  STATES,
  LEADER,
  WARNINGS,
  ROSTER,
  REACH,
  SLOWNESS,
  START_REPORTS,
  FAILOVERS,
  LINKS,
  ERRORS,
  CORDON,
  FREEZE,
  GROUPS,
  CREDENTIALS,
  OPTIONAL_PARTS,
  PARTIAL_AUTO_RECOVER,
  HOST_SETTINGS,
  COPIES,
  SHORT_WINDOW,
  DELETED_STORE,
  OUTAGE,
  OWN_PROCESSES,
  OLDER_SEQUENCERS,
  REFUSED_TRAFFIC,
  DATA_SETTINGS,
  DAMAGE,
  // New topics go last, so that a state keeps the code that a release reported for it.
] as const;

type CodesOf<T> = T extends { findings: infer Declared } ? keyof Declared : never;
type DeclaredCode = CodesOf<(typeof TOPICS)[number]>;

// The rules import the view's types, so the view cannot import its list of codes from here without a cycle.
declare module '../cluster-view.js' {
  interface ReasonCodes {
    declared: DeclaredCode;
  }
}

export const FINDINGS = Object.fromEntries(
  TOPICS.flatMap(({ findings }) => Object.entries<Declaration>(findings)),
) as Record<DeclaredCode, Declaration>;

export function declarationOf(code: string): Declaration | undefined {
  return (FINDINGS as Partial<Record<string, Declaration>>)[code];
}
