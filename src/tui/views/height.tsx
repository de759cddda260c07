// One height. If the nodes hold different blocks there, these are shown side by side.
import { Box } from 'ink';
import type { ReactNode } from 'react';
import { describeVerdict } from '../../core/protocol/describe.js';
import { Focusable, FocusGroup, useHasFocus } from '../components/focus.js';
import { Label, Line } from '../components/label.js';
import { Panel } from '../components/panel.js';
import { useBlockContent } from '../hooks/use-block-content.js';
import { useKeys } from '../hooks/use-keys.js';
import { useSelection } from '../hooks/use-selection.js';
import { useSize } from '../hooks/use-size.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { compareBlocks, type Candidate } from '../model/blocks.js';
import { REPAIR } from '../model/commands.js';
import { wrap } from '../text.js';
import { headerFacts } from './block.js';

export function Height(): ReactNode {
  const { state, page, dispatch } = useWatch();
  const { verdict, candidates, absences } = compareBlocks(useReading().lane!, page.height!);
  const hashes = candidates.map(({ entry }) => entry.hash);
  const moveBy = (offset: number) => (): void => {
    const id = hashes[Math.max(0, hashes.indexOf(page.focus!)) + offset];
    if (id) dispatch({ type: 'focus', id });
  };
  // With tabs, the arrows change the lane.
  useKeys({ leftArrow: moveBy(-1), rightArrow: moveBy(1) }, state.roots.length === 1);
  const summary = [describeVerdict(verdict), ...absences].join('; ');
  return (
    <FocusGroup initial={hashes[0] ?? ''}>
      {wrap(summary, state.size.columns - 2).map((line, index) => (
        <Line key={index}>{line}</Line>
      ))}
      <Box flexGrow={1} flexBasis={0}>
        {candidates.map((candidate) => (
          <Focusable key={candidate.entry.hash} id={candidate.entry.hash}>
            <BlockCard candidate={candidate} rivals={candidates.filter((other) => other !== candidate)} />
          </Focusable>
        ))}
      </Box>
    </FocusGroup>
  );
}

function BlockCard({ candidate, rivals }: { candidate: Candidate; rivals: Candidate[] }): ReactNode {
  const { letter, status, entry } = candidate;
  const { dispatch } = useWatch();
  const hasFocus = useHasFocus();
  const { ref, height } = useSize();
  const facts = [...headerFacts(candidate), ...useBlockContent(candidate)].filter(([, text]) => text !== '');
  const others = rivals.flatMap(headerFacts);
  useKeys(
    { return: () => dispatch({ type: 'open', route: { view: 'block', height: entry.height, id: entry.hash } }) },
    hasFocus,
  );
  useSelection({ canOpen: true, commands: [REPAIR] });
  return (
    <Panel title={`${hasFocus ? '› ' : ''}BLOCK ${letter}`} notes={[rivals.length > 0 && '* differs']} contentRef={ref}>
      {facts.slice(0, height).map(([name, text]) => {
        const differs = others.some((other) => other[0] === name && other[1] !== text);
        return (
          <Line key={name}>
            <Label tone="dim">{`${differs ? '*' : ' '} ${name}`.padEnd(9)}</Label>
            <Label tone={!differs ? 'plain' : status === 'committed' ? 'OK' : 'WARN'}>{text}</Label>
          </Line>
        );
      })}
    </Panel>
  );
}
