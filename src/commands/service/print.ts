import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { Args, Flags, type Interfaces } from '@oclif/core';
import { advice, seq } from '../../core/base/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { runFlagsOf } from '../../cli/run/flags.js';
import { setting, settingText } from '../../cli/config/settings.js';
import type { SettingName } from '../../cli/support/settings-table.js';
import {
  backupWarnings,
  composeSecretComments,
  composeSecretWarnings,
  localNodeWarnings,
} from '../../cli/deploy/cautions.js';
import { composeFile } from '../../cli/deploy/compose.js';
import { kubernetesFile } from '../../cli/deploy/kubernetes.js';
import { systemdUnit } from '../../cli/deploy/systemd.js';
import { serviceOf, secretComments, type Service } from '../../cli/deploy/service.js';
import type { Result } from '../../cli/present/result.js';
import { usageError } from '../../cli/support/failure.js';
import { positiveFlag } from '../../cli/support/flags.js';
import { checkListen, parseListen } from '../../core/adapters/serve/listen.js';

const KINDS = ['systemd', 'compose', 'kubernetes'] as const;

export default class ServicePrint extends SeqCommand {
  static override summary =
    'Print a systemd unit, a Compose file or Kubernetes manifests for sequencers of this cluster';
  static override description = [
    'The output is made from the current context: nodes, lane, timing, keep, backup, user, HTTP, and where the ' +
      'secrets are.',
    'Secrets are named, never printed: systemd loads them as credentials, containers get them as files.',
    'A command after -- is the exec producer, or with --apply the state machine, as in seq run.',
    'The unit is for the host where it is printed. docs/DEPLOYING.md goes through each of the three.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> service print systemd -c prod --http-token-file /etc/seq/token --http 10.0.0.11:7070',
    '<%= config.bin %> service print kubernetes -c prod --image seqctl:0.4.0 --http-token-file token',
  ];
  static override args = {
    kind: Args.string({ required: true, options: [...KINDS], description: 'systemd, compose or kubernetes' }),
  };
  static override flags = {
    id: Flags.string({ helpValue: 'ID', description: 'systemd: name of the sequencer (default: the host name)' }),
    lanes: Flags.string({
      helpValue: 'PATTERN[,PATTERN]',
      exclusive: ['lane'],
      description: 'each process runs every lane that matches',
    }),
    http: Flags.string({ helpValue: 'HOST:PORT', description: 'address of the HTTP server (127.0.0.1:7070)' }),
    'http-token-file': Flags.string({ helpValue: 'FILE', description: 'file of bearer tokens, on the host' }),
    'http-cert': Flags.string({ helpValue: 'FILE', dependsOn: ['http-key'], description: 'certificate, on the host' }),
    'http-key': Flags.string({
      helpValue: 'FILE',
      dependsOn: ['http-cert'],
      description: 'private key of that certificate, on the host',
    }),
    'http-ca': Flags.string({ helpValue: 'FILE', description: "authority of the other sequencers' certificates" }),
    'http-client-ca': Flags.string({
      helpValue: 'FILE',
      dependsOn: ['http-cert'],
      description: "authority of callers' certificates: a caller without one is refused",
    }),
    apply: Flags.boolean({ description: 'the command after -- is a state machine, as in seq run --apply' }),
    image: Flags.string({
      helpValue: 'IMAGE',
      description: "containers: image, as the checkout's Dockerfile builds it",
    }),
    sequencers: positiveFlag({ description: 'containers: number of sequencers (compose 2, kubernetes 3)' }),
    namespace: Flags.string({ default: 'default', helpValue: 'NAME', description: 'kubernetes: namespace' }),
    'node-labels': Flags.string({
      helpValue: 'KEY=VALUE',
      multiple: true,
      multipleNonGreedy: true,
      description: 'kubernetes: labels of the pods of the Redis servers, for their disruption budget (repeat)',
    }),
    'redis-image': Flags.string({
      helpValue: 'IMAGE',
      exclusive: ['node-labels'],
      description: 'kubernetes: also print the Redis servers of a new cluster, each on a host of its own',
    }),
  };
  static override strict = false;
  protected readonly kind = 'service.print';

  protected async perform(): Promise<Result> {
    const { args, argv, flags } = await this.parse(ServicePrint);
    const child = (argv as string[]).slice(1);
    if (child.length > 0 && !this.argv.includes('--'))
      throw usageError(`unexpected argument ${child[0]}: a producer's command goes after --`, [
        seq('service print', { help: true }),
      ]);
    if (flags.apply && child.length === 0)
      throw usageError('--apply needs a command after --', [seq('service print', { help: true })]);
    const around = await this.surroundings();
    const get = (name: SettingName): string => settingText(around.sources, name).value;
    const listen = parseListen(setting(around.sources, 'http', '127.0.0.1:7070').value);
    const files = {
      token: get('http-token-file'),
      cert: get('http-cert'),
      key: get('http-key'),
      ca: get('http-ca'),
      clientCa: get('http-client-ca'),
    };
    // A container serves beyond its own loopback, so it needs what every such sequencer needs.
    const reached = args.kind === 'systemd' ? listen : { ...listen, host: '0.0.0.0' };
    checkListen(reached, { token: files.token !== '', tls: files.cert !== '' });
    const service = serviceOf({
      settings: around.clusterSettings(),
      run: { ...runFlagsOf(around.sources), ...withValues({ lanes: get('lanes') }) },
      child,
      applies: flags.apply,
      http: { host: listen.host.includes(':') ? `[${listen.host}]` : listen.host, port: listen.port },
      files,
    });
    const { version, root } = this.config;
    const text =
      args.kind === 'systemd'
        ? systemdUnit(service, {
            program: [process.execPath, realpathSync(join(root, 'bin', 'run.js'))],
            id: get('id'),
            ownEnv: withValues({ SEQ_ADMIN: get('admin'), SEQ_ADVERTISE: get('advertise') }),
            version,
          })
        : await containerText(args.kind, service, { ...flags, version });
    const hasOwnNodes = args.kind === 'kubernetes' && flags['redis-image'] !== undefined;
    const warnings = [
      ...(args.kind === 'systemd' || hasOwnNodes ? [] : localNodeWarnings(service)),
      ...(args.kind === 'compose' ? composeSecretWarnings(service) : []),
      ...backupWarnings(service),
    ];
    return { data: { kind: args.kind, name: service.name, text }, text, asIs: true, warnings };
  }
}

type ContainerFlags = Interfaces.InferredFlags<typeof ServicePrint.flags> & { version: string };

async function containerText(kind: string, service: Service, flags: ContainerFlags): Promise<string> {
  const { stringify } = await import('../../cli/config/yaml.js');
  // Kubernetes reads YAML 1.1, where an unquoted `on` or `no` is not a text.
  const yaml = (one: object) => stringify(one, { version: '1.1', lineWidth: 0, aliasDuplicateObjects: false });
  const image = flags.image ?? `seqctl:${flags.version}`;
  const head = [`# Made by seq ${flags.version}: seq service print ${kind}`, ...secretComments(service)];
  if (kind === 'compose')
    return [
      ...head,
      ...composeSecretComments(service),
      yaml(composeFile(service, { image, sequencers: flags.sequencers ?? 2 })),
    ].join('\n');
  const { comments, manifests } = kubernetesFile(service, {
    image,
    sequencers: flags.sequencers ?? 3,
    namespace: flags.namespace,
    nodeLabels: labelsOf(flags['node-labels'] ?? []),
    redisImage: flags['redis-image'] ?? '',
  });
  return [...head, ...comments, manifests.map(yaml).join('---\n')].join('\n');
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
