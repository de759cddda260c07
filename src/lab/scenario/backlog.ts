// Fills the queue of the lab's leader faster than its blocks can empty it.
import { setMaxListeners } from 'node:events';
import { sendToRoute } from '../../core/sequencer-api/call-route.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { find } from '../act.js';
import { getJson } from '../http-get.js';
import { DEFAULT_LIMITS } from '../../core/timings/config.js';
import { pause } from '../../core/base/pause.js';
import { systemClock } from '../../core/base/system-clock.js';
import { hasBacklog, makeHealthy, waitForView } from './baseline.js';
import { CALL_TIMEOUT_MS, type RunningLab } from './running-lab.js';

/** With the default block size, their requests just fit into the memory that a sequencer allows for a lane. */
const CALLERS = 60;
const RETRY_MS = 1000;
const SUBMIT_LIMITS = { timeoutMs: 60_000, connectMs: CALL_TIMEOUT_MS };

/** Resolves when `seq status` reports the backlog. The callers then leave, and their items stay in the queue. */
export async function buildBacklog(lab: RunningLab): Promise<{ view: ClusterView; itemBytes: number }> {
  const { leader } = await makeHealthy(lab);
  const { port } = find(lab.state, leader!.id);
  const status = await getJson(port, 'getStatus', CALL_TIMEOUT_MS);
  const { maxBlockBytes } = (status?.['limits'] ?? DEFAULT_LIMITS) as { maxBlockBytes: number };
  // Two such items do not fit into one block.
  const body = Buffer.alloc(Math.ceil(maxBlockBytes / 2), 'backlog ');
  const staged = new AbortController();
  const { signal } = staged;
  setMaxListeners(0, signal);
  const call = { url: `http://127.0.0.1:${port}`, body, signal };
  const callers = Array.from({ length: CALLERS }, async () => {
    while (!signal.aborted) {
      await sendToRoute('submit', { ...call, ...SUBMIT_LIMITS });
      await pause(systemClock, RETRY_MS, signal);
    }
  });
  lab.report(`submitting large items to ${leader!.id}; waiting until the backlog has lasted ten seconds`);
  try {
    return { view: await waitForView(lab, 'build up a backlog', hasBacklog), itemBytes: body.length };
  } finally {
    staged.abort();
    await Promise.all(callers);
  }
}
