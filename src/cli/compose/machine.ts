// The machine on which a command runs: its time, its randomness, and its ways to nodes and stores. The rehearsal gives
// the commands another one, in memory (docs/PROOF.md). An adapter is loaded only when a command asks for it.
import type { BundleHead } from '../../adapters/bundle/format.js';
import type { BundleWriter } from '../../adapters/bundle/writer.js';
import type { RedisNodeOptions } from '../../adapters/redis/node.js';
import type { CertificateSource } from '../../core/net/certificates.js';
import type { Clock, NodePort, Random } from '../../core/ports/ports.js';
import type { StoreFolder, StoreReadOptions } from '../../core/ports/store-folder.js';
import { systemClock, systemRandom } from '../../core/base/system-clock.js';

export interface Machine {
  clock: Clock;
  random: Random;
  /** The function that opens a node. A node connects when it is first asked. */
  nodeOpener(): Promise<(options: RedisNodeOptions) => NodePort>;
  /** The function that reads a store's directory. It throws STORE_NOT_FOUND, STORE_FOREIGN or STORE_UNREADABLE. */
  storeReader(): Promise<(dir: string, options?: StoreReadOptions) => StoreFolder>;
  /** Starts a new bundle file, from which `secrets` are removed. Throws FILE_EXISTS or OUTPUT_FAILED. */
  createBundle(
    path: string,
    head: BundleHead,
    secrets: readonly string[],
  ): Promise<Pick<BundleWriter, 'write' | 'finish' | 'abandon'>>;
  /** Absent on a machine without DNS and TLS. */
  network?: {
    /** Waits for the first DNS answers for these node addresses, within a timeout of its own. */
    resolveNames(urls: readonly string[], signal?: AbortSignal): Promise<void>;
    /** Reconnects to the nodes whose names have moved, and returns those names. */
    followMovedNames(): Promise<string[]>;
    nodeCertificates(node: Omit<RedisNodeOptions, 'identity'>): Promise<CertificateSource[]>;
  };
}

export const thisMachine: Machine = {
  clock: systemClock,
  random: systemRandom,
  async nodeOpener() {
    const { RedisNode } = await import('../../adapters/redis/node.js');
    return (options) => new RedisNode(options);
  },
  storeReader: async () => (await import('../../adapters/store/lmdb-reader.js')).openStoreFolder,
  createBundle: async (...file) => (await import('../../adapters/bundle/writer.js')).BundleWriter.create(...file),
  network: {
    resolveNames: async (urls, signal) =>
      (await import('../../adapters/redis/follow-name.js')).resolveNames(urls, signal),
    followMovedNames: async () => (await import('../../adapters/redis/follow-name.js')).followMovedNames(),
    nodeCertificates: async (node) =>
      (await import('../../adapters/redis/node-certificates.js')).nodeCertificates(node),
  },
};
