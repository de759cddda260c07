// Summarises the probes that a sequencer makes for its timeline into its own view of each node. A command sees the
// nodes only for a moment, and over other routes. Pure.
import { REPORT_WINDOW_MS, type NodeLink } from '../../format/heartbeat/host-reports.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import { describeUnknown } from '../../protocol/no-answer.js';
import { refusalText } from '../../protocol/refusals.js';
import { serverOf, type NodeView } from '../../protocol/types.js';

/** Less than this is normal, and is reported as 0. */
const MIN = { probes: 5, failures: 3, failingMs: 8000, resets: 3, restarts: 2, rttMs: 50, commandPercent: 10 };
/** The round trip and the server's load cover only the latest probes, so that they follow a change quickly. */
const LATEST_PROBES = 9;
const SLOW_PROBES = { minMs: 100, minCount: 3 };
const MIN_MEASURED_MS = 4000;
const CLEAR_AFTER_MS = 8000;
const MAX_ERROR_LENGTH = 100;

interface Sample {
  at: number;
  /** '' for a successful probe. */
  error: string;
  rttMs: number;
  generation: number;
  server: Pick<NodeView, 'runId' | 'info'> | undefined;
}

export class LinkWatch {
  private readonly samples = new Map<string, Sample[]>();

  /** `generation` is the node's `connectionGeneration`. `blockedMs` is how long this process did not run meanwhile. */
  record({ id, reply, rttMs, firstTry = '' }: NodeProbe, at: number, generation: number, blockedMs: number): void {
    const sample: Sample = {
      at,
      generation,
      error: firstTry,
      rttMs: Math.max(0, (rttMs ?? 0) - blockedMs),
      server: undefined,
    };
    if (reply.outcome === 'accepted') sample.server = { runId: reply.value.runId, info: reply.value.info };
    else sample.error = reply.outcome === 'unknown' ? describeUnknown(reply) : refusalText(reply);
    const recent = this.samples.get(id)?.filter((one) => at - one.at < REPORT_WINDOW_MS) ?? [];
    this.samples.set(id, [...recent, sample]);
  }

  /** Undefined when nothing is unusual. */
  report(nodes: readonly string[]): NodeLink[] | undefined {
    const links = nodes.flatMap((node) => summarizeLink(node, this.samples.get(node) ?? []) ?? []);
    return links.length === 0 ? undefined : links;
  }
}

function summarizeLink(node: string, all: readonly Sample[]): NodeLink | undefined {
  // A backup changes the replication id without a restart, and a replica shows no id at all.
  const restarts = all
    .filter(({ server }) => server?.runId)
    .filter(({ server }, i, named) => i > 0 && serverOf(server!.runId) !== serverOf(named[i - 1]!.server!.runId));
  // A restart explains the failures before it, and resets the server's counters.
  const samples = all.filter(({ at }) => at >= (restarts.at(-1)?.at ?? -Infinity));
  const countIfOngoing = (events: readonly Sample[], min: number): number =>
    events.length >= min && all.at(-1)!.at - events.at(-1)!.at < CLEAR_AFTER_MS ? events.length : 0;
  const failed = samples.filter(({ error }) => error !== '');
  const hasLasted = failed.length > 0 && failed.at(-1)!.at - failed[0]!.at >= MIN.failingMs;
  const failures = hasLasted ? countIfOngoing(failed, MIN.failures) : 0;
  const resets = samples.filter(
    ({ error, generation }, i) =>
      error === '' && samples[i - 1]?.error === '' && generation !== samples[i - 1]!.generation,
  );
  const answered = samples.filter(({ server }) => server).slice(-LATEST_PROBES);
  const roundTripsMs = answered.map(({ rttMs }) => Math.round(rttMs)).sort((a, b) => a - b);
  const slow = samples.filter(({ server, rttMs }) => server && rttMs >= SLOW_PROBES.minMs);
  const slowProbes = countIfOngoing(slow, SLOW_PROBES.minCount);
  const link: NodeLink = {
    node,
    probes: samples.length,
    failures,
    error: failures === 0 ? '' : failed.at(-1)!.error.slice(0, MAX_ERROR_LENGTH),
    rttMs: answered.length < MIN.probes ? 0 : roundTripsMs[Math.floor(answered.length / 2)]!,
    slowProbes,
    resets: countIfOngoing(resets, MIN.resets),
    restarts: restarts.length < MIN.restarts ? 0 : restarts.length,
    ...measureServer(answered),
  };
  const isUnusual = failures + slowProbes + link.resets + link.restarts + link.commandPercent > 0;
  return isUnusual || link.rttMs >= MIN.rttMs ? link : undefined;
}

function measureServer(answered: readonly Sample[]): Pick<NodeLink, 'cpuPercent' | 'command' | 'commandPercent'> {
  const load = { cpuPercent: 0, command: '', commandPercent: 0 };
  const first = answered[0];
  const last = answered.at(-1);
  if (!first || !last || last.at - first.at < MIN_MEASURED_MS) return load;
  const growth = (field: string): number =>
    Math.max(0, Number(last.server!.info[field]) - Number(first.server!.info[field] ?? 0)) || 0;
  const percentOf = (ms: number): number => Math.min(100, Math.round((100 * ms) / (last.at - first.at)));
  load.cpuPercent = percentOf(1000 * (growth('used_cpu_sys') + growth('used_cpu_user')));
  for (const field of Object.keys(last.server!.info).filter((name) => name.startsWith('usec_'))) {
    const percent = percentOf(growth(field) / 1000);
    if (percent < Math.max(MIN.commandPercent, load.commandPercent)) continue;
    load.command = field.slice('usec_'.length);
    load.commandPercent = percent;
  }
  return load;
}
