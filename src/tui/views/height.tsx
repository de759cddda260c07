// One height: every version of its block, how they differ, and what became of their items. The lines are those of
// `seq stream inspect --height H --data`.
import { useMemo, type ReactNode } from 'react';
import { comparisonLines, type ComparisonLine } from '../../core/compare/comparison-lines.js';
import type { Tone } from '../components/label.js';
import { Pager, usePagerWidth } from '../components/pager.js';
import { useComparison } from '../hooks/use-comparison.js';
import { useKeys } from '../hooks/use-keys.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { heightCommands } from '../model/commands.js';
import { findingsAbout } from '../model/findings.js';
import { wrap } from '../text.js';

const TONES: Record<ComparisonLine['tone'], Tone> = {
  plain: 'plain',
  heading: 'bold',
  dim: 'dim',
  removed: 'removed',
  added: 'OK',
  warning: 'WARN',
};

export function Height(): ReactNode {
  const { page, dispatch } = useWatch();
  const reading = useReading();
  const height = page.height!;
  const width = usePagerWidth();
  const { comparison, failure, isReading } = useComparison(height);
  const lines = useMemo(() => {
    if (failure)
      return wrap(`${failure}; press r to try again`, width).map((text) => ({ text, tone: 'WARN' as const }));
    const all = comparison ? comparisonLines(comparison, { width, maxItems: Infinity }) : [];
    return all.map(({ text, tone }) => ({ text, tone: TONES[tone] }));
  }, [comparison, failure, width]);
  const diverged = reading.cluster.nodes.find((node) => (node.firstDivergentHeight ?? Infinity) <= height);
  const steps = diverged && findingsAbout(reading, 'node', diverged.id)[0]?.next;
  const moveBy = (offset: number) => (): void =>
    dispatch({ type: 'open', route: { view: 'height', height: Math.max(1, height + offset) } });
  useKeys({ '<': moveBy(-1), '>': moveBy(1) });
  return (
    <Pager
      title={`HEIGHT ${height}`}
      note={isReading && 'reading…'}
      lines={lines}
      selection={{ steps, commands: heightCommands(comparison, reading.cluster), hints: [['< >', 'height']] }}
    />
  );
}
