// The row of views with their keys. On a page below those views, it shows the way back instead.
import type { ComponentType, ReactNode } from 'react';
import { useKeys } from '../hooks/use-keys.js';
import { useTerminalFits } from '../hooks/use-size.js';
import { useWatch } from '../hooks/use-watch.js';
import { belongsToFleet } from '../model/sequencers.js';
import { isInFleet, type Page } from '../model/state.js';
import { laneName } from '../text.js';
import { Label, Line } from './label.js';

export interface ViewEntry {
  View: ComponentType;
  /** As for `useKeys`. The menu shows the first. A view without keys is reached by a link. */
  hotkeys?: string;
  /** `cluster`: the fleet if one is watched, and otherwise the lane. */
  scope?: 'lane' | 'fleet' | 'cluster';
}

export function Menu({ views, hasPanels }: { views: Record<string, ViewEntry>; hasPanels?: boolean }): ReactNode {
  const { state, page, reading, dispatch } = useWatch();
  const entries = Object.entries(views).flatMap(([name, { hotkeys, scope }]) =>
    hotkeys ? { name, hotkeys, scope } : [],
  );
  const available = entries.filter(({ scope }) => !obstacleTo(scope));

  function obstacleTo(scope: ViewEntry['scope']): string | false {
    if (scope === 'lane') return page.scope === null && 'this view shows one lane; press 7, and open a lane with Enter';
    const hasFleet = isInFleet(state) || (reading && belongsToFleet(reading) && !state.isBundle);
    return scope === 'fleet' && !hasFleet && 'there is no fleet (seq run --lanes) to show';
  }

  function show({ name, scope }: (typeof entries)[number], hotkey = ''): void {
    const obstacle = obstacleTo(scope);
    if (obstacle) dispatch({ type: 'message', text: obstacle });
    else if (scope === 'fleet' && !isInFleet(state))
      dispatch({ type: 'open', route: { view: 'overview', scope: null } });
    else if (name === page.view && /[a-z]/.test(hotkey)) dispatch({ type: 'back' });
    else dispatch({ type: 'jump', view: name, prefersFleet: scope === 'fleet' || scope === 'cluster' });
  }

  useKeys(
    Object.fromEntries(
      entries.flatMap((entry) => entry.hotkeys.split('|').map((key) => [key, () => show(entry, key)])),
    ),
  );
  // Where a view has several panels, Ink handles Tab.
  const tabs = available.toSorted((a, b) => (a.hotkeys < b.hotkeys ? -1 : 1));
  const showNeighbour = (offset: number) => (): void =>
    show(tabs.at((tabs.findIndex(({ name }) => name === page.view) + offset) % tabs.length)!);
  useKeys({ tab: showNeighbour(1), shiftTab: showNeighbour(-1) }, !hasPanels);
  if (!useTerminalFits(60, 16)) return null;

  let room = state.size.columns;
  const kept = available.filter(({ name }) => (room -= name.length + 3) >= 1);
  const fitting = tabs.filter((tab) => kept.includes(tab));
  if (!fitting.some(({ name }) => name === page.view)) return <Breadcrumbs pages={state.stack} />;
  return (
    <Line paddingRight={0}>
      {fitting.map(({ name, hotkeys }) =>
        name === page.view ? (
          <Label key={name}>
            <Label tone="selected">{`${hotkeys[0]}:${name}`}</Label>{' '}
          </Label>
        ) : (
          <Label key={name}>
            <Label tone="accent">{hotkeys[0]}</Label>:{name}{' '}
          </Label>
        ),
      )}
    </Line>
  );
}

function Breadcrumbs({ pages }: { pages: readonly Page[] }): ReactNode {
  const names = pages.map(({ view, scope, id, height }, index) => {
    if (view === 'overview' && index > 0) return scope === null ? 'fleet' : `lane ${laneName(scope)}`;
    if (view === 'node' || view === 'sequencer') return `${view} ${id}`;
    return view === 'height' ? `height ${height}` : view;
  });
  return (
    <Line>
      <Label tone="dim">{names.slice(-6, -1).join(' › ')} › </Label>
      <Label tone="selected">{names.at(-1)}</Label>
    </Line>
  );
}
