// Kubernetes manifests for the Redis servers of a new cluster. A restarted server votes for nothing until a leader has
// re-admitted it. If the next one restarted before that, the quorum would lose its data. So the controller restarts
// no pod by itself, and a pod is ready only while its node is admitted, which holds back evictions. OrderedReady would
// not do: it creates a pod only when the one before is ready, and no node is admitted before all of them exist.
import { seq } from '../../core/errors/steps.js';
import { quorumOf } from '../../core/protocol/quorum.js';
import { usageError } from '../support/terminal/failure.js';
import { escapeDollars, SECRETS } from './containers.js';
import {
  disruptionBudget,
  formatQuantity,
  headlessService,
  metadataOf,
  restrictedPod,
  secretVolume,
  statefulSet,
} from './kubernetes-parts.js';
import { nodeList, type Service } from './service.js';

export const NODE_VOLUME_BYTES = 5 * 2 ** 30;
/** Twice what one lane needs with the default retention, rounded up. The volume holds three times as much. */
const MAXMEMORY_GIB = 1;
const PORT = 6379;
const DATA = '/data';
const TLS = '/run/tls';
const PASSWORD_FILE = `${SECRETS}/redis-password`;
/** An optional key of the Secret. The servers accept both passwords, so that a rotation locks no sequencer out. */
const ALTERNATE = { folder: '/run/alternate', key: 'redis-password-alternate' };

const readPassword = (file: string): string => `head -n 1 ${file} | tr -d '\\r\\n'`;
const passwordRule = (file: string): string => `#$(${readPassword(file)} | sha256sum | cut -c 1-64)`;

/** Answers 1 when the admission record is finished and names this run of the server (docs/PROTOCOL.md section 8). */
const IS_ADMITTED = [
  "local record = redis.call('HMGET', KEYS[1], 'run', 'pending')",
  "local run = string.match(redis.call('INFO', 'server'), 'run_id:(%x+)')",
  'return record[1] and not record[2] and string.find(record[1], run, 1, true)',
].join(' ');

export function nodeBudget(service: Service, namespace: string, labels: Record<string, string>): object {
  const count = service.nodes.length;
  return disruptionBudget(metadataOf(service, namespace, 'redis', '-nodes'), labels, count - quorumOf(count));
}

/**
 * One server for each node of the context. `env` tells sequencers their addresses.
 * Throws SeqError 64 when the context has no password, or credentials for single nodes.
 */
export function ownNodes(service: Service, options: { namespace: string; redisImage: string }) {
  if (service.credentialsDiffer)
    throw usageError(
      '--redis-image generates Redis servers that share one user and password, but the nodes in the ' +
        'context have different credentials',
      [seq('config show')],
    );
  if (!service.secrets.some(({ name }) => name === 'redis-password'))
    throw usageError('--redis-image needs a context with a password, because every pod can reach these servers', [
      seq('context set', { help: true }),
    ]);
  const { namespace } = options;
  const metadata = metadataOf(service, namespace, 'redis', '-nodes');
  const { name } = metadata;
  const tls = service.hasTlsNodes;
  const domain = `${name}.${namespace}.svc`;
  const urlOf = (at: number) => `${tls ? 'rediss' : 'redis'}://${name}-${at}.${domain}:${PORT}`;
  const volumes = [
    secretVolume('alternate', `${service.name}-secrets`, [ALTERNATE.key], { optional: true }),
    ...(tls ? [secretVolume('tls', `${name}-tls`, ['tls.crt', 'tls.key'])] : []),
  ];
  // A server gets its password, and none of the sequencers' other secrets.
  const own = { ...service, secrets: service.secrets.filter((secret) => secret.name === 'redis-password') };
  const pod = restrictedPod(own, [redisContainer(service, options.redisImage, tls)], volumes);
  return {
    env: { SEQ_NODE: nodeList(service.nodes.map(({ id }, at) => ({ id, url: urlOf(at) }))) },
    comments: [
      ...(tls ? [`# The Redis servers need the TLS secret ${name}-tls, with a certificate for *.${domain}.`] : []),
      `# A change of ${name} does not restart the pods. Delete one pod at a time, and before each one ` +
        'run: seq wait --for restart-safe',
    ],
    manifests: [
      headlessService(metadata, { name: 'redis', port: PORT }),
      statefulSet(metadata, {
        replicas: service.nodes.length,
        serviceName: name,
        pod,
        storage: formatQuantity(NODE_VOLUME_BYTES),
        update: 'OnDelete',
      }),
      nodeBudget(service, namespace, metadata.labels),
    ],
  };
}

function redisContainer({ env, lane }: Service, image: string, tls: boolean) {
  const user = env['SEQ_USERNAME'] ?? 'default';
  const certificate = [`tls-cert-file ${TLS}/tls.crt`, `tls-key-file ${TLS}/tls.key`, 'tls-auth-clients no'];
  const alternate = `${ALTERNATE.folder}/${ALTERNATE.key}`;
  // The settings go to the server's standard input, so that the password is in no argument.
  const start = [
    `[ -f ${alternate} ] && ${readPassword(alternate)} | grep -q . && alternate="${passwordRule(alternate)}"`,
    'exec redis-server - <<END',
    ...(tls ? ['port 0', `tls-port ${PORT}`, ...certificate] : [`port ${PORT}`]),
    `dir ${DATA}`,
    'appendonly yes',
    `maxmemory ${MAXMEMORY_GIB}gb`,
    'maxmemory-policy noeviction',
    'notify-keyspace-events Exg',
    // Without rights for the default user, Redis 7.0 skips every transaction when it loads its append-only file.
    ...(user === 'default' ? [] : ['user default off ~* &* +@all']),
    `user $REDIS_USER on ${passwordRule(PASSWORD_FILE)} $alternate ~* &* +@all`,
    'END',
  ];
  const cli = `redis-cli --user "$REDIS_USER"${tls ? ' --tls --insecure' : ''}`;
  const record = ['seq', lane, 'node:admission'].filter(Boolean).join(':');
  const probe = `REDISCLI_AUTH=$(${readPassword(PASSWORD_FILE)}) ${cli} EVAL "${IS_ADMITTED}" 1 ${record} | grep -qx 1`;
  return {
    name: 'redis',
    image,
    command: ['sh', '-c', start.join('\n')],
    env: [{ name: 'REDIS_USER', value: escapeDollars(user) }],
    ports: [{ name: 'redis', containerPort: PORT }],
    // There is no liveness probe: a restart costs a slow server its vote.
    readinessProbe: {
      exec: { command: ['sh', '-c', probe] },
      periodSeconds: 5,
      timeoutSeconds: 5,
      // The probe sees one lane. The other lanes of a fleet get a minute more.
      successThreshold: 'SEQ_LANES' in env ? 13 : 1,
    },
    // Redis forks to rewrite its append-only file.
    resources: { requests: { cpu: '250m', memory: `${2 * MAXMEMORY_GIB}Gi` } },
    volumeMounts: [
      { name: 'store', mountPath: DATA },
      { name: 'alternate', mountPath: ALTERNATE.folder, readOnly: true },
      ...(tls ? [{ name: 'tls', mountPath: TLS, readOnly: true }] : []),
    ],
  };
}
