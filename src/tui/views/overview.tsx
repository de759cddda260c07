// The first screen. Its panels are the other views at a smaller size.
import { Box } from 'ink';
import type { ReactNode } from 'react';
import { countsText } from '../../core/inspect/survey/whole.js';
import { Focusable, FocusGroup } from '../components/focus.js';
import { Label, Line } from '../components/label.js';
import { useBorderSize } from '../components/panel.js';
import { useTerminalFits } from '../hooks/use-size.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { belongsToFleet } from '../model/sequencers.js';
import { isInFleet } from '../model/state.js';
import { Agreement } from './agreement.js';
import { Events } from './events.js';
import { TopFindings } from './findings.js';
import { LaneMap } from './lane-map.js';
import { Lanes } from './lanes.js';
import { ChainLine, LeaseLine } from './lease.js';
import { LoadSummary } from './load.js';
import { Nodes } from './nodes.js';
import { Sequencers } from './sequencers.js';

export function Overview(): ReactNode {
  const { fleet } = useReading();
  if (!useTerminalFits(60, 16)) return fleet ? <Lanes /> : <Nodes />;
  return fleet ? <FleetOverview /> : <LaneOverview />;
}

function LaneOverview(): ReactNode {
  const { nodes, sequencers, absent } = useReading().cluster;
  const { rows } = useWatch().state.size;
  const isRoomy = useTerminalFits(80, 24);
  const border = useBorderSize();
  const listRows = Math.min(Math.floor(rows / 5), Math.max(Math.floor(rows / 7), sequencers.length + absent.length));
  return (
    <FocusGroup initial="nodes">
      <FleetHint />
      <LeaseLine />
      {isRoomy && <ChainLine />}
      {isRoomy && <LoadSummary />}
      <TopFindings />
      <Focusable id="nodes">
        <Nodes maxLines={Math.floor(0.4 * rows)} />
      </Focusable>
      {isRoomy && nodes.length <= rows / 3 && (
        <Box columnGap={1} flexBasis={border.rows + 1 + listRows} minHeight={border.rows + 1} flexShrink={2}>
          <Focusable id="sequencers">
            <Sequencers />
          </Focusable>
          <Box width="45%">
            <Focusable id="agreement">
              <Agreement />
            </Focusable>
          </Box>
        </Box>
      )}
      <Box flexGrow={1} flexBasis={border.rows + 2} minHeight={border.rows} flexShrink={4}>
        <Focusable id="events">
          <Events />
        </Focusable>
      </Box>
    </FocusGroup>
  );
}

function FleetOverview(): ReactNode {
  const { sequencers, nodes } = useReading().fleet!;
  const { rows } = useWatch().state.size;
  const isRoomy = useTerminalFits(60, 24);
  const hasEvents = useTerminalFits(60, 30);
  const border = useBorderSize();
  const listRows = Math.min(Math.floor(rows / 5), Math.max(sequencers.length, nodes.length));
  return (
    <FocusGroup initial="lanes">
      {isRoomy && <LoadSummary />}
      <TopFindings />
      {isRoomy && <LaneMap maxLines={Math.floor(rows / 10)} />}
      <Box columnGap={1} flexBasis={border.rows + 1 + listRows} flexShrink={0}>
        <Focusable id="sequencers">
          <Sequencers />
        </Focusable>
        <Box width="30%">
          <Focusable id="nodes">
            <Nodes />
          </Focusable>
        </Box>
      </Box>
      <Box flexGrow={1} flexBasis={border.rows + 3} minHeight={border.rows + 1}>
        <Focusable id="lanes">
          <Lanes />
        </Focusable>
      </Box>
      {hasEvents && (
        <Box flexGrow={1} flexBasis={border.rows + 1}>
          <Focusable id="events">
            <Events />
          </Focusable>
        </Box>
      )}
    </FocusGroup>
  );
}

/** The panels of one lane must not be taken for those of its fleet. */
function FleetHint(): ReactNode {
  const { state, effects } = useWatch();
  const reading = useReading();
  const survey = reading.others?.survey;
  if (!belongsToFleet(reading) || isInFleet(state) || state.isBundle) return null;
  return (
    <Line>
      <Label tone={survey?.whole.verdict ?? 'WARN'}>
        {survey ? `Besides this one, ${countsText(survey.whole.counts)}.` : 'This is one lane of a fleet.'}{' '}
        {effects ? 'Press 7' : "Use --lanes '*'"} to see all.
      </Label>
    </Line>
  );
}
