// What happens when one host is restarted with one setting dropped or changed. That host leads, and makes the backup.
import type { SettingName } from '../../../src/cli/support/flags/settings-table.js';

/** `harmless`: every lane commits, the child answers, and `status` is OK. A code is that of a finding or a notice of `status`. */
export type Outcome = 'harmless' | 'refused' | Uppercase<string>;

/** The flag's new value, where `true` is a switch and null drops it, and the outcomes for one lane and for groups. */
export type Row = [value: string | true | null, oneLane: Outcome, groups?: Outcome];

/** Stands for the address of the other sequencer. */
export const PEER_URL = 'PEER_URL';

export const ROWS: Record<SettingName, Row[]> = {
  context: [['prdo', 'refused']],
  node: [['r1=redis://r1.test:6379', 'harmless']],
  on: [['r1', 'harmless']],
  lane: [['typo', 'refused']],
  // The process ends after this time, like any command. NO_STANDBY names it then.
  timeout: [['1h', 'harmless']],
  'node-timeout': [['150ms', 'harmless']],
  interval: [['1s', 'refused']],
  output: [['json', 'harmless']],
  'no-color': [[true, 'harmless']],
  'no-input': [[true, 'harmless']],
  dialect: [['fuel', 'refused']],
  'lease-key': [['poa:leader:lock', 'harmless']],
  'quorum-budget': [['1', 'harmless']],

  id: [['b', 'refused']],
  store: [['/rehearsal/typo', 'harmless']],
  ttl: [
    ['5s', 'harmless'],
    ['1s', 'refused'],
  ],
  priority: [['9', 'harmless']],
  'log-level': [['error', 'harmless']],
  'restart-hint': [['supervisorctl start seq', 'harmless']],
  'block-time': [['500ms', 'harmless']],
  eager: [[null, 'harmless']],
  'max-queue-time': [['1s', 'harmless']],
  rest: [[true, 'harmless']],
  'dedup-items': [['5', 'refused']],
  'dedup-window': [['1m', 'refused']],
  'max-block-bytes': [['2MiB', 'refused']],

  http: [
    ['127.0.0.1:7999', 'SETTING_DROPPED'],
    [null, 'ADDRESS_LOST'],
  ],
  admin: [[null, 'SETTING_DROPPED']],
  // An address that nothing answers at needs real sockets: test/integration/core/inspect/host-settings.test.ts.
  advertise: [[PEER_URL, 'SAME_ADDRESS']],
  peer: [['http://127.0.0.1:7998', 'harmless']],
  'http-token-file': [[null, 'SETTING_DROPPED']],
  'http-cert': [[null, 'refused']],
  'http-key': [[null, 'refused']],
  'http-client-ca': [[null, 'SETTING_DROPPED']],
  'http-ca': [[null, 'SETTING_DROPPED']],
  'http-anonymous': [[true, 'harmless']],

  'retain-blocks': [['500', 'harmless']],
  'retain-bytes': [['8MiB', 'harmless']],
  'retain-uncopied': [['8MiB', 'harmless']],
  'accept-single-copy': [[true, 'harmless']],
  keep: [[null, 'SETTING_DROPPED']],
  backup: [
    ['/mnt/other', 'harmless'],
    [null, 'BACKUP_DROPPED'],
  ],
  'backup-every': [['1h', 'harmless']],
  'backup-keep': [['90d', 'harmless']],
  'volatile-store': [['warn', 'harmless']],

  apply: [[null, 'CHILD_MISSING']],
  producer: [['exec', 'refused']],
  'max-apply-time': [['30s', 'harmless']],
  'snapshot-every': [['never', 'harmless']],

  lanes: [['typo-*', 'refused', 'NO_STANDBY']],
  group: [['oen', 'refused', 'GROUP_MEMBER_LOST']],
  capacity: [['3', 'harmless']],
  'drain-timeout': [['1s', 'harmless']],

  bootstrap: [[true, 'harmless', 'refused']],
  'bootstrap-with': [['a,b', 'harmless']],
  'allow-open-nodes': [[true, 'harmless']],
  'adopt-producer': [[true, 'harmless']],
  'listed-addresses': [[true, 'harmless']],
  'no-readmit': [[true, 'harmless']],
};
