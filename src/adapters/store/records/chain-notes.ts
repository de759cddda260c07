// What a chain notes beside its blocks: its agreed settings, who led each epoch, and the term log. Nobody waits for
// these writes. A disk that fails is reported by the next append.
import { parseObject } from '../../../core/net/http-answer.js';
import type { EarlierWindow } from '../../../core/ports/store-folder.js';
import { mergeWindows, windowsEndedBy } from '../../../core/format/chain/earlier-windows.js';
import { configurationText, parseConfiguration, type Configuration } from '../../../core/protocol/configuration.js';
import { isWorthKeeping } from '../../../core/protocol/provenance.js';
import type { Epoch, Height, StoredLogName } from '../../../core/protocol/types.js';
import { META, commitReason, type ChainFile } from '../chain-file.js';

export interface NotedLeader {
  id: string;
  height: Height;
}

const LOG_KEYS: Record<StoredLogName, Buffer> = {
  terms: Buffer.from('term log'),
  events: Buffer.from('event log'),
  standbys: Buffer.from('standbys'),
  sources: Buffer.from('sources'),
  backups: Buffer.from('backup writers'),
  scrub: Buffer.from('scrub'),
};
const leaderKey = (epoch: Epoch): Buffer => Buffer.from(`leader ${epoch}`);

/** False: the settings that the chain has already are as good. */
export function noteSettings(file: ChainFile, configuration: Configuration): boolean {
  const { meta } = file;
  const from = meta.get(META.config)?.toString();
  const kept = parseConfiguration(from ?? '');
  if (kept !== null && !isWorthKeeping(configuration, kept)) return false;
  const to = configurationText(configuration);
  const ended = windowsEndedBy({ from, to, atMs: Date.now() });
  if (ended.length > 0) {
    const windows = mergeWindows(readEarlierWindows(file), ended);
    meta.put(META.earlierWindows, Buffer.from(JSON.stringify({ windows }))).catch(commitReason);
  }
  meta.put(META.config, Buffer.from(to)).catch(commitReason);
  return true;
}

export function readEarlierWindows({ meta }: ChainFile): EarlierWindow[] | undefined {
  const bytes = meta.get(META.earlierWindows);
  const { windows } = (bytes && parseObject(bytes)) ?? {};
  return Array.isArray(windows) ? (windows as EarlierWindow[]) : undefined;
}

export function noteLeader({ meta }: ChainFile, epoch: Epoch, { id, height }: NotedLeader): void {
  meta.put(leaderKey(epoch), Buffer.from(`${height} ${id}`)).catch(commitReason);
}

export function readLeader({ meta }: ChainFile, epoch: Epoch): NotedLeader | undefined {
  const [, height, id] = /^(\d+) ([\w.-]+)$/.exec(meta.get(leaderKey(epoch))?.toString() ?? '') ?? [];
  return id === undefined ? undefined : { id, height: Number(height) };
}

export function saveLog({ meta }: ChainFile, log: StoredLogName, text: string): void {
  meta.put(LOG_KEYS[log], Buffer.from(text)).catch(commitReason);
}

export function readLog({ meta }: ChainFile, log: StoredLogName): string {
  return meta.get(LOG_KEYS[log])?.toString() ?? '';
}
