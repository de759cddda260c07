// Extends the registry of findings by the topics that need the readings of `seq doctor`. They are listed here so that
// `seq status` does not load them.
import { FINDINGS } from '../view/findings/registry.js';
import { isFault, type Declaration, type Declarations } from '../view/findings/topic.js';
import { OPEN_SERVERS } from './doctor-access.js';
import { BACKUPS } from './doctor-backup.js';
import { EXPIRING_CERTIFICATES } from './doctor-certificates.js';
import { STORE_DISKS } from './doctor-disk.js';
import { EXPIRY } from './doctor-expiry.js';
import type { DoctorFinding, DoctorObservation } from './doctor-finding.js';
import { MEMORY } from './doctor-memory.js';
import { SERVERS } from './doctor-node.js';
import { OUTLIERS } from './doctor-outliers.js';
import { RECOVERY } from './doctor-recovery.js';
import { SEQUENCERS } from './doctor-sequencers.js';

export const DOCTOR_TOPICS = [
  SERVERS,
  OPEN_SERVERS,
  OUTLIERS,
  SEQUENCERS,
  EXPIRING_CERTIFICATES,
  STORE_DISKS,
  MEMORY,
  RECOVERY,
  BACKUPS,
  EXPIRY,
];

export const ALL_FINDINGS: Declarations = {
  ...FINDINGS,
  ...Object.fromEntries(DOCTOR_TOPICS.flatMap(({ findings }) => Object.entries<Declaration>(findings))),
};

export function toDoctorFinding({ code, severity, node = '', what, fix }: DoctorObservation): DoctorFinding {
  const declared = defaultsOf(ALL_FINDINGS[code]!);
  return { severity: severity ?? declared.severity, code, check: declared.check, node, what, fix };
}

function defaultsOf(declared: Declaration): Pick<DoctorFinding, 'severity' | 'check'> {
  if (isFault(declared)) return { severity: declared.severity, check: declared.doctor?.check ?? 'cluster' };
  return declared.kind === 'checkup' ? declared : { severity: 'INFO', check: 'cluster' };
}
