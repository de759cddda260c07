// Exports one lane to a bundle file, for `seq stream export` and before a recovery abandons a gap.
import { resolve } from 'node:path';
import { exportBundle, type Exported, type ExportOptions } from '../../adapters/bundle/export.js';
import { FORMAT, VERSION, type BundleLine } from '../../adapters/bundle/format.js';
import { amended, EXIT, SeqError } from '../../core/errors/errors.js';
import { advice, seq } from '../../core/errors/steps.js';
import { findLane, openFound, type LaneAccess } from '../../core/nodes/discovery/find-lane.js';
import { quorumOf } from '../../core/protocol/quorum.js';
import type { Height } from '../../core/protocol/types.js';
import { secretsOf } from '../support/process/operator.js';
import type { Cluster } from './open-cluster.js';

interface BundleRequest extends Pick<ExportOptions, 'payloads' | 'progress' | 'checkups'> {
  path: string;
  /** The version of `seq`. */
  version: string;
  signal: AbortSignal;
  from?: Height | undefined;
  to?: Height | undefined;
  onLine?(line: BundleLine): void;
  /** Runs before the file gets its name. If it throws, no file is left. */
  check?(exported: Exported): void;
}

export async function writeBundle(
  cluster: Cluster,
  { path, version, onLine, check, ...options }: BundleRequest,
): Promise<{ exported: Exported; bytes: number; sha256: string }> {
  const { settings, identity, nodes, nodeTimeoutMs, clock, machine } = cluster;
  const writer = await machine.createBundle(
    path,
    {
      format: FORMAT,
      version: VERSION,
      by: `seqctl/${version}`,
      madeAtMs: clock.wall(),
      cluster: identity.cluster,
      expectedCluster: settings.cluster,
      lane: settings.lane,
      context: settings.context,
      nodesFrom: settings.nodesFrom,
      nodeTimeoutMs: settings.nodeTimeoutMs,
      nodes: nodes.map(({ id, url }) => ({ id, url })),
      payloads: options.payloads,
    },
    secretsOf(cluster),
  );
  try {
    const exported = await exportBundle({
      ...options,
      nodes,
      limitMs: nodeTimeoutMs,
      clock,
      expectedCluster: identity.cluster,
      write(line) {
        if ('height' in line) onLine?.(line);
        return writer.write(line);
      },
    });
    check?.(exported);
    return { exported, ...(await writer.finish()) };
  } catch (error) {
    await writer.abandon();
    throw error;
  }
}

/**
 * Writes the lane's blocks above `floor` to a new file in the working directory, and returns its path. Throws unless a
 * quorum has answered for every height, because a reader of the bundle prints only what a quorum proves.
 */
export async function exportAboveGap(
  { lane, floor, head }: { lane: string; floor: Height; head: Height },
  { home, access, ...options }: { home: Cluster; access: LaneAccess } & Pick<BundleRequest, 'version' | 'signal'>,
): Promise<string> {
  const found = await findLane(access, lane);
  const identity = { cluster: found.cluster, lane };
  await using nodes = await openFound(access, found);
  const quorum = quorumOf(nodes.length);
  const stamp = new Date(home.clock.wall()).toISOString().replace(/[:.]/g, '-');
  const path = resolve(`seq-abandoned-${lane || 'default'}-${stamp}.bundle`);
  const saved = new Set<Height>();
  const onLine = ({ height, read, blocks, damaged }: BundleLine): void => {
    if (height > floor && read.length >= quorum && blocks.length + damaged.length > 0) saved.add(height);
  };
  const check = ({ view }: Exported): void => {
    if (saved.size >= head - floor && view.nodes.filter(({ admitted }) => admitted).length >= quorum) return;
    throw new SeqError({
      code: 'NO_QUORUM',
      exit: EXIT.noQuorum,
      message: `blocks ${floor + 1} to ${head} could not be exported, because too few nodes responded`,
      why: 'a gap is abandoned only after the blocks above it are saved',
      changed: 'nothing',
      next: [seq('status'), advice('then run the same command again, if necessary with a longer --node-timeout')],
      retryable: true,
    });
  };
  try {
    const cluster = { ...home, nodes, identity, settings: { ...home.settings, ...identity } };
    await writeBundle(cluster, { ...options, path, payloads: true, progress: () => undefined, onLine, check });
    return path;
  } catch (error) {
    if (!(error instanceof SeqError) || error.code !== 'OUTPUT_FAILED') throw error;
    throw amended(error, { next: [advice('run the same command in a writable directory with enough free space')] });
  }
}
