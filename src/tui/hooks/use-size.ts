import { measureElement, type DOMElement } from 'ink';
import { useLayoutEffect, useRef, useState, type RefObject } from 'react';
import { useWatch } from './use-watch.js';

interface Measured {
  ref: RefObject<DOMElement | null>;
  width: number;
  height: number;
}

/** The size that flexbox has given the box with this ref. It must not depend on the box's content. */
export function useSize(): Measured {
  const ref = useRef<DOMElement>(null);
  const [size, setSize] = useState({ width: 0, height: 0 });
  // Any change of the state may resize a neighbour, and thus this box.
  const watch = useWatch();
  useLayoutEffect(() => {
    const { width, height } = measureElement(ref.current!);
    if (width !== size.width || height !== size.height) setSize({ width, height });
  }, [watch, size]);
  return { ref, ...size };
}

export function useTerminalFits(columns: number, rows: number): boolean {
  const { size } = useWatch().state;
  return size.columns >= columns && size.rows >= rows;
}
