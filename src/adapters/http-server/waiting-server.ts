// The HTTP server of a sequencer that is waiting to start. It passes the liveness probe, so that no supervisor kills
// the process, and tells every other caller why it waits. The access rules are those of the real server.
import type { FastifyInstance } from 'fastify';
import { unavailable } from '../../core/routing/envelope.js';
import { health, sendLive, sendNotLeader } from './routes/health-routes.js';
import { DEFAULT_SERVER_BOUNDS } from './limits/bounds.js';
import { closeApp, createApp, listenOn } from './listener/listener.js';
import type { HttpServerOptions } from './server.js';
import { TokenAccess } from './auth/token-access.js';

export interface WaitingServerOptions extends Pick<
  HttpServerOptions,
  'listen' | 'admin' | 'tokens' | 'tls' | 'allowsAnonymous' | 'advertise'
> {
  id: string;
  /** Undefined for a process with `--lanes`. */
  lane: string | undefined;
  why(): string;
}

/** Throws SeqError PORT_IN_USE or HTTP_ADDRESS. */
export async function startWaitingServer(options: WaitingServerOptions): Promise<{ close(): Promise<void> }> {
  const access = new TokenAccess(options.tokens, () => options.lane);
  const apps: FastifyInstance[] = [];
  const close = async (): Promise<void> => {
    await Promise.all(apps.map((app) => closeApp(app, new AbortController(), DEFAULT_SERVER_BOUNDS.closeMs)));
  };
  try {
    for (const listen of options.admin ? [options.listen, options.admin] : [options.listen]) {
      const app = createApp(
        { ...options, listen },
        access,
        DEFAULT_SERVER_BOUNDS,
        listen === options.listen ? 'main' : 'admin',
      );
      apps.push(app);
      addRoutes(app, options);
      await listenOn(app, listen, options.tls !== undefined);
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { close };
}

function addRoutes(app: FastifyInstance, options: WaitingServerOptions): void {
  const { id } = options;
  app.addHook('onRequest', (request, reply, done) => {
    // A request that met this server's end on a reused connection would have an unknown outcome.
    reply.header('connection', 'close');
    if (!request.is404) return done();
    done(unavailable('NO_LEADER', `${id} is waiting to start; /readyz has the reason`, 'ask another sequencer'));
  });
  app.get('/livez', async (_request, reply) => sendLive(reply, 0, DEFAULT_SERVER_BOUNDS.loopAgeLimitMs));
  app.get('/readyz', async (_request, reply) =>
    health(reply, false, { ready: false, why: options.why(), lanes: undefined, replay: undefined }),
  );
  app.get('/leader', async (_request, reply) => sendNotLeader(reply, id, null));
}
