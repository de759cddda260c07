// All lanes at a glance, by name. A cell shows the worst of its lanes, so one bad lane among ten thousand is seen.
import { Box } from 'ink';
import type { ReactNode } from 'react';
import type { Verdict } from '../../core/errors/verdicts.js';
import type { LaneRow } from '../../core/inspect/survey/overview.js';
import { worstFirst } from '../../core/inspect/survey/whole.js';
import { Label, Line } from '../components/label.js';
import { Panel, useBorderSize } from '../components/panel.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { lanesText } from '../model/event-log.js';

const MARKS = { CRIT: 'X', UNKNOWN: '?', WARN: '!' };
const NAME_WIDTH = 17;
/** For `2000 not OK`, the gaps and the border. */
const COUNT_WIDTH = 16;

export function useLaneMap(maxLines: number): { rows: LaneRow[][]; lanesPerCell: number } {
  const { lanes } = useReading().fleet!;
  const cellsPerRow = 10 * Math.floor((useWatch().state.size.columns - NAME_WIDTH - COUNT_WIDTH) / 10);
  const lanesPerCell = Math.max(1, Math.ceil(lanes.length / (cellsPerRow * maxLines)));
  return { rows: chunks(lanes, cellsPerRow * lanesPerCell), lanesPerCell };
}

export function LaneMap({ maxLines }: { maxLines: number }): ReactNode {
  const { rows, lanesPerCell } = useLaneMap(maxLines);
  const border = useBorderSize();
  const notes = [lanesPerCell > 1 && `worst of ${lanesPerCell} lanes`, 'X CRIT  ? UNKNOWN  ! WARN  o active  . idle'];
  return (
    <Panel title="MAP" notes={notes} flexGrow={0} flexShrink={0} flexBasis={border.rows + rows.length}>
      {rows.map((row, index) => {
        const unhealthy = row.filter(({ verdict }) => verdict !== 'OK').length;
        return (
          <Box key={index}>
            <Line width={NAME_WIDTH} paddingLeft={2}>
              <Label tone="dim">{lanesText({ lane: row[0]!.name, lanes: row })}</Label>
            </Line>
            <Line flexGrow={1} flexBasis={0} paddingLeft={0} right={unhealthy > 0 && `${unhealthy} not OK`}>
              {runsOf(chunks(row, lanesPerCell)).map(({ verdict, text }, run) => (
                <Label key={run} tone={verdict === 'OK' ? 'OK' : `${verdict} badge`}>
                  {text}
                </Label>
              ))}
            </Line>
          </Box>
        );
      })}
    </Panel>
  );
}

/** Neighbouring cells with the same verdict share one element. */
function runsOf(cells: LaneRow[][]): { verdict: Verdict; text: string }[] {
  const runs: { verdict: Verdict; text: string }[] = [];
  for (const lanes of cells) {
    const { verdict } = lanes.sort(worstFirst)[0]!;
    if (runs.at(-1)?.verdict !== verdict) runs.push({ verdict, text: '' });
    runs.at(-1)!.text += verdict !== 'OK' ? MARKS[verdict] : lanes.some(({ rate }) => rate) ? 'o' : '.';
  }
  return runs;
}

function chunks<T>(all: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(all.length / size) }, (_, at) => all.slice(at * size, (at + 1) * size));
}
