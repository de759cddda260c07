// Compares what the sequencers of one cluster say about themselves: node lists, timing, limits, clocks, disk space
// (docs/PROTOCOL.md sections 2 and 10). Pure. A sequencer that says nothing about a subject is not compared in it.
import { advice, seq, type NextStep } from '../../base/steps.js';
import { remarksOn } from '../../format/child-report.js';
import { FORMAT_LEVEL } from '../../format/level.js';
import { factOf, type FactName } from '../../format/presence.js';
import { releasesOf, releasesText } from '../../format/skew.js';
import { producerText } from '../../protocol/producers.js';
import { newest } from '../../protocol/configuration.js';
import type { Presence } from '../../protocol/types.js';
import { wrongClockText } from '../../nodes/node-clocks.js';
import { ofCertificates } from './doctor-certificates.js';
import { ofDisk } from './doctor-disk.js';
import type { DoctorFinding, CheckedNode, Severity } from './doctor-finding.js';

const AHEAD_MS = 1000;

interface Seen {
  one: Presence;
  aheadMs: number;
}

export function ofSequencers(nodes: readonly CheckedNode[]): DoctorFinding[] {
  const seen = new Map<string, Seen>();
  for (const { view } of nodes) {
    if (view.outcome !== 'accepted') continue;
    for (const one of view.value.sequencers) {
      const aheadMs = (factOf(one, 'seenAtMs') ?? NaN) - view.value.timeMs;
      const known = seen.get(one.id);
      // Takes the smallest difference over all nodes. One node whose clock is behind would make every sequencer seem
      // ahead.
      seen.set(one.id, {
        one,
        aheadMs: Math.min(known?.aheadMs ?? Infinity, Number.isFinite(aheadMs) ? aheadMs : Infinity),
      });
    }
  }
  const all = [...seen.values()];
  const differ = (severity: Severity, what: string, of: (one: Presence) => string, fix: NextStep): DoctorFinding[] => {
    const groups = new Map<string, string[]>();
    for (const { one } of all) if (of(one) !== '') groups.set(of(one), [...(groups.get(of(one)) ?? []), one.id]);
    if (groups.size < 2) return [];
    return [
      {
        severity,
        check: 'sequencers',
        node: '',
        what: `${what}: ${[...groups].map(([value, ids]) => `${ids.join(', ')} with ${value}`).join('; ')}`,
        fix,
      },
    ];
  };
  const told =
    (words: [name: string, fact: FactName, unit: string][]) =>
    (one: Presence): string =>
      words
        .filter(([, fact]) => factOf(one, fact) !== undefined)
        .map(([name, fact, unit]) => `${name} ${String(factOf(one, fact))}${unit}`)
        .join(', ');
  return [
    ...differ(
      'WARN',
      'the sequencers use different lists of nodes',
      (one) => one.configDigest,
      advice('start every sequencer with the same --node list'),
    ),
    ...differ(
      'WARN',
      'the sequencers differ in timing settings',
      told([
        ['ttl', 'ttlMs', ' ms'],
        ['block time', 'blockTimeMs', ' ms'],
        ['node timeout', 'nodeTimeoutMs', ' ms'],
      ]),
      advice('start every sequencer with the same --ttl, --block-time and --node-timeout'),
    ),
    ...differ(
      'WARN',
      'the sequencers differ in their limits',
      told([
        ['largest block', 'maxBlockBytes', ' bytes'],
        ['retained', 'retainBlocks', ' blocks'],
        ['retained', 'retainBytes', ' bytes'],
      ]),
      advice(
        'restart the sequencers one by one with the same --retain-blocks and --retain-bytes, and without ' +
          '--max-block-bytes (use seq cluster set to change that limit)',
      ),
    ),
    ...differ(
      'WARN',
      'the sequencers use different producers (--producer) to build blocks',
      (one) => {
        const producer = factOf(one, 'producer');
        return producer === undefined ? '' : producerText(producer);
      },
      advice('start every sequencer of this lane with the same --producer'),
    ),
    ...ofReleases(nodes),
    ...ofProducer(nodes),
    ...all.flatMap(({ one }) => ofChild(one)),
    ...all.flatMap(({ one, aheadMs }) => ofClock(one, aheadMs)),
    ...ofCertificates(all.map(({ one }) => one)),
    ...all.flatMap(({ one }) => ofDisk(one, all.find((other) => other.one.role === 'leader')?.one)),
  ];
}

/** An upgrade that is under way: the sequencers differ in their release, or the format level is not raised yet. */
function ofReleases(nodes: readonly CheckedNode[]): DoctorFinding[] {
  const views = nodes.flatMap(({ view }) => (view.outcome === 'accepted' ? [view.value] : []));
  const sequencers = releasesOf(views).filter(({ version }) => version !== '');
  const about = { check: 'release', node: '' } as const;
  if (new Set(sequencers.map(({ version }) => version)).size > 1) {
    const what = `the sequencers run different releases: ${releasesText(sequencers)}`;
    return [{ ...about, severity: 'WARN', what, fix: advice('install the newest of these releases on every host') }];
  }
  const agreed = newest(...views.map(({ config }) => config))?.settings;
  const level = agreed?.level ?? 1;
  const known = sequencers[0]?.level;
  if (agreed === undefined || known === undefined || (known === level && known === FORMAT_LEVEL)) return [];
  if (known !== FORMAT_LEVEL) {
    const what = `the sequencers run ${releasesText(sequencers)}, which is not the release of this command`;
    return [{ ...about, severity: 'INFO', what, fix: advice('use one release for commands and sequencers') }];
  }
  const what = `the format level is ${level}, and every sequencer supports level ${known}`;
  return [{ ...about, severity: 'INFO', what, fix: seq('cluster upgrade', { 'dry-run': true }) }];
}

/** Has the lane agreed on a producer? Only a lane of an older version, or one that nobody has led yet, has not. */
function ofProducer(nodes: readonly CheckedNode[]): DoctorFinding[] {
  const shown = nodes.flatMap(({ view }) => (view.outcome === 'accepted' ? [view.value.config] : []));
  const agreed = newest(...shown)?.settings.producer;
  if (agreed !== '') return [];
  const what = 'this lane has no recorded --producer setting yet; the next leader records its own setting';
  return [
    {
      severity: 'INFO',
      check: 'sequencers',
      node: '',
      what,
      fix: advice('start a sequencer whose --producer matches the one recorded for this lane'),
    },
  ];
}

function ofChild(one: Presence): DoctorFinding[] {
  const about = { severity: 'INFO', check: 'sequencers', node: '', fix: null } as const;
  return remarksOn(one.id, factOf(one, 'child')).map((what) => ({ ...about, what }));
}

/** Uses the sequencer's own statement, which it measured. Without one, uses the time that its record states. */
function ofClock(one: Presence, aheadMs: number): DoctorFinding[] {
  const offMs = factOf(one, 'clockOffMs') ?? NaN;
  const isAhead = aheadMs > AHEAD_MS && aheadMs < Infinity;
  if (!Number.isFinite(offMs) && !isAhead) return [];
  const what = Number.isFinite(offMs)
    ? wrongClockText(`the clock of sequencer ${one.id}`, offMs)
    : `the clock of sequencer ${one.id} is ${Math.round(aheadMs)} ms or more ahead of every node's`;
  return [
    {
      severity: 'WARN',
      check: 'clock',
      node: '',
      what: `${what}; this affects its log and heartbeats, but not the timestamps of blocks`,
      fix: advice('chronyc tracking (on that host)'),
    },
  ];
}
