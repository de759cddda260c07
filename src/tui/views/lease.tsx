// Who leads a lane, and what it has committed. The overview shows the first facts of each page on one line.
import type { ReactNode } from 'react';
import { sequencerOf } from '../../core/protocol/types.js';
import { isMinCommitted } from '../../core/inspect/view/nodes/write-refusal.js';
import { Details, type Fact } from '../components/details.js';
import { Label, Line, type Tone } from '../components/label.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { divergenceFindings } from '../model/lane-events.js';
import type { Reading } from '../model/reading.js';
import { age, cut, widthOf } from '../text.js';

export const Lease = (): ReactNode => <Details title="LEASE" facts={leaseFacts(useReading())} />;
export const Chain = (): ReactNode => <Details title="CHAIN" facts={chainFacts(useReading())} />;
export const LeaseLine = (): ReactNode => <FactLine facts={leaseFacts(useReading())} />;
export const ChainLine = (): ReactNode => <FactLine facts={chainFacts(useReading())} />;

/** As many whole facts as fit. */
function FactLine({ facts }: { facts: Fact[] }): ReactNode {
  let room = useWatch().state.size.columns - 2;
  return (
    <Line>
      {facts.map(([name, value, { tone } = {}]) => {
        const text = cut(String(value), 30);
        if (text === '' || (room -= name.length + widthOf(text) + 3) < 0) return null;
        return (
          <Label key={name}>
            <Label tone="dim">{name}</Label> <Label tone={tone}>{`${text}  `}</Label>
          </Label>
        );
      })}
    </Line>
  );
}

/** `>` means that the state is older than the watch. */
function sinceText(start: { at: number; sinceStart: boolean } | null, now: number): string {
  return start === null ? '' : `${start.sinceStart ? '>' : ''}${age(now - start.at)}`;
}

function leaderFact({ cluster: { leader, leaderKnown, locksOnly }, lane }: Reading): Fact {
  if (leader) return ['leader', leader.id, { tone: 'bold', route: { view: 'sequencer', id: leader.id } }];
  if (leaderKnown) return ['leader', 'none', { tone: locksOnly ? 'dim' : 'CRIT' }];
  return ['leader', lane?.term ? `? (last: ${sequencerOf(lane.term.owner)})` : '?', { tone: 'UNKNOWN' }];
}

function leaseFacts(reading: Reading): Fact[] {
  const { leader, leaderKnown, configured, hold, handover, sequencers } = reading.cluster;
  const { term, elections, stepdowns, gone } = reading.lane!;
  const locks = leader?.nodes.length ?? (leaderKnown ? 0 : '?');
  const fullTtlMs = sequencers.find(({ id }) => id === leader?.id)?.ttlMs ?? null;
  return [
    leaderFact(reading),
    ['epoch', leader?.epoch ?? ''],
    ['locks', `${locks}/${configured}`, { tone: locks === configured ? 'plain' : 'WARN' }],
    ['HOLD', hold ? `${age(hold.ttlMs)} by ${hold.by} (${hold.reason})` : '', { tone: 'WARN' }],
    ['HANDOVER', handover ? `to ${handover.to}, ${age(handover.ttlMs)}` : '', { tone: 'WARN' }],
    ['ttl', leader ? `${age(leader.ttlMs)}/${age(fullTtlMs)}` : ''],
    ['held', leader ? sinceText(term, reading.at) : ''],
    ['elections', elections],
    ['stepdowns', stepdowns],
    ['leaders lost', gone],
  ];
}

function chainFacts({ cluster, lane, samples, at }: Reading): Fact[] {
  const { committed } = lane!;
  const floors = cluster.nodes.flatMap(({ admitted, floor }) => (admitted ? (floor ?? []) : []));
  // With fewer answers than a quorum, it is unknown what is out of order on the other nodes.
  const count = (name: string, value: number, tone: Tone): Fact =>
    cluster.answered < cluster.quorum ? [name, '?', { tone: 'UNKNOWN' }] : [name, value, value > 0 ? { tone } : {}];
  const isProven = committed !== null && (cluster.committed?.height ?? 0) >= committed.height;
  const bound = committed !== null && isMinCommitted(cluster) ? '>=' : '';
  const route = committed?.height ? { view: 'height', height: committed.height } : undefined;
  return [
    ['committed', `${bound}${committed?.height ?? ''}${isProven || bound ? '' : '?'}`, { tone: 'bold', route }],
    ['age', sinceText(committed, at)],
    count('pending', Number(cluster.pending !== null), 'WARN'),
    count('diverged', divergenceFindings(cluster).length, 'WARN'),
    count('conflict', cluster.conflicts.length, 'CRIT'),
    ['blocks/s', samples.at(-1)!.blocksPerSecond?.toFixed(1) ?? '?'],
    ['floor', floors.length === 0 ? '?' : [...new Set([Math.min(...floors), Math.max(...floors)])].join('-')],
  ];
}
