// A page of lines that scrolls and can be searched. It renders only the lines that are visible.
import { useMemo, type ReactNode } from 'react';
import { useKeys } from '../hooks/use-keys.js';
import { useSelection } from '../hooks/use-selection.js';
import { useSize } from '../hooks/use-size.js';
import { useWatch, type Selection } from '../hooks/use-watch.js';
import { Label, Line, type Tone } from './label.js';
import { Panel, useBorderSize } from './panel.js';

interface PagerProps {
  title: string;
  note?: string | false;
  /** Each fits into `usePagerWidth`. */
  lines: readonly { text: string; tone: Tone }[];
  selection: Selection;
}

const PADDING = 2;

export function usePagerWidth(): number {
  return useWatch().state.size.columns - useBorderSize().columns - PADDING;
}

export function Pager({ title, note, lines, selection }: PagerProps): ReactNode {
  const { page, dispatch } = useWatch();
  const { ref, height } = useSize();
  const { selected, filter = '' } = page.tables[title] ?? {};
  const search = filter || (page.find ?? '');
  const matches = useMemo(
    () =>
      lines.flatMap(({ text }, index) => (search && text.toLowerCase().includes(search.toLowerCase()) ? index : [])),
    [lines, search],
  );
  const clamp = (index: number): number => Math.max(0, Math.min(index, lines.length - height));
  const [firstMatch = 0] = matches;
  const top = clamp(Number(selected ?? (firstMatch < height ? 0 : firstMatch)));
  const bottom = Math.min(lines.length, top + height);
  const scrollTo = (index: number) => (): void =>
    dispatch({ type: 'table', title, change: { selected: String(clamp(index)) } });
  useKeys({
    'j|downArrow': scrollTo(top + 1),
    'k|upArrow': scrollTo(top - 1),
    pageDown: scrollTo(top + height - 1),
    pageUp: scrollTo(top - height + 1),
    'g|home': scrollTo(0),
    'G|end': scrollTo(lines.length),
    '/': () => dispatch({ type: 'table', title, change: { filter: '', selected: String(top) }, isTyping: true }),
    n: scrollTo(matches.find((index) => index >= bottom) ?? matches[0] ?? top),
  });
  const isCut = height > 0 && lines.length > height;
  const hints: Selection['hints'] = [
    ...(isCut ? [['j PgDn', 'scroll'] as const] : []),
    matches.length > 1 ? ['n', 'next match'] : ['/', 'find'],
    ...(selection.hints ?? []),
  ];
  useSelection({ ...selection, hints });

  const position = `lines ${top + 1}-${bottom} of ${lines.length}${bottom < lines.length ? ' ↓' : ''}`;
  const found = search && lines.length > 0 && `/${search}: ${matches.length || 'not'} found`;
  return (
    <Panel title={title} notes={[note, isCut && position, found]} contentRef={ref}>
      {lines.slice(top, bottom).map(({ text, tone }, slot) => (
        <Line key={slot}>
          <Label tone={matches.includes(top + slot) ? 'selected' : tone}>{text}</Label>
        </Line>
      ))}
    </Panel>
  );
}
