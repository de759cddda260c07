// The line that can be read from across the room: the verdict, its reason, and how many nodes may still fail.
import type { ReactNode } from 'react';
import { VERDICT_RANK } from '../../core/errors/verdicts.js';
import { describeFrozen } from '../../core/inspect/survey/scoped-report.js';
import { countsText } from '../../core/inspect/survey/whole.js';
import { healthyClauses } from '../../core/inspect/view/verdict.js';
import { voterCount, whyFewerVoters } from '../../core/inspect/view/nodes/write-refusal.js';
import { useWatch } from '../hooks/use-watch.js';
import { clausesWithLanes } from '../model/findings.js';
import { staleAgeMs, type Reading } from '../model/reading.js';
import { hasTabs, type WatchState } from '../model/state.js';
import { marginText } from '../model/summary.js';
import { age, clean, clockOf, cut, laneName, widthOf, wrap } from '../text.js';
import { Badge, Label, Line, type Tone } from './label.js';

interface Vital {
  text: string;
  tone: Tone;
  /** Where the row is too short, the vital with the highest value is left out first. One without a value stays. */
  optional?: number;
}

/** The padding of a row, and the gap before its right part. */
const PADDING = 2;
const GAP = 2;

/** The headline comes first. The vitals shrink, and then move to a further row, before it is wrapped or cut. */
export function Header(): ReactNode {
  const { state, page, reading } = useWatch();
  const { columns, rows } = state.size;
  const lane = page.scope && !(hasTabs(state) && rows >= 8) ? `:${cut(page.scope, Math.floor(columns / 5))}` : '';
  const title = columns >= 56 ? `[${cut(state.title, Math.floor(columns / 7))}${lane}] ` : '';
  const text = clean(reading ? headline(reading) : 'connecting to the nodes');
  const maxRows = columns < 60 || rows < 16 ? 1 : rows < 24 ? 2 : 4;
  // On a screen of full height, the voters are worth a further row, and the clock is not.
  const wanted = vitalsOf(state, reading).filter(({ optional = 0 }) => optional <= (rows < 24 ? 0 : 1));
  const minVitalsWidth = widthOfVitals(wanted);

  const verdict = (reading?.fleetHeadline ?? reading)?.verdict;
  const firstWidth = columns - PADDING - widthOf(`${title} ${verdict ?? '?'}   `);
  const restWidth = columns - PADDING - GAP;
  const [first = ''] = maxRows === 1 ? [text] : wrap(text, firstWidth);
  // Wrapped lines are in Unicode's composed form.
  const composed = text.normalize();
  const afterFirst = composed.slice(composed.indexOf(first) + first.length).trimStart();
  const rest = first === text ? [] : wrap(afterFirst, restWidth);
  const freeWidth = (): number => (rest.length === 0 ? firstWidth - widthOf(first) : restWidth - widthOf(rest.at(-1)!));
  if (rest.length + 1 < maxRows && minVitalsWidth > freeWidth()) rest.push('');
  if (rest.length >= maxRows) rest.push(rest.splice(maxRows - 2).join(' '));
  const right = reading && columns >= 36 && <Vitals width={freeWidth()} />;
  return (
    <>
      <Line width={columns} right={rest.length === 0 && right}>
        <Label tone="bold">{title}</Label>
        <Badge verdict={verdict} />
        {`  ${first}`}
      </Line>
      {rest.map((line, index) => (
        <Line key={index} width={columns} right={index === rest.length - 1 && right}>
          {`  ${line}`}
        </Line>
      ))}
    </>
  );
}

/** The first clause of the reason. The findings have the rest. */
function headline(reading: Reading): string {
  const { fleet, fleetHeadline, verdict, cluster, reasonCode, report } = reading;
  if (fleetHeadline) return fleetHeadline.reason;
  const worst = report.findings.find(({ code }) => code === reasonCode) ?? report.findings[0];
  if (fleet?.lanes.length === 0) return 'no lane is known';
  if (!worst && fleet) return countsText(fleet.whole.counts);
  if (!worst) return [...describeFrozen(report.unfinished), ...healthyClauses(cluster, { isBrief: true })].join('; ');
  const [cause = ''] = clausesWithLanes(reading, worst);
  if (verdict === 'OK') return `${worst.verdict} elsewhere: ${cause}`;
  return fleet ? `${cause}; ${countsText(fleet.whole.counts)}` : cause;
}

function vitalsOf(state: WatchState, reading: Reading | undefined): Vital[] {
  if (reading === undefined) return [];
  const { margin, cluster, lane, wall } = reading;
  const freshness = freshnessText(state, reading);
  const marginTone = margin === 0 ? 'WARN' : (margin ?? 0) < 0 ? 'CRIT' : 'plain';
  const voterNote = whyFewerVoters(cluster).trim();
  const vitals: (Vital | false)[] = [
    Boolean(lane) && {
      text: `${voterCount(cluster)}/${cluster.configured} can vote,`,
      tone: 'plain',
      optional: 1,
    },
    state.size.columns - freshness.length >= 36 && { text: marginText(reading), tone: marginTone },
    Boolean(lane) && voterNote !== '' && { text: voterNote, tone: 'plain', optional: 3 },
    freshness !== '' && { text: freshness, tone: 'UNKNOWN badge' },
    { text: ` ${clockOf(wall)}`, tone: 'dim', optional: 2 },
  ];
  return vitals.filter((vital) => vital !== false);
}

function widthOfVitals(vitals: readonly Vital[]): number {
  return vitals.length === 0 ? 0 : GAP + widthOf(vitals.map(({ text }) => text).join(' '));
}

/** The result is wider than `width` if the vitals that always stay are. */
function fitVitals(vitals: readonly Vital[], width: number): readonly Vital[] {
  const highest = Math.max(0, ...vitals.map(({ optional = 0 }) => optional));
  if (highest === 0 || widthOfVitals(vitals) <= width) return vitals;
  return fitVitals(
    vitals.filter(({ optional }) => optional !== highest),
    width,
  );
}

function Vitals({ width }: { width: number }): ReactNode {
  const { state, reading } = useWatch();
  return fitVitals(vitalsOf(state, reading), width).map(({ text, tone }, index) => (
    <Label key={index}>
      {index > 0 && ' '}
      <Label tone={tone}>{text}</Label>
    </Label>
  ));
}

function freshnessText({ isBundle, frozen, now, awaitedNodes = [] }: WatchState, reading: Reading): string {
  if (isBundle) return `BUNDLE ${new Date(reading.wall).toISOString().slice(0, 10)}`;
  if (frozen) return `FROZEN ${age(now - reading.at)}`;
  const ageMs = staleAgeMs(reading, now);
  const cause = awaitedNodes.length > 0 ? `, waiting for ${cut(awaitedNodes.join(' '), 12)}` : '';
  return ageMs === null ? '' : `data ${age(ageMs)} old${cause}`;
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
