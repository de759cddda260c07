// A systemd unit for one sequencer of this cluster, on the host where it is printed. The sequencer says when it serves,
// and from then on that its main loop turns (sd_notify). Root copies the secrets for it, so the unit runs under a user
// of its own that may read nothing else.
import { hasChild, secretComments, secretVariables, type Service } from './service.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { backupDirectives, secretDirectives, secretsDirectory } from './systemd-files.js';
import { unitCommand, unitWord } from './systemd-syntax.js';

export interface SystemdOptions {
  /** The program and its first argument, as absolute paths. */
  program: readonly string[];
  /** '' for the host name. */
  id: string;
  /** Variables that hold on this host alone, e.g. SEQ_ADVERTISE. */
  ownEnv: Record<string, string>;
  version: string;
  /** Comment lines that record how the unit was printed. */
  record?: readonly string[];
  /** The child's working directory. */
  directory?: string | undefined;
}

/**
 * Usage and configuration errors, which no restart fixes. Exit code 76 is not among them, because it describes the
 * cluster. A sequencer exits with it before and after a manual recovery, and must come back afterwards.
 */
const NO_RESTART = '64 78';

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
  'RemoveIPC=yes',
  // AF_NETLINK lists the host's addresses.
  'RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK',
  'RestrictNamespaces=yes',
  'RestrictRealtime=yes',
  'RestrictSUIDSGID=yes',
  'LockPersonality=yes',
  'SystemCallArchitectures=native',
  'SystemCallFilter=@system-service',
  'SystemCallErrorNumber=EPERM',
  // MemoryDenyWriteExecute is missing: the JavaScript engine writes the code that it runs.
  // ProcSubset=pid is missing: it hides the boot id from the store's lock, and the CPUs and memory from a child.
  // @resources is allowed: a backup lowers its priority. @privileged adds only chown and setuid to @system-service,
  // which ordinary programs call, and which achieve nothing without capabilities.
];

export function systemdUnit(service: Service, options: SystemdOptions): string {
  const { name, context, lane, http } = service;
  const of = [context === '' ? '' : ` of ${context}`, lane === DEFAULT_LANE ? '' : `, lane ${lane}`].join('');
  const env: Record<string, string> = {
    ...service.env,
    ...options.ownEnv,
    SEQ_HTTP: `${http.host}:${http.port}`,
  };
  const paths = [
    ...options.program,
    ...service.args,
    options.directory ?? '',
    env['SEQ_BACKUP'] ?? '',
    env['SEQ_NODE'],
  ];
  const home = /(^|[\s=:])\/+(home|root)\//.test(paths.join(' '));
  const lines = [
    `# /etc/systemd/system/${name}.service, made by seq ${options.version}: seq service print systemd`,
    ...(options.record ?? []),
    '# One sequencer. A cluster has two or three, each on a host of its own.',
    ...secretComments(service),
    '',
    '[Unit]',
    `Description=Sequencer${of}`,
    'Documentation=man:seq-run(1)',
    'Wants=network-online.target',
    `After=network-online.target${backupDirectives(service).length > 0 ? ' remote-fs.target' : ''}`,
    '# systemd restarts the sequencer without limit.',
    'StartLimitIntervalSec=0',
    '',
    '[Service]',
    '# It sends READY=1 once it is serving. Until then it may wait indefinitely for a quorum of nodes.',
    'Type=notify',
    'NotifyAccess=all',
    'TimeoutStartSec=infinity',
    'WatchdogSec=30s',
    `ExecStart=${unitCommand([...options.program, ...service.args])}`,
    ...(options.directory === undefined ? [] : [`WorkingDirectory=${options.directory.replaceAll('%', '%%')}`]),
    ...Object.entries(env).map(([key, value]) => `Environment=${unitWord(`${key}=${value}`)}`),
    // Specifiers: %S and %C are the folders for state and cache, %H is the host name.
    `Environment=${options.id === '' ? 'SEQ_ID=%H' : unitWord(`SEQ_ID=${options.id}`)}`,
    `Environment=SEQ_STORE=%S/${name}/store`,
    `Environment=XDG_CACHE_HOME=%C/${name}`,
    // A dynamic user has no home, which many programs need.
    ...(hasChild(service) ? [`Environment=HOME=%S/${name}`] : []),
    ...Object.entries(secretVariables(service, secretsDirectory(service))).map(
      ([key, path]) => `Environment=${key}=${path}`,
    ),
    ...secretDirectives(service),
    `ExecReload=${unitCommand(['/bin/sh', '-c', 'kill -s HUP $MAINPID'])}`,
    ...backupDirectives(service),
    'SyslogIdentifier=seq',
    '# Log lines have their own priorities. This one is for other output, such as the error of a failed start.',
    'SyslogLevel=warning',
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
    '# The sequencer restarts a child or a backup process that the kernel has killed for lack of memory.',
    'OOMPolicy=continue',
    'LimitNOFILE=8192',
    ...HARDENING,
    home ? 'ProtectHome=read-only' : 'ProtectHome=yes',
    '',
    '[Install]',
    'WantedBy=multi-user.target',
  ];
  return `${lines.join('\n')}\n`;
}
