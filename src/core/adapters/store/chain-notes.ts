// What a chain notes beside its blocks: its agreed settings, and who led each epoch. Nobody waits for these writes. A
// disk that fails is reported by the next append.
import { configurationText, parseConfiguration, type Configuration } from '../../protocol/configuration.js';
import { isWorthKeeping } from '../../protocol/provenance.js';
import type { Epoch, Height } from '../../protocol/types.js';
import { META, commitReason, type ChainFile } from './chain-file.js';

export interface NotedLeader {
  id: string;
  height: Height;
}

const leaderKey = (epoch: Epoch): Buffer => Buffer.from(`leader ${epoch}`);

/** False: the settings that the chain has already are as good. */
export function noteSettings({ meta }: ChainFile, configuration: Configuration): boolean {
  const kept = parseConfiguration(meta.get(META.config)?.toString() ?? '');
  if (kept !== null && !isWorthKeeping(configuration, kept)) return false;
  meta.put(META.config, Buffer.from(configurationText(configuration))).catch(commitReason);
  return true;
}

export function noteLeader({ meta }: ChainFile, epoch: Epoch, { id, height }: NotedLeader): void {
  meta.put(leaderKey(epoch), Buffer.from(`${height} ${id}`)).catch(commitReason);
}

export function readLeader({ meta }: ChainFile, epoch: Epoch): NotedLeader | undefined {
  const [, height, id] = /^(\d+) ([\w.-]+)$/.exec(meta.get(leaderKey(epoch))?.toString() ?? '') ?? [];
  return id === undefined ? undefined : { id, height: Number(height) };
}
