// The line that can be read from across the room: verdict, reason, and how many nodes may still be lost. Below it is
// the line with the next command.
import { DEFAULT_LANE } from '../../core/base/default-lane.js';
import { voterCount } from '../../core/inspect/view/write-refusal.js';
import { ACTION_HINT } from '../action.js';
import { restartCaveat } from '../restart-caveat.js';
import { noQuorumText } from '../margin.js';
import { age, clean, clockOf, cut, widthOf, wrap } from '../text.js';
import type { Theme, Tone } from '../theme.js';
import { ends, line, type Span } from './box.js';
import { actionOf, shown, type Data, type Tab, type WatchState } from '../model-state.js';
import { stepLines } from '../../core/base/step-lines.js';

const ALSO = ' also: ';

export function badgeTone(verdict: string): Tone {
  return verdict === 'OK'
    ? 'badge-ok'
    : verdict === 'WARN'
      ? 'badge-warn'
      : verdict === 'CRIT'
        ? 'badge-crit'
        : 'badge-unknown';
}

/** The age of the data on the screen: that of the newest answer of any node. */
function dataAge(state: WatchState, data: Data): number | null {
  const answers = data.nodes.flatMap((node) => (node.probe === null ? [] : [node.answeredAt]));
  return answers.length === 0 ? null : state.now - Math.max(...answers);
}

export function verdictOf(data: Data): { verdict: string; reason: string } {
  if (data.view !== null) return data.view;
  const silent = data.nodes.filter((node) => node.probe?.reply.outcome === 'unknown').length;
  return {
    verdict: '?',
    reason:
      silent > 0
        ? `connecting to ${data.nodes.length} nodes; ${silent} did not respond yet`
        : `connecting to ${data.nodes.length} nodes`,
  };
}

/** For example `3/3` and `1 can fail`. */
function marginOf({ view, nodes }: Data): { votes: string; margin: string; tone: Tone } {
  if (view === null) return { votes: `?/${nodes.length}`, margin: '? can fail', tone: 'dim' };
  const votes = `${voterCount(view)}/${view.configured}`;
  const tone = view.margin < 0 ? 'crit' : view.margin === 0 ? 'warn' : 'plain';
  return { votes, margin: view.margin < 0 ? noQuorumText(view) : `${view.margin} can fail`, tone };
}

/** The verdict, followed by the findings of `seq status` as far as they fit into `maxRows`. */
export function banner(state: WatchState, theme: Theme, width: number, maxRows: number): string[] {
  const data = shown(state);
  const { verdict, reason } = verdictOf(data);
  const { votes, margin, tone } = marginOf(data);
  const stale = dataAge(state, data);
  const old = stale !== null && stale > Math.max(2500, 2.5 * state.ui.intervalMs);
  const state_: Span[] = state.still
    ? [{ text: `  BUNDLE ${new Date(state.wall).toISOString().slice(0, 10)}`, tone: 'badge-unknown' }]
    : state.ui.frozen !== null
      ? [{ text: `  FROZEN ${age(state.now - state.ui.frozen.at)}`, tone: 'badge-unknown' }]
      : old
        ? [{ text: `  data ${age(stale)} old`, tone: 'warn' }]
        : [];
  const clock: Span = { text: `  ${clockOf(state.wall)} `, tone: 'dim' };
  const right: Span[] =
    width >= 76
      ? [{ text: ` ${votes} can vote, ` }, { text: margin, tone }, ...state_, clock]
      : width >= 56
        ? [{ text: ` ${votes} ` }, { text: margin, tone }, ...state_, clock]
        : width >= 36
          ? [{ text: ` ${votes} ` }, { text: margin, tone }, ...state_]
          : state_;
  const title = width >= 56 ? ` [${cut(titleOf(state), Math.max(8, Math.floor(width / 6)))}]` : '';
  const left: Span[] = [
    { text: `${title} `, tone: 'bold' },
    { text: ` ${verdict} `, tone: badgeTone(verdict) },
    { text: '  ' },
  ];
  const lead = widthOf(title) + verdict.length + 5;
  const room = width - lead - 1 - right.reduce((sum, span) => sum + widthOf(span.text), 0);
  const text = verdict === 'OK' ? shortened(reason, room) : reason;
  const reasonTone = verdict === 'CRIT' ? 'crit' : 'plain';
  const head = (shownText: string): string =>
    ends(theme, [...left, { text: shownText, tone: reasonTone }], right, width);
  if (maxRows === 1) return [head(text)];
  const [first = ''] = verdict === 'OK' || widthOf(text) <= room ? [text] : wrap(text, Math.max(10, room));
  const continued = wrap(clean(text).slice(first.length).trim(), width - 2).filter((part) => part !== '');
  const others = (data.view?.findings ?? []).slice(1).map((one) => one.reason);
  const notices = data.view?.notices ?? [];
  const noticeRow = (one: { reason: string }): Span[] => [{ text: ' notice: ', tone: 'warn' }, { text: one.reason }];
  const rows = [
    ...continued.map((part): Span[] => [{ text: ` ${part}`, tone: reasonTone }]),
    ...others.flatMap((one) =>
      wrap(one, width - ALSO.length - 1).map((part, at): Span[] => [
        { text: at === 0 ? ALSO : ' '.repeat(ALSO.length), tone: 'warn' },
        { text: part },
      ]),
    ),
    ...notices.filter(({ code }) => code !== 'START_BLOCKED').map(noticeRow),
  ];
  // No panel shows a sequencer that cannot start, so its row must not be cut off.
  rows.splice(maxRows - 2, 0, ...notices.filter(({ code }) => code === 'START_BLOCKED').map(noticeRow));
  const more: Span[] = [{ text: '  f: more ', tone: 'accent' }];
  const below = rows.slice(0, maxRows - 1).map((spans, at) => {
    const isCut = at === maxRows - 2 && rows.length >= maxRows;
    return isCut ? ends(theme, spans, more, width) : line(theme, spans, width);
  });
  return [head(first), ...below];
}

/** When tabs are shown, they name the lane. */
function titleOf({ title, tabs, tab, size }: WatchState): string {
  const lane = `:${tabs[tab]?.name ?? ''}`;
  return tabs.length > 1 && size.rows >= 8 && lane !== ':' && title.endsWith(lane)
    ? title.slice(0, -lane.length)
    : title;
}

/** A good verdict is kept short: as many of its clauses as fit. */
function shortened(reason: string, room: number): string {
  const clauses = reason.split(/(?=[,;] )/);
  while (clauses.length > 1 && widthOf(clauses.join('')) > room) clauses.pop();
  return clauses.join('');
}

const KEYS: [width: number, text: string][] = [
  [100, 'Tab panel  Enter detail  / filter  Space freeze  y copy  q quit  ? help '],
  [70, 'y copy   q quit  ? help '],
  [46, 'q quit  ? help '],
];

export function nextLine(state: WatchState, theme: Theme, width: number): string {
  const { ui } = state;
  if (ui.typing !== null)
    return ends(
      theme,
      [{ text: ` filter ${ui.panel}: `, tone: 'accent' }, { text: `${ui.typing}_` }],
      [{ text: 'Enter apply  Esc clear ', tone: 'dim' }],
      width,
    );
  const { view } = shown(state);
  const keys = KEYS.find(([from]) => width >= from)?.[1] ?? '';
  if (ui.told !== null && state.now - ui.told.at < 4000) {
    const told: Span[] = [{ text: ` ${ui.told.text}`, tone: 'accent' }];
    return widthOf(ui.told.text) + widthOf(keys) + 2 <= width
      ? ends(theme, told, [{ text: keys, tone: 'dim' }], width)
      : line(theme, told, width);
  }
  const [first, ...others] = stepLines(view?.next ?? [], state.options.aim);
  const next = view === null ? '' : (first?.text ?? 'nothing to do');
  const more = others.length > 0 ? `  (+${others.length})` : '';
  const caveat = restartCaveat(view?.next ?? []);
  const label = ` ${first?.label ?? 'next'}${caveat}${'do' in actionOf(state) ? ACTION_HINT : ''}: `;
  const left: Span[] = [
    { text: label, tone: 'bold' },
    { text: next, tone: first === undefined ? 'dim' : 'accent' },
    { text: more, tone: 'dim' },
  ];
  // A long command is more important than the reminder of the keys.
  const taken = label.length + widthOf(next) + widthOf(more);
  return taken + widthOf(keys) + 1 <= width
    ? ends(theme, left, [{ text: keys, tone: 'dim' }], width)
    : taken + 8 <= width
      ? ends(theme, left, [{ text: ' ? help ', tone: 'dim' }], width)
      : line(theme, left, width);
}

/**
 * The three lines that stay on the normal screen: verdict, leader and epoch, next command. A fourth when several lanes
 * were watched.
 */
export function lastWords(state: WatchState, theme: Theme): string[] {
  const { data } = state;
  const { verdict, reason } = verdictOf(data);
  const { view } = data;
  const leader =
    view === null
      ? 'unknown'
      : view.leader === null
        ? view.leaderKnown
          ? 'none'
          : 'unknown'
        : `${view.leader.id}, epoch ${view.leader.epoch}`;
  const old = dataAge(state, data);
  const aged = old !== null && old > Math.max(2500, 2.5 * state.ui.intervalMs) ? ` (${age(old)} ago)` : '';
  const [step] = stepLines(view?.next ?? [], state.options.aim);
  return [
    line(theme, [{ text: verdict, tone: badgeTone(verdict) }, { text: `  ${reason}${aged}` }], 1000).trimEnd(),
    `leader: ${leader}`,
    `${step?.label ?? 'next'}: ${step?.text ?? 'nothing to do'}`,
    ...(state.tabs.length < 2
      ? []
      : [`lanes: ${state.tabs.map((tab, at) => laneText(tab, at === state.tab)).join(', ')}`]),
  ];
}

function laneText({ name, verdict }: Tab, shownAbove: boolean): string {
  return `${name === DEFAULT_LANE ? '(default)' : clean(name)} ${verdict}${shownAbove ? ' (shown above)' : ''}`;
}
