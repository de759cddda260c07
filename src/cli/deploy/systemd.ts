// A systemd unit for one sequencer of this cluster, on the host where it is printed. The sequencer says when it serves,
// and from then on that its main loop turns (sd_notify). Secrets come as credentials, so the unit runs under a user of
// its own that may read nothing else.
import { secretComments, secretVariables, type Service } from './service.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { printable } from '../../core/text/printable.js';
import { advice } from '../../core/errors/steps.js';
import { usageError } from '../support/terminal/failure.js';

export interface SystemdOptions {
  /** The program and its first argument, as absolute paths. */
  program: readonly string[];
  /** '' for the host name. */
  id: string;
  /** Variables that hold on this host alone, e.g. SEQ_ADVERTISE. */
  ownEnv: Record<string, string>;
  version: string;
}

/**
 * Usage and configuration errors, which no restart fixes. Exit code 76 is not among them, because it describes the
 * cluster. A sequencer exits with it before and after a manual recovery, and must come back afterwards.
 */
const NO_RESTART = '64 78';

/** The folder of the unit's credentials. Its own specifier, %d, is unknown to systemd 249 (Ubuntu 22.04). */
const CREDENTIALS = '%t/credentials/%n';

const HARDENING = [
  'DynamicUser=yes',
  'UMask=0077',
  'NoNewPrivileges=yes',
  'CapabilityBoundingSet=',
  'AmbientCapabilities=',
  'PrivateDevices=yes',
  'PrivateTmp=yes',
  'PrivateUsers=yes',
  'PrivateIPC=yes',
  'ProtectSystem=strict',
  'ProtectClock=yes',
  'ProtectControlGroups=yes',
  'ProtectHostname=yes',
  'ProtectKernelLogs=yes',
  'ProtectKernelModules=yes',
  'ProtectKernelTunables=yes',
  'ProtectProc=invisible',
  'ProcSubset=pid',
  'RemoveIPC=yes',
  'RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX',
  'RestrictNamespaces=yes',
  'RestrictRealtime=yes',
  'RestrictSUIDSGID=yes',
  'LockPersonality=yes',
  'SystemCallArchitectures=native',
  'SystemCallFilter=@system-service',
  'SystemCallFilter=~@privileged @resources',
  'SystemCallErrorNumber=EPERM',
  // MemoryDenyWriteExecute is missing: the JavaScript engine writes the code that it runs.
];

export function systemdUnit(service: Service, options: SystemdOptions): string {
  const { name, context, lane, http } = service;
  const of = [context === '' ? '' : ` of ${context}`, lane === DEFAULT_LANE ? '' : `, lane ${lane}`].join('');
  const env: Record<string, string> = {
    ...service.env,
    ...options.ownEnv,
    SEQ_HTTP: `${http.host}:${http.port}`,
  };
  const home = [...options.program, ...service.args].some((path) => /^\/(home|root)\//.test(path));
  const lines = [
    `# /etc/systemd/system/${name}.service, made by seq ${options.version}: seq service print systemd`,
    '# One sequencer. A cluster has two or three, each on a host of its own.',
    ...secretComments(service),
    '',
    '[Unit]',
    `Description=Sequencer${of}`,
    'Documentation=man:seq-run(1)',
    'Wants=network-online.target',
    'After=network-online.target',
    '# systemd restarts the sequencer without limit.',
    'StartLimitIntervalSec=0',
    '',
    '[Service]',
    '# It sends READY=1 once it is serving. Until then it may wait indefinitely for a quorum of nodes.',
    'Type=notify',
    'NotifyAccess=all',
    'TimeoutStartSec=infinity',
    'WatchdogSec=30s',
    `ExecStart=${[...options.program, ...service.args].map(word).join(' ').replaceAll('$', '$$$$')}`,
    ...Object.entries(env).map(([key, value]) => `Environment=${word(`${key}=${value}`)}`),
    // Specifiers: %S and %C are the folders for state and cache, %H is the host name.
    `Environment=${options.id === '' ? 'SEQ_ID=%H' : word(`SEQ_ID=${options.id}`)}`,
    `Environment=SEQ_STORE=%S/${name}/store`,
    `Environment=XDG_CACHE_HOME=%C/${name}`,
    ...Object.entries(secretVariables(service, CREDENTIALS)).map(([key, value]) => `Environment=${key}=${value}`),
    ...service.secrets.map((secret) => `LoadCredential=${secret.name}:${credentialPath(secret.path)}`),
    `StateDirectory=${name}`,
    `CacheDirectory=${name}`,
    'StateDirectoryMode=0700',
    // After `seq lane drain` a process ends with 0. Started again, it would take its lanes back.
    `Restart=${'SEQ_LANES' in env ? 'on-failure' : 'always'}`,
    'RestartSec=1s',
    `RestartPreventExitStatus=${NO_RESTART}`,
    '# On SIGTERM it releases the lease, forwards pending submissions and syncs the store.',
    'KillSignal=SIGTERM',
    'KillMode=mixed',
    `TimeoutStopSec=${service.stopSeconds}s`,
    'OOMScoreAdjust=-500',
    'LimitNOFILE=8192',
    ...HARDENING,
    home ? 'ProtectHome=read-only' : 'ProtectHome=yes',
    '',
    '[Install]',
    'WantedBy=multi-user.target',
  ];
  return `${lines.join('\n')}\n`;
}

/** One word of a unit file: `%` begins a specifier, and quotes hold white space together. */
function word(text: string): string {
  const plain = text.replaceAll('%', '%%');
  return /^[\w@%+=:,./-]+$/.test(plain) ? plain : `"${printable(plain.replace(/[\\"]/g, '\\$&'))}"`;
}

/** `LoadCredential` has no quoting. A final backslash would continue the line, and final spaces are dropped. */
function credentialPath(path: string): string {
  if (printable(path) === path && !/[\\ ]$/.test(path)) return path.replaceAll('%', '%%');
  throw usageError(`a systemd unit cannot name the file ${JSON.stringify(path)}`, [
    advice('rename the file, so that its path has no control character, and no space or backslash at its end'),
  ]);
}
