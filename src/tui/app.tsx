// The root of the screen: a header, the view of the current page, and a footer.
import { Box } from 'ink';
import { useState, useSyncExternalStore, type ReactNode } from 'react';
import { Footer } from './components/footer.js';
import { Header, LaneTabs } from './components/header.js';
import { Menu } from './components/menu.js';
import { useGlobalKeys } from './hooks/use-global-keys.js';
import { useTerminalFits } from './hooks/use-size.js';
import { useWatch, WatchContext, type Effects, type Selection } from './hooks/use-watch.js';
import { currentPage, hasTabs, pageKey, shownReading } from './model/state.js';
import type { Store } from './store.js';
import { VIEWS } from './views/index.js';

export function App({ store, effects }: { store: Store; effects?: Effects }): ReactNode {
  const state = useSyncExternalStore(store.subscribe, () => store.state);
  const [selection, select] = useState<Selection>({});
  const { dispatch } = store;
  return (
    <WatchContext value={{ state, page: currentPage(state), reading: shownReading(state), dispatch, select, effects }}>
      <Layout selection={selection} />
    </WatchContext>
  );
}

function Layout({ selection }: { selection: Selection }): ReactNode {
  const { state, page, reading, effects } = useWatch();
  const hasBody = useTerminalFits(40, 8);
  const { columns, rows } = state.size;
  const { View } = VIEWS[page.view]!;
  useGlobalKeys();
  if (!hasBody) return <Header />;
  return (
    // A printed frame leaves a row for the prompt.
    <Box flexDirection="column" width={columns} height={effects ? rows : rows - 1}>
      {hasTabs(state) && <LaneTabs />}
      <Header />
      {effects && <Menu views={VIEWS} hasPanels={selection.hasSiblings} />}
      <Box flexDirection="column" flexGrow={1} flexBasis={0} overflowY="hidden">
        {reading && <View key={pageKey(page)} />}
      </Box>
      <Footer selection={selection} />
    </Box>
  );
}
