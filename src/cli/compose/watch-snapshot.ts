// The file that the key `o` of `seq watch` saves.
import { writeFile } from 'node:fs/promises';
import type { Aim } from '../../core/errors/step-lines.js';
import { envelope } from '../present/envelope.js';
import type { Data } from '../output/outputs.js';

/** Writes a new file in the current directory, and returns its name. */
export async function saveWatchSnapshot(data: Data<'watch.snapshot'>, aim: Aim): Promise<string> {
  const at = new Date().toISOString();
  const path = `seq-watch-${at.replace(/[:.]/g, '-')}.json`;
  const meta = { context: null, at, durationMs: 0, nodesAsked: 0, nodesAnswered: 0, quorum: 0 };
  const document = envelope('watch.snapshot', meta, { result: { data }, aim });
  await writeFile(path, `${JSON.stringify(document, null, 2)}\n`, { flag: 'wx', mode: 0o600 });
  return path;
}
