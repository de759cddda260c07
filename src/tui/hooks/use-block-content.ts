import { useEffect, useState } from 'react';
import { describeContent, type Candidate } from '../model/blocks.js';
import { useWatch } from './use-watch.js';

/** Reads the payload once, because a block with the same hash never changes. Key the component by that hash. */
export function useBlockContent({ entry: { height, hash }, nodes }: Candidate): [name: string, text: string][] {
  const { effects } = useWatch();
  const [content, setContent] = useState<[string, string][]>([['items', 'reading…']]);
  const node = nodes[0]!;
  useEffect(() => {
    void effects?.readBlock({ node, height, hash }).then((block) => setContent(describeContent(block)));
  }, [effects, node, height, hash]);
  return content;
}
