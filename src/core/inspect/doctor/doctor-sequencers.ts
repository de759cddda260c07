// Compares what the sequencers of one cluster say about themselves: node lists, timing, limits, clocks
// (docs/PROTOCOL.md sections 2 and 10). Pure. A sequencer that says nothing about a subject is not compared in it.
import { advice, seq, type NextStep } from '../../errors/steps.js';
import { remarksOn } from '../../format/heartbeat/child-report.js';
import { agreedLevelOf, FORMAT_LEVEL } from '../../format/versions/level.js';
import { factOf, type FactName } from '../../format/heartbeat/presence.js';
import { releasesOf, releasesText } from '../../format/versions/skew.js';
import { producerText } from '../../protocol/producers.js';
import { newest } from '../../protocol/configuration.js';
import type { Presence } from '../../protocol/types.js';
import { wrongClockText } from '../../nodes/node-clocks.js';
import { describeDifference } from '../view/text/words.js';
import { heartbeatsOf, viewsOf, type CheckedNode, type DoctorObservation, type DoctorTopic } from './doctor-finding.js';
import type { Declarations } from '../view/findings/topic.js';

const FINDINGS = {
  SETTINGS_DRIFT: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'sequencers',
    explanation: {
      meaning:
        'Sequencers of one lane run with different timing or limits, so a failover changes how the lane ' + 'behaves.',
      causes: ['a flag was changed on only some of the sequencers'],
      todo: ['restart the sequencers one at a time with the same settings'],
    },
  },
  RELEASES_DIFFER: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'release',
    explanation: {
      meaning: 'The sequencers, or the sequencers and this command, run different releases of seq.',
      causes: ['an upgrade is in progress'],
      todo: ['install the same release on every host (docs/UPGRADING.md)'],
    },
  },
  UPGRADE_PENDING: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'release',
    explanation: {
      meaning: "The lane's format level is too low for this release to run or change the lane.",
      causes: [],
      todo: ['run `seq cluster upgrade --dry-run`'],
    },
  },
  PRODUCER_UNRECORDED: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'sequencers',
    explanation: {
      meaning: 'The lane has not recorded its --producer setting yet.',
      causes: ['no sequencer has led the lane yet'],
      todo: ['nothing; the next leader records its own setting'],
    },
  },
  CHILD_NOTE: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'sequencers',
    explanation: {
      meaning: 'A sequencer reports a problem of its child process, but still works.',
      causes: [],
      todo: ["read the sequencer's log"],
    },
  },
} satisfies Declarations;

type Found = DoctorObservation<keyof typeof FINDINGS>;

export const SEQUENCERS: DoctorTopic<typeof FINDINGS> = { findings: FINDINGS, rule: ofSequencers };

const AHEAD_MS = 1000;

function ofSequencers(nodes: readonly CheckedNode[]): Found[] {
  const all = heartbeatsOf(nodes);
  const differ = (code: Found['code'], what: string, of: (one: Presence) => string, fix: NextStep): Found[] => {
    const sides = describeDifference(all, of);
    return sides.length === 0 ? [] : [{ code, what: `${what}: ${sides.join('; ')}`, fix }];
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
      'CONFIG_DRIFT',
      'the sequencers use different lists of nodes',
      (one) => one.configDigest,
      advice('start every sequencer with the same --node list'),
    ),
    ...differ(
      'SETTINGS_DRIFT',
      'the sequencers differ in timing settings',
      told([
        ['ttl', 'ttlMs', ' ms'],
        ['block time', 'blockTimeMs', ' ms'],
        ['node timeout', 'nodeTimeoutMs', ' ms'],
      ]),
      advice('start every sequencer with the same --ttl, --block-time and --node-timeout'),
    ),
    ...differ(
      'SETTINGS_DRIFT',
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
      'CONFIG_DRIFT',
      'the sequencers use different producers (--producer) to build blocks',
      (one) => {
        const producer = factOf(one, 'producer');
        return producer === undefined ? '' : producerText(producer);
      },
      advice('start every sequencer of this lane with the same --producer'),
    ),
    ...ofReleases(nodes),
    ...ofProducer(nodes),
    ...all.flatMap(ofChild),
    ...all.flatMap((one) => ofClock(one, nodes)),
  ];
}

/** An upgrade that is under way: the format level is not raised yet, or the sequencers differ in their release. */
function ofReleases(nodes: readonly CheckedNode[]): Found[] {
  const views = viewsOf(nodes);
  const level = agreedLevelOf(views);
  const what = `the format level is ${level}, but this release needs level ${FORMAT_LEVEL}`;
  const isPending = level < FORMAT_LEVEL && views.some(({ config }) => config !== '');
  const pending: Found[] = isPending ? [{ code: 'UPGRADE_PENDING', what, fix: seq('cluster upgrade') }] : [];
  return [...pending, ...ofSequencerReleases(views)];
}

function ofSequencerReleases(views: ReturnType<typeof viewsOf>): Found[] {
  const sequencers = releasesOf(views).filter(({ version }) => version !== '');
  if (new Set(sequencers.map(({ version }) => version)).size > 1) {
    const what = `the sequencers run different releases: ${releasesText(sequencers)}`;
    return [{ code: 'RELEASES_DIFFER', what, fix: advice('install the newest of these releases on every host') }];
  }
  if ((sequencers[0]?.level ?? FORMAT_LEVEL) === FORMAT_LEVEL) return [];
  const what = `the sequencers run ${releasesText(sequencers)}, which is not the release of this command`;
  return [
    { code: 'RELEASES_DIFFER', severity: 'INFO', what, fix: advice('use one release for commands and sequencers') },
  ];
}

/** Has the lane agreed on a producer? Its next leader records one if it has not. */
function ofProducer(nodes: readonly CheckedNode[]): Found[] {
  const agreed = newest(...viewsOf(nodes).map(({ config }) => config))?.settings.producer;
  if (agreed !== '') return [];
  const what = 'this lane has no recorded --producer setting yet; the next leader records its own setting';
  return [
    {
      code: 'PRODUCER_UNRECORDED',
      what,
      fix: advice('start a sequencer whose --producer matches the one recorded for this lane'),
    },
  ];
}

function ofChild(one: Presence): Found[] {
  return remarksOn(one.id, factOf(one, 'child')).map((what) => ({ code: 'CHILD_NOTE', what, fix: null }));
}

/** Uses the sequencer's own statement, which it measured. Without one, uses the time that its record states. */
function ofClock(one: Presence, nodes: readonly CheckedNode[]): Found[] {
  const seenAt = (records: readonly Presence[]) =>
    factOf(
      records.find(({ id }) => id === one.id),
      'seenAtMs',
    ) ?? Infinity;
  // The smallest difference counts, because one node whose clock is behind would make every sequencer seem ahead.
  const aheadMs = Math.min(...viewsOf(nodes).map(({ sequencers, timeMs }) => seenAt(sequencers) - timeMs));
  const offMs = factOf(one, 'clockOffMs') ?? NaN;
  const isAhead = aheadMs > AHEAD_MS && aheadMs < Infinity;
  if (!Number.isFinite(offMs) && !isAhead) return [];
  const what = Number.isFinite(offMs)
    ? wrongClockText(`the clock of sequencer ${one.id}`, offMs)
    : `the clock of sequencer ${one.id} is ${Math.round(aheadMs)} ms or more ahead of every node's`;
  return [
    {
      code: 'CLOCK_OFF',
      what: `${what}; this affects its log and heartbeats, but not the timestamps of blocks`,
      fix: advice('chronyc tracking (on that host)'),
    },
  ];
}
