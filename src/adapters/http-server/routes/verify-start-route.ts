// GET /v1/verify/start checks that this sequencer's own store would start again (docs/VERIFY.md).
import { setTimeout } from 'node:timers/promises';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { presentBody } from '../../../core/format/http/present-body.js';
import type { StartCheck } from '../../../core/ports/block-check.js';
import type { SequencerApi } from '../../../core/ports/ports.js';
import { unavailable } from '../../../core/routing/envelope.js';
import { RequestParameters } from '../request-parameters.js';

/** Large snapshots take longer than a caller waits. The caller is then told to ask again, and the check goes on. */
const MAX_WAIT_MS = 10_000;
/** A check that ends between two requests of such a caller keeps its result this long. */
const UNCOLLECTED_MS = 2000;

const sleep = (ms: number): Promise<undefined> => setTimeout(ms, undefined, { ref: false });

export function verifyStartRoute(
  app: FastifyInstance,
  prefix: string,
  apiOf: (request: FastifyRequest) => SequencerApi,
): void {
  /** Callers share the check that is under way for a lane, so their number does not raise the load. */
  const checks = new Map<string, Promise<StartCheck>>();

  function forget(key: string, check: Promise<StartCheck>): void {
    if (checks.get(key) === check) checks.delete(key);
  }

  function begin(key: string, api: SequencerApi, pages: boolean): Promise<StartCheck> {
    const check = checkStart(api, pages);
    void Promise.allSettled([check])
      .then(() => sleep(UNCOLLECTED_MS))
      .then(() => forget(key, check));
    return check;
  }

  app.get(`${prefix}/verify/start`, async (request) => {
    const api = apiOf(request);
    const { id, cluster, lane } = api.status();
    const pages = new RequestParameters(request, 'verifyStart').get('pages') === true;
    const key = `${cluster} ${lane} ${pages}`;
    const check = checks.getOrInsertComputed(key, () => begin(key, api, pages));
    const done = (await Promise.race([Promise.allSettled([check]), sleep(MAX_WAIT_MS)])) !== undefined;
    if (done) forget(key, check);
    const { snapshots, faults, replaced } = done ? await check : { snapshots: 0, faults: [], replaced: [] };
    return presentBody('StartCheck', { id, cluster, lane, done, snapshots, faults, replaced });
  });
}

async function checkStart(api: SequencerApi, pages: boolean): Promise<StartCheck> {
  try {
    if (api.checkStart === undefined) throw new Error('the store is closed');
    return await api.checkStart({ pages });
  } catch (error) {
    const { message, why } = error as Error & { why?: string };
    throw unavailable('STATE_NOT_READY', 'the store was not checked', why ? `${message}: ${why}` : message);
  }
}
