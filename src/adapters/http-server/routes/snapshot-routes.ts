// A lane's snapshots over HTTP (docs/HTTP.md): a caller takes one, and a new sequencer or a backup downloads one.
import { Readable } from 'node:stream';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { EXIT, SeqError } from '../../../core/errors/errors.js';
import type { SequencerApi } from '../../../core/ports/ports.js';
import type { SnapshotSource } from '../../../core/ports/snapshots.js';
import { presentBody } from '../../../core/format/http/present-body.js';
import { digestOfSnapshot, heightOfSnapshot, noSnapshots } from '../../../core/format/chain/snapshot.js';
import type { LaneDirectory } from '../../../core/host/directory.js';
import { failureFrom, HttpError, unavailable } from '../../../core/routing/envelope.js';
import { RequestParameters } from '../request-parameters.js';
import { findStoredSnapshots } from '../feed/stored-feed.js';

/** Each download keeps a thread of the process busy now and then, and the store's syncs need those threads. */
const MOST_DOWNLOADS = 8;

export interface SnapshotRouteOptions {
  apiOf(request: FastifyRequest): SequencerApi;
  directory: LaneDirectory;
  prefix: string;
  authorize(request: FastifyRequest): void;
  /** A reader that takes nothing for this long is dropped. */
  stallMs: number;
}

export function snapshotRoutes(app: FastifyInstance, options: SnapshotRouteOptions): void {
  const { apiOf, directory, prefix, authorize, stallMs } = options;
  const path = `${prefix}/snapshots`;
  let downloads = 0;

  async function sourceOf(request: FastifyRequest): Promise<SnapshotSource | undefined> {
    return (await findStoredSnapshots(request, directory)) ?? apiOf(request).snapshots;
  }

  /** Only an id that the lane gives out ever reaches the disk. */
  async function wanted(
    request: FastifyRequest,
    route: 'getManifest' | 'downloadSnapshot',
  ): Promise<{ snapshots: SnapshotSource; id: string }> {
    const snapshots = await sourceOf(request);
    const id = new RequestParameters(request, route).get('id');
    if (snapshots && (await snapshots.list()).includes(id)) return { snapshots, id };
    throw new HttpError({
      status: 404,
      code: 'NOT_FOUND',
      message: 'this sequencer has no such snapshot',
      why:
        'newer snapshots have replaced that snapshot, or the application state in it may differ from ' +
        'that of other sequencers',
      next: ['GET /v1/snapshots lists the available snapshots'],
      retryable: false,
    });
  }

  app.get(path, async (request) => {
    const ids = (await (await sourceOf(request))?.list()) ?? [];
    const snapshots = ids.map((id) => ({ id, height: heightOfSnapshot(id), digest: digestOfSnapshot(id) }));
    return presentBody('Snapshots', { snapshots });
  });

  app.post(path, async (request) => {
    const { snapshots } = apiOf(request);
    try {
      if (snapshots === undefined) throw noSnapshots('this sequencer runs no child process');
      const { id, height, files, bytes, version } = await snapshots.take();
      return presentBody('TakenSnapshot', { id, height, files, bytes, version, digest: digestOfSnapshot(id) });
    } catch (error) {
      if (!(error instanceof SeqError)) throw error;
      const failure = { ...failureFrom(error), facts: { changed: error.changed } };
      throw new HttpError(error.exit === EXIT.precondition ? { ...failure, status: 409 } : failure);
    }
  });

  app.get(`${path}/:id`, async (request, reply) => {
    const { snapshots, id } = await wanted(request, 'getManifest');
    return reply.type('application/json').send(await snapshots.manifest(id).catch(asOwnFault));
  });

  app.get(`${path}/:id/content`, { exposeHeadRoute: false }, async (request, reply) => {
    const { snapshots, id } = await wanted(request, 'downloadSnapshot');
    if (downloads >= MOST_DOWNLOADS)
      throw unavailable(
        'BUSY',
        'too many snapshots are being downloaded',
        'more concurrent downloads would slow down commits',
      );
    downloads++;
    const chunks = whileAllowed(snapshots.content(id), () => authorize(request));
    const content = Readable.from(chunks, { objectMode: false }).once('close', () => downloads--);
    reply.raw.setTimeout(stallMs, () => reply.raw.destroy());
    return reply.type('application/octet-stream').send(content);
  });
}

async function* whileAllowed<T>(chunks: AsyncIterable<T>, authorize: () => void): AsyncIterable<T> {
  for await (const chunk of chunks) {
    authorize();
    yield chunk;
  }
}

function asOwnFault(error: unknown): never {
  throw new HttpError({ ...failureFrom(error), status: 500 });
}
