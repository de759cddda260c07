// All text reaches Ink through `Label`, so that no name from a node or a sequencer can control the terminal.
import chalk from 'chalk';
import { Box, Text, type BoxProps, type TextProps } from 'ink';
import { Children, memo, type ReactNode } from 'react';
import type { Verdict } from '../../core/errors/verdicts.js';
import { clean } from '../text.js';

// The terminal's own sixteen colours. terminal/theme.ts decides whether they are shown, so Ink must not guess.
chalk.level = 1;

const TONES = {
  plain: {},
  dim: { dimColor: true },
  bold: { bold: true },
  accent: { color: 'cyan' },
  selected: { color: 'black', backgroundColor: 'cyan' },
  removed: { color: 'red' },
  OK: { color: 'green' },
  WARN: { color: 'yellow' },
  CRIT: { color: 'red', bold: true },
  UNKNOWN: { color: 'magenta' },
  'OK badge': { color: 'black', backgroundColor: 'green' },
  'WARN badge': { color: 'black', backgroundColor: 'yellow' },
  'CRIT badge': { color: 'whiteBright', backgroundColor: 'red', bold: true },
  'UNKNOWN badge': { color: 'black', backgroundColor: 'magenta' },
} satisfies Record<string, TextProps>;

export type Tone = keyof typeof TONES;

/** One line of text, which is cut off where it does not fit. Labels can be nested. */
export const Label = memo(function Label({ tone = 'plain', children }: { tone?: Tone; children: ReactNode }) {
  return (
    <Text wrap="truncate" {...TONES[tone]}>
      {Children.map(children, (child) => (typeof child === 'string' ? clean(child) : child))}
    </Text>
  );
});

export function Badge({ verdict }: { verdict: Verdict | undefined }): ReactNode {
  return <Label tone={`${verdict ?? 'UNKNOWN'} badge`}>{` ${verdict ?? '?'} `}</Label>;
}

type LineProps = Omit<BoxProps, 'right'> & { children: ReactNode; right?: ReactNode };

/** A row of the screen. The text on the left is cut off to make room for `right`. */
export function Line({ children, right, ...box }: LineProps): ReactNode {
  return (
    <Box height={1} flexShrink={0} paddingX={1} columnGap={2} {...box}>
      <Box flexGrow={1} flexBasis={0}>
        <Label>{children}</Label>
      </Box>
      {right && <Label>{right}</Label>}
    </Box>
  );
}
