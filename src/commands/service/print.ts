import { realpathSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Interfaces } from '@oclif/core';
import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { printable } from '../../core/text/printable.js';
import { advice, seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { checkServiceSettings, omittedSettings, runFlagsOf } from '../../cli/run/flags.js';
import { admissionOf, checkHttpAccess, groupOf } from '../../cli/run/settings.js';
import { setting, settingText, withoutEmptyProtection } from '../../cli/config/settings.js';
import { completes } from '../../cli/support/flags/completes.js';
import { RUN_GROUPS, type SettingName } from '../../cli/support/flags/settings-table.js';
import {
  backupWarnings,
  composeSecretComments,
  composeSecretWarnings,
  containerChildWarnings,
  localNodeWarnings,
  nodeVolumeWarnings,
  separateLaneWarnings,
  volumeWarnings,
} from '../../cli/deploy/cautions.js';
import { composeFile } from '../../cli/deploy/compose.js';
import { DEFAULT_VOLUME_BYTES, kubernetesFile } from '../../cli/deploy/kubernetes.js';
import { systemdUnit } from '../../cli/deploy/systemd.js';
import { workingDirectory } from '../../core/base/working-directory.js';
import { dependsOnDirectory, recordComments } from '../../cli/deploy/renewal.js';
import { hostWarnings, placeChild, resolvedLinkWarnings, type PlacedChild } from '../../cli/deploy/systemd-host.js';
import { serviceOf, secretComments, type Service } from '../../cli/deploy/service.js';
import type { ResultOf } from '../../cli/present/result.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { positiveFlag, sizeFlag } from '../../cli/support/flags/flags.js';
import { checkListen, parseListen } from '../../adapters/http-server/listener/listen.js';

const KINDS = ['systemd', 'compose', 'kubernetes'] as const;
const MIN_VOLUME_BYTES = 2 ** 30;

export default class ServicePrint extends SeqCommand<'service.print'> {
  static override summary = 'Print a systemd unit, Compose file or Kubernetes manifests';
  static override description = [
    'Generates a service definition that runs sequencers for this cluster. The nodes, lane, timing, retention, ' +
      'backup, user and HTTP settings come from the current context. The last line names any setting that is left out.',
    'Secrets are referenced by file name and never printed. A unit copies them at each start and reload, and ' +
      'containers mount them as files.',
    'As in seq run, a command after -- is started as a child process. It builds the blocks ' +
      '(--producer exec), or applies their items if --apply is given.',
    'A systemd unit is specific to the host on which it is printed, and warnings name what it could not use there. ' +
      'Every definition begins with the command that prints it again. See docs/DEPLOYING.md and docs/KUBERNETES.md.',
    'Under a unit, the service reads only what all users may read. /home and /root are hidden unless the unit ' +
      'names a path there. It writes only to its state directory (its HOME), its cache directory, a private /tmp ' +
      'and its backup directory. It has no ports below 1024, devices, setuid programs, raw sockets or new ' +
      'namespaces, and at most 8,192 open files. Root creates the backup directory at each start, so mount its ' +
      'disk first, and restart the service if you replace the directory.',
    "A unit's child gets no variables from your shell, and its relative paths start in the directory of the " +
      'print. A link in that path is followed at each start. sudo hides such a link, so write sudo env PWD="$PWD" ' +
      'before the command. Use systemctl reload for secrets, because systemctl kill -s HUP renews no copy, and ' +
      'also signals the child.',
    'In Kubernetes, a StatefulSet runs the sequencers on different hosts, and in different zones where ' +
      'possible. A failing /livez restarts a pod, and a failing /readyz takes it out of the Service. A disruption ' +
      'budget lets one of up to three pods go at a time, and keeps two of more.',
    'With --redis-image, a second StatefulSet runs the Redis servers on volumes of 5Gi. A Redis pod is ready ' +
      'only while its node is admitted. With --lanes, its probe checks the default lane and then waits a minute ' +
      'for the others. One of three or five Redis pods may be evicted at a time, and two of seven.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> service print systemd -c prod --http-token-file /etc/seq/token --http 10.0.0.11:7070',
    '<%= config.bin %> service print kubernetes -c prod --image seqctl:2.0.0 --http-token-file ./token',
  ];
  static override args = {
    kind: Args.string({ required: true, options: [...KINDS], description: 'systemd, compose or kubernetes' }),
  };
  static override flags = {
    id: Flags.string({ helpValue: 'ID', description: 'systemd: id of the sequencer (default: the host name)' }),
    lanes: Flags.string({
      helpValue: 'PATTERN[,PATTERN]',
      exclusive: ['lane'],
      description: 'run every matching lane in each process; _default adds the default lane',
    }),
    group: completes(
      ['groups'],
      Flags.string({ helpValue: 'NAME', description: 'with --lanes: the group of the sequencers' }),
    ),
    http: Flags.string({ helpValue: 'HOST:PORT', description: 'address of the HTTP server (127.0.0.1:7070)' }),
    'http-token-file': Flags.string({ helpValue: 'FILE', description: 'path of the bearer token file on the host' }),
    'http-cert': Flags.string({
      helpValue: 'FILE',
      description: 'path of the TLS certificate on the host',
    }),
    'http-key': Flags.string({
      helpValue: 'FILE',
      description: 'path of the TLS private key on the host',
    }),
    'http-ca': Flags.string({ helpValue: 'FILE', description: 'CA certificate that verifies the other sequencers' }),
    'http-client-ca': Flags.string({
      helpValue: 'FILE',
      description: 'require client certificates that are signed by this CA',
    }),
    'http-anonymous': Flags.boolean({ description: 'serve callers without credentials, as behind a gateway' }),
    apply: Flags.boolean({ description: 'run the command after -- as a state machine, as in seq run --apply' }),
    image: Flags.string({
      helpValue: 'IMAGE',
      description: "containers: image built from the repository's Dockerfile",
    }),
    sequencers: positiveFlag({ description: 'containers: number of sequencers (compose 2, kubernetes 3)' }),
    namespace: Flags.string({ default: 'default', helpValue: 'NAME', description: 'kubernetes: namespace' }),
    'extra-group': Flags.string({
      helpValue: 'NAME',
      multiple: true,
      multipleNonGreedy: true,
      description: 'kubernetes: add a StatefulSet for this group (repeatable)',
    }),
    'volume-size': sizeFlag({ description: "kubernetes: size of each sequencer's volume (20Gi)" }),
    'node-labels': Flags.string({
      helpValue: 'KEY=VALUE',
      multiple: true,
      multipleNonGreedy: true,
      description: 'kubernetes: labels of your Redis pods, for their disruption budget (repeatable)',
    }),
    'redis-image': Flags.string({
      helpValue: 'IMAGE',
      exclusive: ['node-labels'],
      description: 'kubernetes: also deploy the Redis servers of a new cluster from this image, one per host',
    }),
  };
  static override strict = false;
  protected readonly kind = 'service.print';

  protected async perform(): Promise<ResultOf<'service.print'>> {
    const { args, argv, flags } = await this.parse(ServicePrint);
    const child = (argv as string[]).slice(1);
    if (child.length > 0 && !this.argv.includes('--'))
      throw usageError(`unexpected argument ${child[0]}; put the child process's command after --`, [
        seq('service print', { help: true }),
      ]);
    if (flags.apply && child.length === 0)
      throw usageError('--apply needs a command after --', [seq('service print', { help: true })]);
    const volumeBytes = flags['volume-size'] ?? DEFAULT_VOLUME_BYTES;
    if (volumeBytes < MIN_VOLUME_BYTES)
      throw usageError('--volume-size must be at least 1Gi', [advice('give a unit, as in --volume-size 100Gi')]);
    const around = await this.surroundings();
    const { sources, warnings: ignored } = withoutEmptyProtection(around.sources);
    for (const text of ignored) this.warning(text);
    const used: SettingName[] = ['context', 'node', 'lane', 'http', ...(flags.apply ? (['apply'] as const) : [])];
    const get = (name: SettingName): string => {
      used.push(name);
      return settingText(sources, name).value;
    };
    const listen = parseListen(setting(around.sources, 'http', '127.0.0.1:7070').value);
    const files = {
      token: get('http-token-file'),
      cert: get('http-cert'),
      key: get('http-key'),
      ca: get('http-ca'),
      clientCa: get('http-client-ca'),
    };
    const own: SettingName[] = args.kind === 'systemd' ? ['admin', 'advertise'] : [];
    for (const text of checkServiceSettings(sources, [...used, ...own, 'lanes'])) this.warning(text);
    // A container serves beyond its own loopback, so it needs what every such sequencer needs.
    const reached = args.kind === 'systemd' ? listen : { ...listen, host: '0.0.0.0' };
    checkHttpAccess(reached, admissionOf(sources), around.clusterSettings());
    const admin = args.kind === 'systemd' ? get('admin') : '';
    if (admin !== '') checkListen(parseListen(admin, '--admin'), admissionOf(sources), '--admin');
    const group = groupOf(get('group'));
    checkExtraGroups(flags['extra-group'] ?? [], args.kind === 'kubernetes' ? group : undefined);
    const cwd = workingDirectory(sources.env);
    const placed: PlacedChild =
      args.kind === 'systemd'
        ? placeChild(child, cwd, sources.env)
        : { words: child, warnings: containerChildWarnings(child) };
    const run = runFlagsOf(around.sources);
    if (args.kind !== 'kubernetes' && run['backup'] && !run['backup'].includes('://'))
      run['backup'] = resolve(cwd, run['backup']);
    const service = serviceOf({
      settings: around.clusterSettings(),
      run: { ...run, ...withValues({ lanes: get('lanes'), group: group ?? '' }) },
      child: placed.words,
      applies: flags.apply,
      drainTimeoutMs: setting(sources, 'drain-timeout').value,
      http: { host: listen.host.includes(':') ? `[${listen.host}]` : listen.host, port: listen.port },
      files,
    });
    const { version, root } = this.config;
    const program = [process.execPath, realpathSync(join(root, 'bin', 'run.js'))];
    const usesDirectory = dependsOnDirectory(service, sources, child, cwd);
    const record = recordComments(service, sources, this.argv, usesDirectory ? cwd : undefined);
    const definition =
      args.kind === 'systemd'
        ? systemdUnit(service, {
            program,
            record,
            directory: placed.directory,
            id: get('id'),
            ownEnv: withValues({ SEQ_ADMIN: admin, SEQ_ADVERTISE: get('advertise') }),
            version,
          })
        : await containerText(args.kind, service, { ...flags, version, volumeBytes, record });
    const omitted = omittedSettings(sources, used);
    const names = omitted.map(({ fileKey }) => fileKey).join(', ');
    const text = names === '' ? definition : `${definition}# Settings that are left out: ${names}\n`;
    const hasOwnNodes = args.kind === 'kubernetes' && flags['redis-image'] !== undefined;
    const warnings = [
      ...(args.kind === 'systemd' || hasOwnNodes ? [] : localNodeWarnings(service)),
      ...(args.kind === 'compose' ? composeSecretWarnings(service) : []),
      ...(args.kind === 'kubernetes' ? volumeWarnings(service, volumeBytes) : []),
      ...(hasOwnNodes ? [...nodeVolumeWarnings(service), ...separateLaneWarnings(service)] : []),
      ...(args.kind === 'systemd' ? hostWarnings(service, program) : []),
      ...placed.warnings,
      ...(args.kind === 'systemd' && usesDirectory ? resolvedLinkWarnings(cwd) : []),
      ...backupWarnings(service, args.kind),
      ...omitted
        .filter(({ group }) => group in RUN_GROUPS)
        .map(({ fileKey, from }) => `the setting ${fileKey} (from ${from}) is left out of the service`),
    ];
    return {
      data: { kind: args.kind as (typeof KINDS)[number], name: service.name, text },
      text,
      asIs: true,
      warnings,
    };
  }
}

type ContainerFlags = Interfaces.InferredFlags<typeof ServicePrint.flags> & {
  version: string;
  volumeBytes: number;
  record: string[];
};

async function containerText(kind: string, service: Service, flags: ContainerFlags): Promise<string> {
  const { stringify } = await import('../../cli/config/yaml.js');
  // Kubernetes reads YAML 1.1, where an unquoted `on` or `no` is not a text.
  const yaml = (one: object) => stringify(one, { version: '1.1', lineWidth: 0, aliasDuplicateObjects: false });
  const image = flags.image ?? `seqctl:${flags.version}`;
  // A line break in a path or a name would end its comment, so comments pass through `printable`.
  const head = [
    `# Made by seq ${flags.version}: seq service print ${kind}`,
    ...flags.record,
    ...secretComments(service),
  ];
  if (kind === 'compose')
    return [
      ...[...head, ...composeSecretComments(service)].map(printable),
      yaml(composeFile(service, { image, sequencers: flags.sequencers ?? 2 })),
    ].join('\n');
  const { comments, manifests } = kubernetesFile(service, {
    image,
    sequencers: flags.sequencers ?? 3,
    namespace: flags.namespace,
    volumeBytes: flags.volumeBytes,
    nodeLabels: labelsOf(flags['node-labels'] ?? []),
    redisImage: flags['redis-image'] ?? '',
    extraGroups: flags['extra-group'] ?? [],
  });
  return [...[...head, ...comments].map(printable), manifests.map(yaml).join('---\n')].join('\n');
}

function checkExtraGroups(names: readonly string[], ownGroup: string | undefined): void {
  const next = [advice('for kubernetes, write --group one --extra-group two --extra-group three')];
  if (names.length > 0 && ownGroup === undefined) throw usageError('--extra-group needs kubernetes and --group', next);
  const distinct = new Set([ownGroup, ...names.flatMap((name) => groupOf(name) ?? [])]);
  if (distinct.size <= names.length) throw usageError('each group needs a name of its own', next);
}

const withValues = (record: Record<string, string>) =>
  Object.fromEntries(Object.entries(record).filter(([, value]) => value !== ''));

function labelsOf(texts: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    texts.map((text) => {
      const [, key, value] = /^([^=]+)=([^=]*)$/.exec(text) ?? [];
      if (key === undefined || value === undefined)
        throw usageError(`--node-labels ${JSON.stringify(text)} is not KEY=VALUE`, [advice('--node-labels app=redis')]);
      return [key, value];
    }),
  );
}
