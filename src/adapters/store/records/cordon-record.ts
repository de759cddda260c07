// The store's copy of its sequencer's cordon mark (format/heartbeat/cordon.ts), which outlives the data of the nodes.
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { META, written } from '../chain-file.js';
import { laneFile, type Environment } from '../lmdb/environment.js';

/** '' if there is no mark, or if the store ran under another id when it got the mark. */
export function readCordonRecord(environment: Environment, id: string): string {
  const record = laneFile(environment, DEFAULT_LANE).meta.get(META.cordon)?.toString() ?? '';
  return record.startsWith(`${id} `) ? record.slice(id.length + 1) : '';
}

/** Resolves when the record is synced. Throws STORE_WRITE_FAILED. */
export async function writeCordonRecord(
  environment: Environment,
  dir: string,
  id: string,
  mark: string,
): Promise<void> {
  await written(dir, laneFile(environment, DEFAULT_LANE).meta.put(META.cordon, Buffer.from(`${id} ${mark}`)));
}
