import { useEffect, useState } from 'react';
import type { HeightComparison } from '../../core/compare/types.js';
import type { Reading } from '../model/reading.js';
import { errorText } from '../text.js';
import { useKeys } from './use-keys.js';
import { useReading, useWatch } from './use-watch.js';

interface ComparisonState {
  /** The previous one stays while the next one is read. */
  comparison?: HeightComparison;
  failure?: string;
  isReading: boolean;
}

/** Payloads are large, so they are read again only on request, or when a reading shows a change at that height. */
export function useComparison(height: number): ComparisonState {
  const { effects } = useWatch();
  const [state, setState] = useState<ComparisonState>({ isReading: true });
  const [requests, setRequests] = useState(0);
  const signature = signatureAt(height, useReading());
  useKeys({ r: () => state.isReading || setRequests(requests + 1) });
  useEffect(() => {
    const cancel = new AbortController();
    setState((before) => ({ ...before, isReading: true }));
    void effects
      ?.compare(height, cancel.signal)
      .then(
        (comparison) => ({ comparison }),
        (error: unknown) => ({ failure: errorText(error) }),
      )
      .then((result) => cancel.signal.aborted || setState({ ...result, isReading: false }));
    return () => cancel.abort();
  }, [effects, height, signature, requests]);
  return state;
}

function signatureAt(height: number, reading: Reading): string {
  const { cluster, leader, committed, conflicts, nodes } = reading.cluster;
  // A node that is rebuilt between two readings shows only a new incarnation.
  const incarnations = reading.lane!.nodes.map(({ good }) => good?.view.incarnation);
  const copies = nodes.map(({ id, admitted, head, firstDivergentHeight }) => [
    id,
    admitted,
    head === null ? null : head >= height,
    firstDivergentHeight,
  ]);
  // A new leader may commit the items of a losing block at another position.
  return JSON.stringify([
    cluster,
    leader?.epoch,
    (committed?.height ?? 0) >= height,
    conflicts.length,
    copies,
    incarnations,
  ]);
}
