// The screen as Ink sees it: one text per band, each with its own selector. A band whose text has not changed is not
// drawn again.
import { Box, Text, Transform, useInput } from 'ink';
import { useSyncExternalStore } from 'react';
import { bands, type Band as BandPlace } from '../layout.js';
import type { Key } from '../model-ui.js';
import type { WatchStore } from '../store.js';
import { keysOf } from '../keys.js';

export function App({ store, onKey }: { store: WatchStore; onKey: (key: Key) => void }) {
  // A string, so that an unchanged layout is an equal snapshot.
  const plan = useSyncExternalStore(store.subscribe, () =>
    bands(store.state)
      .map((band) => `${band.kind} ${band.height}`)
      .join(','),
  );
  useInput((input, key) => {
    for (const one of keysOf(input, key, store.state.ui.typing !== null)) onKey(one);
  });
  return (
    <Box flexDirection="column">
      {plan.split(',').map((text) => {
        const [kind = '', height = ''] = text.split(' ');
        return <Band key={kind} store={store} band={{ kind: kind as BandPlace['kind'], height: Number(height) }} />;
      })}
    </Box>
  );
}

/** What the screen of a fleet gives Ink. */
interface FleetSource {
  subscribe(listener: () => void): () => void;
  /** A new array for each frame. */
  rows: readonly string[];
  typing: boolean;
  press(key: Key): void;
}

export function FleetApp({ source }: { source: FleetSource }) {
  const rows = useSyncExternalStore(source.subscribe, () => source.rows);
  useInput((input, key) => {
    for (const one of keysOf(input, key, source.typing)) source.press(one);
  });
  return <Rows rows={rows} />;
}

function Band({ store, band }: { store: WatchStore; band: BandPlace }) {
  return <Rows rows={useSyncExternalStore(store.subscribe, () => store.text(band)).split('\n')} />;
}

/**
 * The rows are passed in as the transformation of a placeholder that never changes. Ink remembers the size of every
 * text that it ever measured. A screen with new text every second would use more and more memory.
 */
function Rows({ rows }: { rows: readonly string[] }) {
  return (
    <Transform transform={(_line, index) => rows[index] ?? ''}>
      <Text>{rows.map(() => '.').join('\n')}</Text>
    </Transform>
  );
}
