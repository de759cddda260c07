// What would keep a printed service from working, as far as it can be seen on the host where it is printed.
import { statSync } from 'node:fs';
import { shellWord } from '../../core/errors/step-lines.js';
import { isLoopbackNode } from '../../core/net/loopback-node.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { parseBound, parseSize } from '../support/flags/units.js';
import { USER } from './containers.js';
import { NODE_VOLUME_BYTES } from './kubernetes-nodes.js';
import { formatQuantity } from './kubernetes-parts.js';
import { isScriptPath, type Service } from './service.js';

const READ = 0o4;
const WRITE = 0o2;

/** Nodes that a container cannot reach: it has a loopback and a file system of its own. */
export function localNodeWarnings({ nodes }: Service): string[] {
  const local = nodes.map(({ url }) => url).filter(isLoopbackNode);
  if (local.length === 0) return [];
  return [
    `containers cannot reach ${local.join(', ')}, because each has its own loopback interface and sockets. Use ` +
      'node addresses that are reachable from a container',
  ];
}

/** A printed service has none of the operator's variables. A unit prepares its own backup directory. */
export function backupWarnings({ env }: Service, kind: string): string[] {
  const target = env['SEQ_BACKUP'];
  if (!target) return [];
  if (target.startsWith('s3://'))
    return [`the backup in ${target} needs AWS_REGION and credentials: add them to the service's environment`];
  if (kind === 'kubernetes')
    return [`the service can write only to its store; give its user a writable mount for the backup in ${target}`];
  if (kind === 'systemd' || isOpenToUser(target, WRITE) === true) return [];
  return [
    `user ${USER} of the containers needs a writable mount for the backup in ${target}. For a new directory, run as ` +
      `root: install -d -o ${USER} -g ${USER} ${shellWord(target)}`,
  ];
}

/** A container has only the files of its image, and starts in the image's working directory. */
export function containerChildWarnings(child: readonly string[]): string[] {
  return child
    .filter((word) => isScriptPath(word) && !word.startsWith('/'))
    .map((word) => `a container looks for ${word} in the working directory of its image; give its absolute path there`);
}

/** A store needs space beyond its `keep` (docs/DISK.md). */
const MAX_KEEP_SHARE = 0.75;

export function volumeWarnings({ env }: Service, volumeBytes: number): string[] {
  const keep = env['SEQ_KEEP'] === undefined ? undefined : parseBound(env['SEQ_KEEP']);
  if (keep?.unit !== 'bytes' || keep.amount <= volumeBytes * MAX_KEEP_SHARE) return [];
  return [
    `keep is ${keep.text}, but each sequencer's volume is ${formatQuantity(volumeBytes)}, so the volume can fill up. ` +
      'Lower keep to three quarters of the volume, or pass ' +
      `--volume-size ${Math.ceil(keep.amount / MAX_KEEP_SHARE / 2 ** 30)}Gi`,
  ];
}

/** An append-only file doubles before Redis rewrites it, and the rewrite needs space too. */
const AOF_COPIES = 3;

/** For manifests that deploy their own Redis servers. */
export function nodeVolumeWarnings({ env }: Service): string[] {
  const retained = env['SEQ_RETAIN_BYTES'];
  if (retained === undefined || AOF_COPIES * parseSize(retained) <= NODE_VOLUME_BYTES) return [];
  return [
    `retainBytes is ${retained}, but each Redis server's volume is ${formatQuantity(NODE_VOLUME_BYTES)}, so the ` +
      'volume can fill up. Lower retainBytes to a third of the volume, or enlarge the volume with a Kustomize patch',
  ];
}

/** For manifests that deploy their own Redis servers. */
export function separateLaneWarnings({ lane, env }: Service): string[] {
  if (lane === DEFAULT_LANE || 'SEQ_CLUSTER_ID' in env) return [];
  return [
    `on empty nodes, lane ${lane} is created as a separate cluster without automatic recovery. For automatic ` +
      `recovery, print with --lanes ${lane} instead, and create the lane with seq lane add`,
  ];
}

/** Compose mounts a secret with the owner and mode that it has on the host. */
export function composeSecretComments({ secrets }: Service): string[] {
  if (secrets.length === 0) return [];
  return [
    `# The containers run as user ${USER}, and mounted secret files keep their owner and mode. First ` +
      'let that user read the files:',
    `# ${letRead(secrets.map(({ path }) => path))}`,
  ];
}

export function composeSecretWarnings({ secrets }: Service): string[] {
  const closed = secrets.map(({ path }) => path).filter((path) => isOpenToUser(path, READ) === false);
  if (closed.length === 0) return [];
  return [
    `user ${USER} of the containers cannot read ${closed.join(', ')}. If another application reads such a file ` +
      `through its group, use a copy. As root, run: ${letRead(closed)}`,
  ];
}

function letRead(paths: readonly string[]): string {
  const files = [...new Set(paths)].map(shellWord).join(' ');
  return `chgrp ${USER} ${files} && chmod g+r ${files}`;
}

/** Undefined for a path that cannot be examined, which may be on another host. */
function isOpenToUser(path: string, permission: number): boolean | undefined {
  try {
    const { uid, gid, mode } = statSync(path);
    return (mode & (permission << (uid === USER ? 6 : gid === USER ? 3 : 0))) !== 0;
  } catch {
    return undefined;
  }
}
