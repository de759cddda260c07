// The steps that the tests of recorded clusters share: restore one, migrate it as docs/UPGRADING.md says, verify it.
import { expect } from 'vitest';
import { FIRST } from '../../scripts/releases.mjs';
import { FORMAT_LEVEL } from '../../src/core/format/versions/level.js';
import { root } from '../support/spawn-seq.js';
import { unpack } from './data.js';
import { restoreNodes, type NodeDump } from './node-dump.js';
import { PATIENT, type Stage } from './stage.js';

interface RecordedCluster {
  home: string;
  nodes: NodeDump[];
}

/** The first release stored no membership. These are the settings with which it was recorded. */
const ADOPTION = [
  '--adopt-nodes',
  '--dedup-window',
  '876000h',
  '--dedup-items',
  '1000000',
  '--max-block-bytes',
  '1MiB',
];

export async function restoreCluster(stage: Stage, commit: string, name: string, data: RecordedCluster): Promise<void> {
  const renamed = await restoreNodes(data.nodes, stage.servers);
  await unpack(commit, name, stage.home, [[data.home, stage.home], ...renamed]);
}

/** A configuration of level 1 does not name its level. */
export function recordedLevel({ nodes }: RecordedCluster): number {
  return Number(/ format=(\d+) /.exec(JSON.stringify(nodes))?.[1] ?? 1);
}

/** Runs `seq cluster upgrade` only where it is needed, so that data of the current level must open without it. */
export async function migrateCluster(
  stage: Stage,
  commit: string,
  data: RecordedCluster,
  laneFlags: string[] = [],
): Promise<void> {
  if (recordedLevel(data) === FORMAT_LEVEL) return;
  const adoption = commit === FIRST ? ADOPTION : [];
  await stage.succeed(root, ['cluster', 'upgrade', '--yes', ...adoption, ...laneFlags, ...PATIENT]);
}

/** `lanes` has '' for the default lane. */
export async function expectVerified(stage: Stage, lanes: string[]): Promise<void> {
  for (const lane of lanes) {
    const args = ['stream', 'verify', ...(lane === '' ? [] : ['--lane', lane]), ...PATIENT, '-o', 'json'];
    expect(JSON.parse(await stage.succeed(root, args)).data, lane).toMatchObject({ violations: [] });
  }
}
