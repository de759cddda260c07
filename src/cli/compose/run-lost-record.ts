// `seq run --again` on a store without a usable record. The nodes may still have the settings of its sequencer.
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { readRunRecordFile } from '../../adapters/store/records/run-record-file.js';
import { closingAll } from '../../core/base/disposable.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { amended, SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import { MOST_KEYS_JUDGED } from '../../core/fleet/lanes-held.js';
import { summariesIn, type SettingsSummary } from '../../core/format/node-records/settings-summary.js';
import { askAll } from '../../core/nodes/ask-all.js';
import { laneOf, withLanePorts, type LaneNodes } from '../../core/nodes/discovery/mistaken-init.js';
import { reconstructStart } from '../../core/nodes/records/reconstructed-start.js';
import type { Surroundings } from '../cluster/settings.js';
import { setting } from '../config/settings.js';
import { listedTimeoutMs, openListedNodes } from './listed-nodes.js';
import { thisMachine } from './machine.js';
import { reportBadSettings } from './run-report.js';

const MAX_SEARCHED_LANES = 64;

/** Adds the complete start to NO_LAST_START, and reports the refusal, so that `status` stops advising `--again`. */
export async function explainLostRecord(error: unknown, around: Surroundings): Promise<unknown> {
  const dir = setting(around.sources, 'store').value;
  if (!(error instanceof SeqError) || error.code !== 'NO_LAST_START' || dir === '') return error;
  const store = resolve(dir);
  if (!isRecordLost(store)) return error;
  let summary: SettingsSummary | undefined;
  try {
    const limitMs = listedTimeoutMs(around.clusterSettings());
    await using nodes = closingAll(await openListedNodes(around, thisMachine));
    summary = await findSummary({ nodes, limitMs, clock: thisMachine.clock }, store);
  } catch (failure) {
    if (!(failure instanceof SeqError)) throw failure;
    const ask = advice('to see the flags that the nodes know, repeat this command with -c CONTEXT or --node URL');
    return amended(error, { next: [...error.steps, ask] });
  }
  if (summary === undefined) return error;
  const { lane = DEFAULT_LANE, lanes = '' } = summary.settings;
  await reportBadSettings(error, {
    sources: { ...around.sources, flags: { id: summary.id, store, lanes } },
    clusterSettings: () => ({ ...around.clusterSettings(), lane }),
  });
  return amended(error, { next: [reconstructStart(summary, store)] });
}

/** A record that this user may not read or execute still works for its owner. */
function isRecordLost(store: string): boolean {
  try {
    const distrust = readRunRecordFile(store)?.distrust;
    return distrust !== 'other-user' && distrust !== 'exposed';
  } catch {
    return false;
  }
}

/** The advised command names no lane, so the other lanes are searched too. */
async function findSummary(at: LaneNodes, store: string): Promise<SettingsSummary | undefined> {
  const scans = await Promise.all(at.nodes.map(async (node) => node.scanLanes?.(at.limitMs, MOST_KEYS_JUDGED)));
  const named = scans.flatMap((scan) => (scan?.outcome === 'accepted' ? scan.value.names : []));
  const nodes = at.nodes.filter((_, index) => scans[index]?.outcome !== 'unknown');
  for (const lane of [...new Set([laneOf(at), DEFAULT_LANE, ...named])].slice(0, MAX_SEARCHED_LANES)) {
    const replies = await withLanePorts({ nodes }, lane, (ports) =>
      askAll(ports, (port) => port.call({ script: 'inspect' }, at.limitMs), at),
    );
    const [newest] = summariesIn(replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : [])))
      .filter(({ launch }) => launch?.by === 'command' && launch.host === hostname() && launch.store === store)
      .sort((a, b) => a.ageMs - b.ageMs);
    if (newest !== undefined) return newest;
  }
  return undefined;
}
