// One block, with its whole header and its items.
import type { ReactNode } from 'react';
import { Details, type Fact } from '../components/details.js';
import { useBlockContent } from '../hooks/use-block-content.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { compareBlocks, type Candidate } from '../model/blocks.js';
import { bytes } from '../text.js';

export function Block(): ReactNode {
  const { height, id } = useWatch().page;
  const candidate = compareBlocks(useReading().lane!, height!).candidates.find(({ entry }) => entry.hash === id);
  if (!candidate)
    return <Details title={`BLOCK ${height}`} facts={[]} empty="no responding node holds this block now" />;
  return <BlockDetails candidate={candidate} />;
}

function BlockDetails({ candidate }: { candidate: Candidate }): ReactNode {
  const content = useBlockContent(candidate);
  return <Details title={`BLOCK ${candidate.entry.height}`} facts={[...headerFacts(candidate), ...content]} />;
}

export function headerFacts({ entry, nodes, status }: Candidate): Fact[] {
  return [
    ['state', status],
    ['nodes', nodes.join(', ')],
    ['epoch', entry.epoch],
    ['owner', entry.owner],
    ['time', new Date(entry.timestamp).toJSON() ?? entry.timestamp],
    ['hash', entry.hash],
    ['parent', entry.parent],
    ['size', bytes(entry.size)],
  ];
}
