import { Box, type BoxProps, type DOMElement } from 'ink';
import type { ReactNode, Ref } from 'react';
import { useTerminalFits } from '../hooks/use-size.js';
import { useWatch } from '../hooks/use-watch.js';
import { useHasFocus } from './focus.js';
import { Label, Line } from './label.js';

interface PanelProps extends BoxProps {
  title: string;
  notes?: readonly (string | false | undefined)[];
  /** For `useSize`. */
  contentRef?: Ref<DOMElement>;
  children: ReactNode;
}

/** The cells that a panel's border takes. Where rows are scarce, it is only a rule above the panel. */
export function useBorderSize(): { rows: number; columns: number } {
  const isBoxed = useTerminalFits(60, useWatch().page.view === 'overview' ? 40 : 16);
  return isBoxed ? { rows: 2, columns: 2 } : { rows: 1, columns: 0 };
}

/** A titled box. It shares the free space with its siblings, unless its props say otherwise. */
export function Panel({ title, notes = [], contentRef, children, ...box }: PanelProps): ReactNode {
  const hasFocus = useHasFocus();
  const isBoxed = useBorderSize().columns > 0;
  const note = notes.filter(Boolean).join(', ');
  return (
    <Box flexDirection="column" flexGrow={1} flexBasis={0} {...box}>
      <Box
        flexDirection="column"
        flexGrow={1}
        flexBasis={0}
        borderStyle="round"
        borderColor={hasFocus ? 'cyan' : undefined}
        borderDimColor={!hasFocus}
        borderLeft={isBoxed}
        borderRight={isBoxed}
        borderBottom={isBoxed}
      >
        <Box ref={contentRef} flexDirection="column" flexGrow={1} flexBasis={0} overflowY="hidden">
          {children}
        </Box>
      </Box>
      <Line position="absolute" width="100%">
        <Label tone="bold">{` ${title} `}</Label>
        {note && <Label tone="dim">{`(${note}) `}</Label>}
      </Line>
    </Box>
  );
}
