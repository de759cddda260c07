// What DNS and the network interfaces of this machine say about host names.
import { networkInterfaces } from 'node:os';
import { settledWithin } from '../base/pause.js';
import { systemClock } from '../base/system-clock.js';
import { resolver } from './resolver.js';

const LOOKUP_TIMEOUT_MS = 6000;

export async function resolveHost(host: string): Promise<string[] | undefined> {
  const lookup = resolver.resolve(host).catch(() => undefined);
  return (await settledWithin(systemClock, LOOKUP_TIMEOUT_MS, lookup))?.map(({ address }) => address);
}

export function ownAddresses(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
  } catch {
    // A sandbox may forbid the netlink socket that lists them.
    return [];
  }
}
