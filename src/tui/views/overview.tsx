// The first screen. Its panels are the other views at a smaller size.
import { Box } from 'ink';
import type { ComponentType, ReactNode } from 'react';
import { countsText } from '../../core/inspect/survey/whole.js';
import { copiesText, laneCopies } from '../../core/inspect/view/sequencers/copies.js';
import { Focusable, FocusGroup } from '../components/focus.js';
import { Label, Line } from '../components/label.js';
import { useBorderSize } from '../components/panel.js';
import { useSize, useTerminalFits } from '../hooks/use-size.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { listNodes } from '../model/nodes.js';
import { belongsToFleet, listSequencers } from '../model/sequencers.js';
import { shareRows, type RowRequest } from '../model/share-rows.js';
import { isInFleet } from '../model/state.js';
import { Agreement, countBlockRows } from './agreement.js';
import { Events, useEventLines } from './events.js';
import { TopFindings, useTopFindings, type TopRows } from './findings.js';
import { LaneMap, useLaneMap } from './lane-map.js';
import { Lanes } from './lanes.js';
import { ChainLine, LeaseLine } from './lease.js';
import { LoadSummary } from './load.js';
import { Nodes } from './nodes.js';
import { Sequencers } from './sequencers.js';

const MIN_LIST_LINES = 1;

export function Overview(): ReactNode {
  const { fleet } = useReading();
  const isRoomy = useTerminalFits(fleet ? 60 : 80, 24);
  if (!useTerminalFits(60, 16)) return fleet ? <Lanes /> : <Nodes />;
  return (
    <>
      {!fleet && <FleetHint />}
      {!fleet && <LeaseLine />}
      {!fleet && isRoomy && <ChainLine />}
      {isRoomy && <LoadSummary />}
      {isRoomy && <CopiesLine />}
      <Panels key={String(!fleet)} Layout={fleet ? FleetPanels : LanePanels} isRoomy={isRoomy} />
    </>
  );
}

interface LayoutProps {
  /** The rows that the panels share. */
  height: number;
  isRoomy: boolean;
}

function Panels({ Layout, isRoomy }: { Layout: ComponentType<LayoutProps>; isRoomy: boolean }): ReactNode {
  const { ref, height } = useSize();
  return (
    <Box ref={ref} flexDirection="column" flexGrow={1} flexBasis={0} overflowY="hidden">
      {height > 0 && <Layout height={height} isRoomy={isRoomy} />}
    </Box>
  );
}

/** The findings, and their request for rows. `frameRows` are those that the panel takes besides its lines. */
function useFindingsShare(): { findings: TopRows; request: RowRequest; frameRows: number } {
  const findings = useTopFindings();
  const { rows } = useWatch().state.size;
  const border = useBorderSize();
  const { listed, pinned, lines } = findings;
  const request = { min: Math.max(1, Math.floor(rows / 6) - pinned.length), max: lines, rank: 1 };
  return { findings, request, frameRows: listed.length === 0 ? 0 : border.rows + pinned.length };
}

function LanePanels({ height, isRoomy }: LayoutProps): ReactNode {
  const reading = useReading();
  const { rows } = useWatch().state.size;
  const border = useBorderSize();
  const { findings, request, frameRows } = useFindingsShare();
  const nodeCount = listNodes(reading).length;
  const sequencerCount = listSequencers(reading).length;
  const tableRows = border.rows + 1;
  // The findings give up lines for the lists, which are left out if not even a heading and one row would fit.
  const spareRows = height - frameRows - 2 * tableRows - nodeCount - MIN_LIST_LINES;
  const hasLists = isRoomy && nodeCount <= rows / 3 && spareRows >= Math.min(1, request.max);
  const lines = shareRows(height - frameRows - tableRows * (hasLists ? 2 : 1) - border.rows, {
    findings: hasLists ? { ...request, min: Math.min(request.min, Math.max(1, spareRows - border.rows - 1)) } : request,
    nodes: { min: Math.floor(0.4 * rows), max: Math.max(1, nodeCount), rank: 1 },
    lists: {
      min: Math.min(Math.floor(rows / 5), Math.max(Math.floor(rows / 7), sequencerCount)),
      max: hasLists ? Math.max(1, sequencerCount, countBlockRows(reading)) : 0,
      rank: 2,
    },
    events: { min: 2, max: Math.max(1, useEventLines()), rank: 0 },
  });
  return (
    <FocusGroup initial="nodes">
      <TopFindings {...findings} lines={lines.findings} />
      <Focusable id="nodes">
        <Nodes maxLines={lines.nodes} />
      </Focusable>
      {hasLists && (
        <Box columnGap={1} flexBasis={tableRows + lines.lists} minHeight={tableRows + MIN_LIST_LINES} flexShrink={2}>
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
      <Box flexGrow={1} flexBasis={border.rows + lines.events} minHeight={border.rows} flexShrink={4}>
        <Focusable id="events">
          <Events />
        </Focusable>
      </Box>
    </FocusGroup>
  );
}

function FleetPanels({ height, isRoomy }: LayoutProps): ReactNode {
  const reading = useReading();
  const { nodes, lanes } = reading.fleet!;
  const { rows } = useWatch().state.size;
  const hasEvents = useTerminalFits(60, 30);
  const border = useBorderSize();
  const { findings, request, frameRows } = useFindingsShare();
  const eventLines = Math.max(1, useEventLines());
  const maxMapLines = Math.floor(rows / 10);
  const mapRows = border.rows + useLaneMap(maxMapLines).rows.length;
  const tableRows = border.rows + 1;
  const fixedRows = frameRows + (isRoomy ? mapRows : 0) + 2 * tableRows + (hasEvents ? border.rows : 0);
  const lines = shareRows(height - fixedRows, {
    findings: request,
    lists: { min: Math.floor(rows / 5), max: Math.max(listSequencers(reading).length, nodes.length), rank: 2 },
    lanes: { min: 2, max: Math.max(1, lanes.length), rank: 0 },
    events: { min: 1, max: hasEvents ? eventLines : 0, rank: 0 },
  });
  return (
    <FocusGroup initial="lanes">
      <TopFindings {...findings} lines={lines.findings} />
      {isRoomy && <LaneMap maxLines={maxMapLines} />}
      <Box columnGap={1} flexBasis={tableRows + lines.lists} flexShrink={0}>
        <Focusable id="sequencers">
          <Sequencers />
        </Focusable>
        <Box width="30%">
          <Focusable id="nodes">
            <Nodes />
          </Focusable>
        </Box>
      </Box>
      <Box flexGrow={hasEvents ? 0 : 1} flexBasis={tableRows + lines.lanes} minHeight={tableRows}>
        <Focusable id="lanes">
          <Lanes />
        </Focusable>
      </Box>
      {hasEvents && (
        <Box flexGrow={1} flexBasis={border.rows + lines.events}>
          <Focusable id="events">
            <Events />
          </Focusable>
        </Box>
      )}
    </FocusGroup>
  );
}

/** During an outage, the findings need the row, and so does a long list of nodes. */
function CopiesLine(): ReactNode {
  const { fleet, cluster, verdict } = useReading();
  const { rows } = useWatch().state.size;
  const lanes = fleet ? (fleet.copies ?? []) : [laneCopies(cluster)];
  if (lanes.length === 0 || verdict === 'CRIT' || verdict === 'UNKNOWN') return null;
  if (cluster.nodes.length > rows / 3) return null;
  return (
    <Line>
      <Label tone="dim">copies</Label> <Label>{copiesText(lanes)}</Label>
    </Line>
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
