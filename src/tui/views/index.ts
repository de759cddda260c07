// Every view of the screen. A narrow menu keeps those that come first here, and lists them in the order of their keys.
import type { ViewEntry } from '../components/menu.js';
import { Agreement } from './agreement.js';
import { Callers } from './callers.js';
import { EventDetails, Events, Since } from './events.js';
import { FindingDetails, Findings } from './findings.js';
import { Height } from './height.js';
import { Help } from './help.js';
import { Lanes } from './lanes.js';
import { Chain, Lease } from './lease.js';
import { History, Load } from './load.js';
import { NodeDetails } from './node.js';
import { Nodes } from './nodes.js';
import { Overview } from './overview.js';
import { SequencerDetails, Sequencers } from './sequencers.js';

export const VIEWS: Record<string, ViewEntry> = {
  overview: { View: Overview, hotkeys: '0' },
  findings: { View: Findings, hotkeys: 'f' },
  nodes: { View: Nodes, hotkeys: '3' },
  sequencers: { View: Sequencers, hotkeys: '4' },
  blocks: { View: Agreement, hotkeys: '5', scope: 'lane' },
  events: { View: Events, hotkeys: '6|e' },
  lanes: { View: Lanes, hotkeys: '7', scope: 'fleet' },
  callers: { View: Callers, hotkeys: '8', scope: 'cluster' },
  load: { View: Load, hotkeys: 'l' },
  history: { View: History, hotkeys: 'h' },
  lease: { View: Lease, hotkeys: '1', scope: 'lane' },
  chain: { View: Chain, hotkeys: '2', scope: 'lane' },
  finding: { View: FindingDetails },
  node: { View: NodeDetails },
  sequencer: { View: SequencerDetails },
  height: { View: Height },
  event: { View: EventDetails },
  since: { View: Since },
  help: { View: Help },
};
