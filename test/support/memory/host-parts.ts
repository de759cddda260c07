// The settings and ports with which the simulator and the virtual clusters run the shipped host (src/core/host).
import type { Limits, Timing } from '../../../src/core/timings/config.js';
import type { SeqEvent } from '../../../src/core/ports/events.js';
import type { HostSettings, LanePorts } from '../../../src/core/host/ports.js';
import type { HostLog } from '../../../src/core/ports/log.js';
import { batchProducer } from '../../../src/core/child/batch.js';
import type { AgreedSettings } from '../../../src/core/protocol/configuration.js';
import { settingsFrom } from '../../../src/core/protocol/open-settings.js';

export function hostSettings(
  given: { id: string; timing: Timing; retention: HostSettings['retention'] } & Partial<HostSettings>,
): HostSettings {
  return {
    version: 'test',
    pid: 1,
    hostname: given.id,
    lanes: '',
    capacity: 1,
    drainTimeoutMs: 5000,
    priority: 0,
    eager: false,
    rests: false,
    readmit: true,
    seeksNodes: true,
    producer: '',
    adoptProducer: false,
    chosen: {},
    peers: [],
    ...given,
  };
}

export function lanePorts(given: Pick<LanePorts, 'clock' | 'random'> & Partial<LanePorts>): LanePorts {
  return { makeProducer: batchProducer, facts: {}, ...given };
}

export function agreedOn({ maxBlockBytes }: Pick<Limits, 'maxBlockBytes'>): AgreedSettings {
  return { ...settingsFrom({}), maxBlockBytes };
}

export function logOfEvents(
  tell: (lane: string, event: SeqEvent) => void,
  line: HostLog['line'] = () => undefined,
): HostLog {
  return { event: (event) => tell('', event), laneEvent: tell, line };
}

/** An HTTP server that only has an address: simulated clients call the sequencers themselves. */
export function serverAt(url: string) {
  const callers = () => ({ submissions: 0, readers: 0 });
  return async () => ({ url, callers, observe() {}, quietMs: () => Infinity, async close() {} });
}
