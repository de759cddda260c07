// What callers experience, and how the chain has grown, over the last 15 minutes at most.
import { Box } from 'ink';
import { Fragment, type ReactNode } from 'react';
import { Bars, Chart, Peak, Sparkline, TimeAxis } from '../components/chart.js';
import { Label } from '../components/label.js';
import { Panel } from '../components/panel.js';
import { useSize, useTerminalFits } from '../hooks/use-size.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { CHAIN_FIGURES, currentText, LOAD_FIGURES, mainFigures, NO_COMMITS } from '../model/figures.js';
import { percentile } from '../model/series.js';
import { countText, plural } from '../text.js';

const LEGEND = '▲ new leader';
const WIDTH = { name: 11, value: 14, peak: 11 };

/** For the overview: the main figures as charts, or as sparklines where rows are scarce. */
export function LoadSummary(): ReactNode {
  const { samples } = useReading();
  const { load } = samples.at(-1)!;
  const failures = (['refused', 'unknown'] as const).flatMap((name) =>
    load?.[name] ? `${countText(load[name])} ${name}` : [],
  );
  const figures = mainFigures(samples);
  // Charts of equal width have the same time scale.
  const spareColumns = (useWatch().state.size.columns - 2) % figures.length;
  if (useTerminalFits(100, 40))
    return (
      <Panel title="LOAD" notes={[...failures, LEGEND]} flexGrow={0} flexShrink={0} flexBasis={7}>
        <Box flexGrow={1} paddingRight={spareColumns}>
          {figures.map((figure) => (
            <Chart key={figure.name} figure={figure} />
          ))}
        </Box>
      </Panel>
    );
  return (
    <Box height={1} flexShrink={0} paddingX={1} columnGap={1}>
      {figures.map((figure) => (
        <Fragment key={figure.name}>
          <Box>
            <Label>
              <Label tone="dim">{figure.name}</Label>{' '}
              {figure === NO_COMMITS ? <Peak figure={figure} /> : currentText(figure, samples).padEnd(5)}
            </Label>
          </Box>
          <Sparkline figure={figure} />
        </Fragment>
      ))}
      {failures.length > 0 && (
        <Box>
          <Label tone="WARN">{failures.join(' ')}</Label>
        </Box>
      )}
    </Box>
  );
}

export function Load(): ReactNode {
  const { samples, fleet } = useReading();
  const { ref, height } = useSize();
  const sample = samples.at(-1)!;
  const unknownLanes = sample.load?.unknownLanes ?? 0;
  const notes = [
    sample.load ? `times are p50/p99${fleet ? ' of the worst lane' : ''}` : 'not reported by a leader',
    unknownLanes > 0 && `${plural(unknownLanes, 'lane')} unknown`,
    LEGEND,
  ];
  const rowsEach = Math.max(1, Math.floor((height - 1) / LOAD_FIGURES.length));
  return (
    <Panel title="LOAD" notes={notes} contentRef={ref}>
      {LOAD_FIGURES.map((figure) => {
        const median = figure.median?.(sample);
        return (
          <Box key={`${figure.name} ${rowsEach}`} height={rowsEach} flexShrink={0} paddingX={1}>
            <Box width={WIDTH.name} alignItems="flex-end">
              <Label>{figure.name}</Label>
            </Box>
            <Box width={WIDTH.value} alignItems="flex-end">
              <Label tone="bold">
                {median !== undefined && `${figure.format(median)}/`}
                {currentText(figure, samples)}
              </Label>
            </Box>
            <Bars figure={figure} />
            <Box width={WIDTH.peak} alignItems="flex-end" paddingLeft={1}>
              <Peak figure={figure} />
            </Box>
          </Box>
        );
      })}
      <Box flexDirection="column" paddingLeft={1 + WIDTH.name + WIDTH.value} paddingRight={1 + WIDTH.peak}>
        <TimeAxis />
      </Box>
    </Panel>
  );
}

export function History(): ReactNode {
  const { samples } = useReading();
  const { ref, height } = useSize();
  const rowsEach = Math.max(2, Math.floor(height / CHAIN_FIGURES.length));
  return (
    <Panel title="HISTORY" notes={[LEGEND]} contentRef={ref}>
      {CHAIN_FIGURES.map((figure) => {
        const values = figure === NO_COMMITS ? [] : samples.flatMap((sample) => figure.value(sample) ?? []);
        const [p50, p99] = [0.5, 0.99].map((part) => figure.format(percentile(values, part) ?? 0));
        return (
          <Box key={`${figure.name} ${rowsEach}`} height={rowsEach} flexShrink={0}>
            <Chart figure={figure} detail={values.length > 0 ? ` p50 ${p50}  p99 ${p99}` : ''} />
          </Box>
        );
      })}
    </Panel>
  );
}
