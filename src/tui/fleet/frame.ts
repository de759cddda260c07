// The screen of a fleet as rows of text: verdict and worst reason, the map of all lanes, who leads how many, the worst
// lanes, the next command. Pure. A frame has one row less than the terminal. A small one keeps what matters most.
import { countsText, whichLanes } from '../../core/inspect/survey/whole.js';
import { stepLines, type StepLine } from '../../core/base/step-lines.js';
import { ACTION_HINT } from '../action.js';
import { loadLine, loadPanelHeight } from '../panels/load.js';
import { sizeClass } from '../size.js';
import { restartCaveat } from '../restart-caveat.js';
import { noQuorumText } from '../margin.js';
import { badgeTone } from '../panels/banner.js';
import { beside, box, ends, line, type Span } from '../panels/box.js';
import { age, clean, clockOf, cut, widthOf } from '../text.js';
import { paint, type Theme } from '../theme.js';
import { laneMap } from './map.js';
import { fleetAction, shownReading, stepsOf, suggestedSteps, type FleetState, type Reading } from './model.js';
import { eventBox, keyBox, laneBox, laneLines, loadBox, nodeBox, sequencerBox, type Room } from './panels.js';

const KEYS = ['Enter opens  / filter  s sort  q quit  ? help ', 'Enter opens  ? help ', ''];
/** A frame, a heading and three lanes. EVENTS needs four rows more. */
const MIN_LANES_HEIGHT = 6;
const MIN_HEIGHT_WITH_EVENTS = 10;

export function fleetFrame(state: FleetState, theme: Theme): string[] {
  const { columns: width, rows } = state.size;
  const top = [banner(state, theme), line(theme, [{ text: ' ' }, headline(shownReading(state))], width)];
  const height = rows - 4;
  if (height < 0) return top.slice(0, Math.max(1, rows - 1));
  const lines = body(state, { theme, width, height });
  return [...top, ...Array.from({ length: height }, (_, at) => lines[at] ?? ' '.repeat(width)), footer(state, theme)];
}

function body(state: FleetState, room: Room): string[] {
  const { theme, width, height } = room;
  const reading = shownReading(state);
  if (state.overlay === 'help' && width >= 20) return keyBox(room);
  if (state.overlay !== null && reading !== null && width >= 40)
    return (state.overlay === 'load' ? loadBox : eventBox)(reading, room);
  if (reading === null || width < 60 || height < 12) return laneLines(state, room);
  const { lanes, sequencers, nodes } = reading.survey;
  const drawn =
    sizeClass(state.size) === 'full'
      ? loadBox(reading, { ...room, height: loadPanelHeight(state.size.rows) })
      : [loadLine(reading.loads, theme, width)];
  const map = laneMap(lanes, theme, width - 4, Math.floor((height - drawn.length) / 4));
  drawn.push(...box(theme, map.rows, { title: 'MAP', note: `(${map.legend})`, width, height: map.rows.length + 2 }));
  if (height >= 20) {
    const tall = 2 + Math.min(Math.floor(height / 5), Math.max(sequencers.length, nodes.length));
    const left = Math.floor(width * 0.62);
    drawn.push(
      ...beside(
        sequencerBox(reading, { theme, width: left, height: tall }),
        nodeBox(reading, { theme, width: width - left, height: tall }),
      ),
    );
  }
  const rest = height - drawn.length;
  if (rest < MIN_HEIGHT_WITH_EVENTS) return [...drawn, ...laneBox(state, { ...room, height: rest })];
  const laneHeight = Math.min(Math.max(MIN_LANES_HEIGHT, lanes.length + 3), Math.floor(rest * 0.6));
  return [
    ...drawn,
    ...laneBox(state, { ...room, height: laneHeight }),
    ...eventBox(reading, { ...room, height: rest - laneHeight }),
  ];
}

function banner(state: FleetState, theme: Theme): string {
  const { columns } = state.size;
  const survey = shownReading(state)?.survey;
  const verdict = survey?.whole.verdict ?? '?';
  const left: Span[] = [
    { text: columns >= 60 ? ` [${cut(state.title, Math.floor(columns / 6))}] ` : '', tone: 'bold' },
    { text: ` ${verdict} `, tone: badgeTone(verdict) },
    { text: survey?.lanes.length ? ` ${countsText(survey.whole.counts)}` : '' },
  ];
  const right = freshness(state);
  // The counts matter more than the margin, and the margin more than the clock.
  for (const span of [marginOf(survey), { text: ` ${clockOf(state.wall)} `, tone: 'dim' } as const])
    if (widthOf([...left, ...right, span].map(({ text }) => text).join('')) <= columns) right.push(span);
  return ends(theme, left, right, columns);
}

function freshness({ frozen, reading, now, intervalMs }: FleetState): Span[] {
  if (frozen !== null) return [{ text: ` FROZEN ${age(now - frozen.at)} `, tone: 'badge-unknown' }];
  const isOld = reading !== null && now - reading.at > Math.max(2500, 2.5 * intervalMs);
  return isOld ? [{ text: ` data ${age(now - reading.at)} old `, tone: 'warn' }] : [];
}

function marginOf(survey: Reading['survey'] | undefined): Span {
  const margin = survey?.margin;
  if (survey && (margin ?? 0) < 0) return { text: ` ${noQuorumText(survey.whole)} `, tone: 'crit' };
  return { text: ` ${margin ?? '?'} can fail `, tone: margin === 0 ? 'warn' : 'plain' };
}

/** The worst trouble; without one, how much is written. */
function headline(reading: Reading | null): Span {
  if (reading === null) return { text: 'connecting to the nodes', tone: 'dim' };
  const { whole, lanes } = reading.survey;
  const [worst] = whole.troubles;
  const [blocked, other] = reading.survey.startNotices ?? [];
  // A sequencer that cannot start is the likely cause of these verdicts, and no lane's row names it.
  if (blocked && (worst === undefined || ['NO_LEADER', 'NO_STANDBY', 'NOT_INITIALISED'].includes(worst.reasonCode)))
    return { text: other ? `${other.reason.split('; ', 1)[0]}; ${blocked.reason}` : blocked.reason, tone: 'warn' };
  if (worst?.verdict === whole.verdict)
    return { text: `${whichLanes(worst)}: ${worst.reason}`, tone: worst.verdict === 'CRIT' ? 'crit' : 'plain' };
  if (whole.verdict !== 'OK') return { text: whole.reason };
  const [notice] = reading.survey.notices;
  if (notice) return { text: `notice: ${whichLanes(notice)}: ${notice.reason}`, tone: 'warn' };
  if (lanes.length === 0) return { text: 'no lane matches the pattern' };
  if (lanes.every(({ rate }) => rate === null)) return { text: 'measuring the rates', tone: 'dim' };
  const rates = lanes.flatMap(({ rate }) => rate || []);
  return {
    text: `${rates.reduce((a, b) => a + b, 0).toFixed(1)} blocks/s in ${rates.length} of ${lanes.length} lanes`,
  };
}

function footer(state: FleetState, theme: Theme): string {
  const { columns } = state.size;
  const [step] = stepsOf(state);
  const caveat = restartCaveat(suggestedSteps(state));
  const hint = state.allowsActions && 'do' in fleetAction(state) ? ACTION_HINT : '';
  const text = state.typing
    ? `filter: ${state.filter}_`
    : state.told || (state.reading ? stepText(step, caveat + hint) : '');
  const choices = state.typing ? ['Enter apply  Esc clear '] : KEYS;
  const keys = choices.find((one) => widthOf(text) + one.length + 3 <= columns) ?? '';
  return ends(theme, [{ text: ` ${text}`, tone: 'accent' }], [{ text: keys, tone: 'dim' }], columns);
}

function stepText(step: StepLine | undefined, hint = ''): string {
  return step === undefined ? 'next: nothing to do' : `${step.label}${hint}: ${step.text}`;
}

/** What stays on the normal screen: verdict, who leads how many lanes, next command. */
export function fleetWords(reading: Reading | null, theme: Theme): string[] {
  if (reading === null) return ['?  the nodes have not been read yet'];
  const { whole, sequencers } = reading.survey;
  const shares = sequencers.flatMap(({ id, led }) => (led > 0 ? [`${id} ${led}`] : []));
  return [
    `${paint(theme, badgeTone(whole.verdict), whole.verdict)}  ${clean(whole.reason)}`,
    clean(`leaders: ${shares.join(', ') || 'none known'}`),
    clean(stepText(stepLines(whole.next, reading.aim)[0])),
  ];
}
