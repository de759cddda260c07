// `GET /v1/lanes`: the lanes that this process runs, and on request those of the whole cluster.
import type { FastifyInstance } from 'fastify';
import { SeqError } from '../../../core/errors/errors.js';
import { hasEnded, type LaneEntry } from '../../../core/fleet/entries.js';
import { lanePattern } from '../../../core/fleet/pattern.js';
import type { Body } from '../../../core/format/http/bodies.js';
import { presentBody } from '../../../core/format/http/present-body.js';
import type { LaneDirectory, LanePageRequest } from '../../../core/host/directory.js';
import { malformed, unavailable } from '../../../core/routing/envelope.js';
import { storedRows, type ReadableLanes } from '../lanes.js';
import { RequestParameters } from '../request-parameters.js';

type Fits = ReturnType<ReadableLanes>;
type ClusterRow = NonNullable<Body<'Lanes'>['cluster']>[number];

export function laneListRoute(app: FastifyInstance, directory: LaneDirectory, readable: ReadableLanes): void {
  app.get('/v1/lanes', async (request) => {
    const fits = readable(request);
    const parameters = new RequestParameters(request, 'listLanes');
    const pageRequest = pageRequestOf(parameters, fits);
    if (pageRequest) return presentBody('Lanes', await readPage(directory, pageRequest));
    return presentBody('Lanes', {
      wanted: directory.wanted(fits),
      lanes: runningRows(directory, fits),
      // A part of them would pass for all that the store has.
      stored: fits === undefined ? storedRows(directory) : undefined,
      cluster: parameters.get('scope') === 'cluster' ? openRows(directory, fits) : undefined,
      next: undefined,
    });
  });
}

function pageRequestOf(parameters: RequestParameters<'listLanes'>, readable: Fits): LanePageRequest | undefined {
  const match = parameters.get('match');
  const after = parameters.get('after');
  const includesRemoved = parameters.get('removed') ?? false;
  if (match === undefined && after === undefined && !includesRemoved) return undefined;
  try {
    const matches = lanePattern(match ?? '*');
    return { after: after ?? '', includesRemoved, fits: (lane) => matches(lane) && (readable?.(lane) ?? true) };
  } catch (error) {
    throw error instanceof SeqError ? malformed(error.message, error.why, ['GET /v1/lanes?match=tile-*']) : error;
  }
}

async function readPage(directory: LaneDirectory, request: LanePageRequest): Promise<Body<'Lanes'>> {
  const catalog = directory.admin?.catalog;
  if (catalog === undefined) throw notAFleet();
  const { entries, hasMore } = await catalog.page(request).catch((error: unknown) => {
    throw error instanceof SeqError ? unavailable(error.code, error.message, error.why) : error;
  });
  const names = new Set(entries.map(({ name }) => name));
  const isOnPage = (lane: string): boolean => names.has(lane);
  return {
    wanted: directory.wanted(isOnPage),
    lanes: runningRows(directory, isOnPage),
    stored: undefined,
    cluster: entries.map(clusterRow),
    next: hasMore ? entries.at(-1)!.name : null,
  };
}

function runningRows(directory: LaneDirectory, fits: Fits): Body<'Lanes'>['lanes'] {
  const shown = directory.list().filter(({ name }) => fits?.(name) ?? true);
  return shown.map(({ name, api }) => {
    const { role, epoch, fence, height, leader, ready, why } = api.status();
    return { lane: name, role, epoch, fence, height, leader: leader?.id ?? null, ready, why };
  });
}

function openRows(directory: LaneDirectory, fits: Fits): ClusterRow[] {
  if (directory.only) throw notAFleet();
  const entries = directory.isListed() ? directory.entries?.() : undefined;
  if (entries === undefined)
    throw unavailable('STATE_NOT_READY', 'the list of lanes is unknown', 'this process has not read the lane registry');
  return [...entries.values()]
    .filter(({ name, state }) => state === 'open' && (fits?.(name) ?? true))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(clusterRow);
}

function clusterRow(entry: LaneEntry): ClusterRow {
  return {
    lane: entry.name,
    group: entry.group ?? null,
    movingFrom: entry.movingFrom,
    removed: hasEnded(entry) || undefined,
    purged: entry.purge !== undefined || undefined,
    finalHeight: entry.finalBlock?.height,
  };
}

function notAFleet(): Error {
  return malformed('this process runs one lane', 'only a process with --lanes lists all lanes');
}
