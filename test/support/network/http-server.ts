// The shipped HTTP server in front of a sequencer that a test makes, without a host around it.
import type { LaneDirectory } from '../../../src/core/host/directory.js';
import type { SequencerApi } from '../../../src/core/ports/ports.js';
import * as shipped from '../../../src/adapters/http-server/server.js';

export type { HttpServer } from '../../../src/adapters/http-server/server.js';

export interface HttpServerOptions extends Omit<shipped.HttpServerOptions, 'lanes'> {
  api: SequencerApi;
  maxBlockBytes: number;
}

export function startHttpServer({ api, maxBlockBytes, ...options }: HttpServerOptions): Promise<shipped.HttpServer> {
  return shipped.startHttpServer({ ...options, lanes: { ...directoryOf([api], maxBlockBytes), only: api } });
}

/** The lanes of a process of a fleet. The first one says who the process is. */
export function directoryOf(apis: readonly SequencerApi[], maxBlockBytes = 1024): LaneDirectory {
  const all = () => apis.map((api) => ({ name: api.status().lane, api }));
  const list = () => all().filter(({ name }) => name !== '');
  return {
    status: () => apis[0]!.status(),
    get: (lane) => all().find(({ name }) => name === lane)?.api,
    list,
    maxBlockBytes: () => maxBlockBytes,
    wanted: (fits) => list().filter(({ name }) => fits?.(name) ?? true).length,
    failed: () => 0,
    isListed: () => true,
    isClosed: () => false,
  };
}
