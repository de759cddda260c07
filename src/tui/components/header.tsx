// The line that can be read from across the room: the verdict, its reason, and how many nodes may still fail.
import type { ReactNode } from 'react';
import { VERDICT_RANK } from '../../core/base/verdicts.js';
import { countsText } from '../../core/inspect/survey/whole.js';
import { voterCount } from '../../core/inspect/view/write-refusal.js';
import { useWatch } from '../hooks/use-watch.js';
import { reasonWithLanes } from '../model/findings.js';
import { staleAgeMs, type Reading } from '../model/reading.js';
import { hasTabs, type WatchState } from '../model/state.js';
import { marginText } from '../model/summary.js';
import { age, clockOf, cut, laneName } from '../text.js';
import { Badge, Label, Line } from './label.js';

export function Header(): ReactNode {
  const { state, page, reading } = useWatch();
  const { columns, rows } = state.size;
  const title = cut(state.title, Math.floor(columns / 7));
  const lane = page.scope && !(hasTabs(state) && rows >= 8) ? `:${cut(page.scope, Math.floor(columns / 5))}` : '';
  return (
    <Line width={columns} right={reading && columns >= 36 && <Vitals reading={reading} />}>
      {columns >= 56 && <Label tone="bold">{`[${title}${lane}] `}</Label>}
      <Badge verdict={reading?.verdict} />
      {`  ${reading ? headline(reading) : 'connecting to the nodes'}`}
    </Line>
  );
}

/** The first clause of the reason. The findings have the rest. */
function headline(reading: Reading): string {
  const { fleet, verdict, reason, reasonCode, report } = reading;
  const worst = report.findings.find(({ code }) => code === reasonCode) ?? report.findings[0];
  if (fleet?.lanes.length === 0) return 'no lane is known';
  if (!worst) return fleet ? countsText(fleet.whole.counts) : reason.replace(/, [^;]*/, '');
  const cause = reasonWithLanes(reading, worst).split('; ', 1)[0]!;
  if (verdict === 'OK') return `${worst.verdict} elsewhere: ${cause}`;
  return fleet ? `${cause}; ${countsText(fleet.whole.counts)}` : cause;
}

function Vitals({ reading }: { reading: Reading }): ReactNode {
  const { state } = useWatch();
  const { margin, cluster, lane, wall } = reading;
  const freshness = freshnessText(state, reading);
  const room = state.size.columns - freshness.length;
  return (
    <>
      {lane && room >= 64 && `${voterCount(cluster)}/${cluster.configured} can vote, `}
      {room >= 36 && (
        <Label tone={margin === 0 ? 'WARN' : (margin ?? 0) < 0 ? 'CRIT' : 'plain'}>{marginText(reading)}</Label>
      )}
      {freshness && (
        <>
          {' '}
          <Label tone="UNKNOWN badge">{freshness}</Label>
        </>
      )}
      {room >= 76 && <Label tone="dim">{`  ${clockOf(wall)}`}</Label>}
    </>
  );
}

function freshnessText({ isBundle, frozen, now }: WatchState, reading: Reading): string {
  if (isBundle) return `BUNDLE ${new Date(reading.wall).toISOString().slice(0, 10)}`;
  if (frozen) return `FROZEN ${age(now - reading.at)}`;
  const ageMs = staleAgeMs(reading, now);
  return ageMs === null ? '' : `data ${age(ageMs)} old`;
}

/** Tabs that do not fit are counted, and the worst of their verdicts is shown. */
export function LaneTabs(): ReactNode {
  const { state, page } = useWatch();
  const tabs = state.roots.map((lane) => ({
    lane,
    name: cut(laneName(lane!), 24),
    verdict: state.readings.get(lane)?.verdict,
  }));
  const tabWidth = Math.max(...tabs.map(({ name, verdict = '?' }) => name.length + verdict.length + 6));
  const count = Math.max(1, Math.floor((state.size.columns - 24) / tabWidth));
  const shown = tabs.splice(count * Math.floor(state.roots.indexOf(page.scope) / count), count);
  const [worst] = tabs.sort((a, b) => VERDICT_RANK[b.verdict ?? 'UNKNOWN'] - VERDICT_RANK[a.verdict ?? 'UNKNOWN']);
  const others = worst && (
    <>
      +{tabs.length} <Badge verdict={worst.verdict} />{' '}
    </>
  );
  return (
    <Line
      right={
        <>
          {others}
          <Label tone="dim">[ ] lane</Label>
        </>
      }
    >
      {shown.map(({ lane, name, verdict }) => (
        <Label key={lane}>
          {lane === page.scope ? <Label tone="bold">› {name}</Label> : `  ${name}`} <Badge verdict={verdict} />{' '}
        </Label>
      ))}
    </Line>
  );
}
