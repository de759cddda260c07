// Charts of the samples. Each one fills the box that flexbox gives it.
import { Box } from 'ink';
import type { ReactNode } from 'react';
import { useSize } from '../hooks/use-size.js';
import { useReading } from '../hooks/use-watch.js';
import { condense, type Sample } from '../model/chart.js';
import { currentText, peakOf, type Figure } from '../model/figures.js';
import { age } from '../text.js';
import { Label, Line } from './label.js';

const BARS = ' ▁▂▃▄▅▆▇█';
const hasNewLeader = (sample: Sample): boolean => sample.hasNewLeader;

/** Top row first. The bottom row tells zero, a small value and a gap apart. */
export function barRows(values: readonly (number | null)[], height: number): string[] {
  const max = Math.max(...values.map((value) => value ?? 0));
  const eighths = values.map((value) =>
    value ? Math.max(2, Math.round((8 * height * value) / max)) : Number(value === 0),
  );
  return Array.from({ length: height }, (_, row) =>
    eighths.map((level) => BARS[Math.max(0, Math.min(8, level - 8 * (height - 1 - row)))]).join(''),
  );
}

/** Without a time axis, the mark of a new leader goes between the bars, where it hides no peak. */
export function Sparkline({ figure }: { figure: Figure }): ReactNode {
  const { ref, width } = useSize();
  const { samples } = useReading();
  const { columns } = condense(samples, width - Math.min(Math.ceil(width / 2), samples.filter(hasNewLeader).length));
  const values = columns.map((column) => peakOf(figure, column));
  const bars = [...barRows(values, 1)[0]!].map((bar, index) => (columns[index]!.some(hasNewLeader) ? `▲${bar}` : bar));
  return (
    <Box ref={ref} flexGrow={1} flexBasis={0}>
      <Box position="absolute" width={width}>
        <Label tone={values.some(Boolean) ? 'accent' : 'dim'}>{bars.join('').trimStart()}</Label>
      </Box>
    </Box>
  );
}

export function Bars({ figure }: { figure: Figure }): ReactNode {
  const { ref, width, height } = useSize();
  const values = condense(useReading().samples, width).columns.map((column) => peakOf(figure, column));
  return (
    <Box ref={ref} flexGrow={1} flexBasis={0}>
      <Box position="absolute" flexDirection="column" width={width}>
        {barRows(values, height).map((row, index) => (
          <Label key={index} tone={values.some(Boolean) ? 'accent' : 'dim'}>
            {row}
          </Label>
        ))}
      </Box>
    </Box>
  );
}

/** Goes below `Bars` of the same width. It marks each change of the leader. */
export function TimeAxis(): ReactNode {
  const { ref, width } = useSize();
  const { columns, spanMs } = condense(useReading().samples, width);
  const marks = columns.map((column) => (column.some(hasNewLeader) ? '▲' : ' ')).join('');
  const unlessMarked = (label: string, at: number): string => (marks.slice(at, at + label.length).trim() ? '' : label);
  const scale = unlessMarked(`${age(spanMs)} ago`, 0).padEnd(width - 3) + unlessMarked('now', width - 3);
  return (
    <Box ref={ref} height={1} flexShrink={0}>
      <Label tone="dim">{width > 0 && scale}</Label>
      {[...marks.matchAll(/▲+/g)].map(({ 0: text, index }) => (
        <Box key={index} position="absolute" marginLeft={index} width={text.length}>
          <Label tone="UNKNOWN">{text}</Label>
        </Box>
      ))}
    </Box>
  );
}

export function Chart({ figure, detail }: { figure: Figure; detail?: string }): ReactNode {
  const { samples } = useReading();
  return (
    <Box flexDirection="column" flexGrow={1} flexBasis={0} paddingX={1}>
      <Line paddingX={0} right={<Peak figure={figure} />}>
        {figure.name} <Label tone="bold">{currentText(figure, samples)}</Label> <Label tone="dim">{detail}</Label>
      </Line>
      <Bars figure={figure} />
      <TimeAxis />
    </Box>
  );
}

export function Peak({ figure }: { figure: Figure }): ReactNode {
  const peak = peakOf(figure, useReading().samples);
  return <Label tone="dim">{peak ? `${figure.peak ? 'min' : 'max'} ${figure.format(peak)}` : ''}</Label>;
}
