// Makes a sequencer visible while it cannot start: by a report on the nodes, and by health checks on its HTTP ports.
import { resolve } from 'node:path';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import type { HostLog } from '../../core/ports/log.js';
import { summarizeStore } from '../../core/host/start/stored-chain.js';
import type { StartObstacle } from '../../core/host/start/ports.js';
import { StartReporter } from '../../core/host/start/start-reporter.js';
import type { ClusterSettings, Surroundings } from '../cluster/settings.js';
import { runIdentity, type RunIdentity, type RunSettings } from '../run/settings.js';
import { readStoreOrigin } from './deleted-store.js';
import { listedTimeoutMs, openListedNodes } from './listed-nodes.js';
import { thisMachine, type Machine } from './machine.js';
import type { RunMachine } from './run-machine.js';

export function createReporter(
  around: Surroundings,
  identity: RunIdentity,
  machine: Machine,
  log: Pick<HostLog, 'line'>,
): StartReporter {
  const cluster: ClusterSettings = around.clusterSettings();
  return new StartReporter(identity, {
    clock: machine.clock,
    log,
    timeoutMs: listedTimeoutMs(cluster),
    openListedNodes: () => openListedNodes(around, machine),
    async summarizeStore(listed) {
      const summary = await summarizeStore(cluster, identity, {
        readStore: await machine.storeReader(),
        scope: { listed },
      });
      if (summary.store === '') return summary;
      return { ...summary, store: resolve(summary.store), origin: readStoreOrigin(summary.store) };
    },
  });
}

/** A file that is missing after a reboot refuses the start too. A usage error is no attempt to start. */
export async function reportBadSettings(error: unknown, around: Surroundings): Promise<void> {
  if (!(error instanceof SeqError) || error.exit === EXIT.usage) return;
  let reporter: StartReporter;
  try {
    reporter = createReporter(around, runIdentity(around.sources), thisMachine, { line: () => undefined });
  } catch {
    // The id itself is invalid.
    return;
  }
  await reporter.reportExit(error);
  await reporter.close();
}

/** Answers health checks from the first wait until the real server needs the ports. */
export class WaitingListener {
  private why = '';
  private server: Promise<{ close(): Promise<void> } | undefined> | undefined;

  constructor(
    private readonly settings: RunSettings,
    private readonly lane: string,
    private readonly machine: RunMachine,
  ) {}

  show({ message }: StartObstacle): void {
    const { id, listen, admin, allowsAnonymous, advertise, lanes, files } = this.settings;
    this.why = message;
    if (listen === null) return;
    // A port that is in use is tried again at the next wait. The real server reports it.
    this.server ??= this.machine
      .serveWhileWaiting?.({
        id,
        listen,
        allowsAnonymous,
        advertise,
        lane: lanes === '' ? this.lane : undefined,
        why: () => this.why,
        ...(admin && { admin }),
        ...(files.tokens && { tokens: () => files.tokens!.current() }),
        ...(files.certificate && { tls: files.certificate }),
      })
      .catch(() => (this.server = undefined));
  }

  async close(): Promise<void> {
    const server = await this.server;
    this.server = undefined;
    await server?.close();
  }
}
