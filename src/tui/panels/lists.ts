// Sequencers, agreement, events: lists with a cursor.
import { absentRole, agreementList, EVENT_SORTS, eventList, SEQUENCER_SORTS, sequencerList } from '../model-lists.js';
import type { AgreementRow } from '../model-agreement.js';
import type { WatchEvent } from '../model-events.js';
import { since } from '../model-since.js';
import type { AbsentSequencer, SequencerRow } from '../../core/inspect/view/presence.js';
import { latencyText } from '../../core/inspect/view/lane-load.js';
import { bytes, clockOf, shortAge, widthOf, wrap } from '../text.js';
import type { Theme, Tone } from '../theme.js';
import { table, type Column } from './box.js';
import { noteText } from './nodes.js';
import { memberTracks, shown, type WatchState } from '../model-state.js';

export interface Rows {
  rows: string[];
  note: string;
}

const isRunning = (one: SequencerRow | AbsentSequencer): one is SequencerRow => 'role' in one;

const MIN_HOST_FIGURES_WIDTH = 32;

/** They show whether a standby would do better than the leader. */
function hostFigures({ load, storeFreeBytes }: SequencerRow): string {
  const sync = load?.latency.sync;
  return (
    (sync ? `  sync ${latencyText(sync.p99Ms)}` : '') +
    (storeFreeBytes === undefined ? '' : `  ${bytes(String(storeFreeBytes))} free`)
  );
}

export function sequencerRows(state: WatchState, theme: Theme, width: number, height: number): Rows {
  const list = sequencerList(state).map((one) => one.value);
  const data = shown(state);
  const digests = new Map<string, number>();
  for (const one of data.view?.sequencers ?? [])
    digests.set(one.configDigest, (digests.get(one.configDigest) ?? 0) + 1);
  const usual = [...digests].sort((a, b) => b[1] - a[1])[0]?.[0];
  const leader = data.view?.leader?.id;
  const sinceProbe = Math.max(0, state.ui.frozen === null ? state.now - data.at : 0);
  const digits = Math.max(6, ...list.filter(isRunning).map((one) => String(one.height).length));
  // Names are cut before numbers are.
  const most = Math.max(5, Math.min(width >= 60 ? 24 : 10, width - 2 - 9 - (1 + digits) - 4 - 5));
  const columns: Column<SequencerRow | AbsentSequencer>[] = [
    {
      head: 'ID',
      width: Math.min(most, Math.max(5, ...list.map((one) => widthOf(one.id)))),
      text: (one) => one.id,
      tone: () => 'bold',
    },
    // The nodes' locks say who leads. What a sequencer says about itself is shown only as its own statement.
    {
      head: 'ROLE',
      width: 8,
      text: (one) => {
        if (one.id === leader) return 'LEADER';
        if (!isRunning(one)) return absentRole(one);
        return one.role === 'leader' ? 'leader?' : one.role;
      },
      tone: (one) => (!isRunning(one) || !one.alive ? 'warn' : one.id === leader ? 'ok' : 'plain'),
    },
    { head: 'HEIGHT', width: digits, align: 'right', text: (one) => (isRunning(one) ? String(one.height) : '-') },
    {
      head: 'LAG',
      width: 3,
      align: 'right',
      text: (one) => (isRunning(one) ? String(one.lag ?? '?') : '-'),
      tone: (one) => (isRunning(one) && (one.lag ?? 0) > 5 ? 'warn' : 'plain'),
    },
    {
      head: 'SEEN',
      width: 4,
      align: 'right',
      text: (one) => shortAge(one.seenMs === null ? null : one.seenMs + sinceProbe),
    },
  ];
  const used = 2 + columns.reduce((sum, column) => sum + column.width + 1, 0);
  if (width - used >= 8) {
    columns.push({
      head: 'VERSION',
      width: width - used,
      tone: (one) => (!isRunning(one) || !one.ready || one.configDigest !== usual ? 'warn' : 'dim'),
      text: (one) => {
        if (!isRunning(one)) return one.lastWord ?? '';
        const drift = one.configDigest !== usual && one.configDigest !== '' ? 'CONFIG DRIFT ' : '';
        return (
          drift +
          (one.ready
            ? one.version + (width - used >= MIN_HOST_FIGURES_WIDTH ? hostFigures(one) : '')
            : one.why || 'not ready')
        );
      },
    });
  }
  const { rows, hidden } = table(theme, list, columns, {
    width,
    height,
    cursor: state.ui.panel === 'sequencers' ? state.ui.cursors.sequencers : null,
    heading: height > list.length || height > 4,
    empty:
      data.view === null
        ? ''
        : data.view.answered < data.view.quorum
          ? 'unknown (too few nodes respond)'
          : 'no sequencer is running',
  });
  const sort = state.ui.sorts.sequencers % SEQUENCER_SORTS.length;
  return { rows, note: noteText(state.ui.filters.sequencers, hidden, sort === 0 ? '' : (SEQUENCER_SORTS[sort] ?? '')) };
}

/** How much happened since the operator last looked and said so. */
function marked({ ui, data }: WatchState): string[] {
  return ui.mark === null ? [] : [`${since(ui.mark, ui.frozen ?? data).events.length} since ${clockOf(ui.mark.wall)}`];
}

const LEVEL_TONE: Record<WatchEvent['level'], Tone> = { ok: 'ok', info: 'plain', warn: 'warn', crit: 'crit' };
const LEVEL_WORD: Record<WatchEvent['level'], string> = { ok: 'ok', info: '-', warn: 'WARN', crit: 'CRIT' };

/** The cursor, the time and the level, with their gaps. */
const EVENT_PREFIX_WIDTH = 16;

/** A long event continues on further rows. */
export function eventRows(state: WatchState, theme: Theme, width: number, height: number): Rows {
  const list = eventList(state).map((one) => one.value);
  const textWidth = Math.max(1, width - EVENT_PREFIX_WIDTH);
  const cursor = state.ui.panel === 'events' ? Math.min(state.ui.cursors.events, list.length - 1) : null;
  // Only the events that can be on the screen are wrapped.
  const from = Math.max(0, (cursor ?? 0) - height);
  const lines = list.slice(from, (cursor ?? 0) + height).flatMap((event, at) => {
    const parts = wrap(`${event.text}${event.count > 1 ? ` (x${event.count})` : ''}`, textWidth);
    return parts.map((text, part) => ({ event, text, isFirst: part === 0, index: from + at }));
  });
  const columns: Column<(typeof lines)[number]>[] = [
    {
      head: 'TIME',
      width: 8,
      text: (one) => (one.isFirst ? clockOf(one.event.wall).slice(0, 8) : ''),
      tone: () => 'dim',
    },
    {
      head: '',
      width: 4,
      text: (one) => (one.isFirst ? LEVEL_WORD[one.event.level] : ''),
      tone: (one) => LEVEL_TONE[one.event.level],
    },
    { head: 'EVENT', width: textWidth, text: (one) => one.text },
  ];
  const { rows, shown: visible } = table(theme, lines, columns, {
    width,
    height,
    cursor:
      cursor === null
        ? null
        : Math.max(
            0,
            lines.findIndex((one) => one.index === cursor),
          ),
    heading: false,
    empty: 'no events yet',
  });
  const hidden = list.length - new Set(visible.map(({ index }) => index)).size;
  const sort = state.ui.sorts.events % EVENT_SORTS.length;
  const note = noteText(state.ui.filters.events, hidden, sort === 0 ? '' : (EVENT_SORTS[sort] ?? ''));
  return { rows, note: [...marked(state), ...(note === '' ? [] : [note])].join(', ') };
}

export function agreementRows(state: WatchState, theme: Theme, width: number, height: number): Rows {
  const list = agreementList(state).map((one) => one.value);
  const nodes = memberTracks(shown(state));
  // In a narrow panel the nodes' names and the class are more important than epoch and age.
  const others = width < 60 ? 22 : 36;
  const cell = Math.max(
    1,
    Math.min(6, ...nodes.map((node) => widthOf(node.id)), Math.floor((width - others) / Math.max(1, nodes.length)) - 1),
  );
  const all: Column<AgreementRow>[] = [
    {
      head: 'HEIGHT',
      width: Math.max(6, ...list.map((one) => String(one.verdict.height).length)),
      align: 'right',
      text: (one) => String(one.verdict.height),
    },
    ...nodes.map((node, at): Column<AgreementRow> => ({
      head: node.id,
      width: cell,
      text: (one) => one.marks[at] ?? '?',
      tone: (one) =>
        one.marks[at] === 'A'
          ? 'ok'
          : one.marks[at] === '?'
            ? 'unknown'
            : one.marks[at] === '.' || one.marks[at] === '-'
              ? 'dim'
              : 'crit',
    })),
    {
      head: 'CLASS',
      width: 12,
      text: (one) => one.verdict.verdict,
      tone: (one) =>
        one.verdict.verdict === 'committed'
          ? 'ok'
          : one.verdict.verdict === 'conflict' || one.verdict.verdict === 'damaged'
            ? 'crit'
            : 'warn',
    },
    {
      head: 'EPOCH',
      width: Math.max(5, ...list.map((one) => String(one.verdict.epoch).length)),
      align: 'right',
      text: (one) => (one.verdict.epoch === 0 ? '?' : String(one.verdict.epoch)),
    },
    {
      head: 'AGE',
      width: 4,
      align: 'right',
      text: (one) => shortAge(one.timestamp === null ? null : shown(state).wall - one.timestamp),
    },
  ];
  let columns = all;
  for (const head of ['EPOCH', 'AGE'])
    if (columns.reduce((sum, column) => sum + column.width + 1, 2) > width)
      columns = columns.filter((column) => column.head !== head);
  const { rows, hidden } = table(theme, list, columns, {
    width,
    height,
    cursor: state.ui.panel === 'agreement' ? state.ui.cursors.agreement : null,
    heading: true,
    empty: shown(state).view?.answered === 0 ? 'unknown (no node responds)' : 'no block has been read yet',
  });
  return { rows, note: noteText(state.ui.filters.agreement, hidden, '') };
}
