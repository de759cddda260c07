// Where an operator sees the settings that a lane has agreed on.
import { expect, test } from 'vitest';
import { statusResultOf } from '../../../support/states/status-result.js';
import { windowFact } from '../../../../src/cli/present/cluster/dedup-window.js';
import { fleetSettingsFacts } from '../../../../src/cli/present/cluster/lane-settings.js';
import { drawTable } from '../../../../src/cli/present/draw-table.js';
import { inspectCluster } from '../../../../src/core/inspect/view/inspect.js';
import { reportSettings } from '../../../../src/core/inspect/view/lane-settings.js';
import { configurationText, DEFAULT_AGREED, newest } from '../../../../src/core/protocol/configuration.js';
import { settingsFrom } from '../../../../src/core/protocol/open-settings.js';
import { stillClock } from '../../../support/states/made-states.js';
import { MemoryNode, type MemoryServer } from '../../../support/memory/memory-node.js';
import { renderText } from '../../../support/terminal/render-text.js';
import { IDENTITY, VirtualCluster } from '../../../support/memory/virtual-cluster.js';

const CHOSEN = { dedupItems: 765_432, maxBlockBytes: 3 * 2 ** 20 };

async function statusAfter(change: (server: MemoryServer) => void) {
  const { servers } = new VirtualCluster();
  servers.forEach(change);
  const nodes = servers.map((server) => new MemoryNode(server, IDENTITY, stillClock));
  return statusResultOf(await inspectCluster({ nodes, limitMs: 100, clock: stillClock }));
}

test('JSON and -o wide show the chosen values, and no default for a setting that is still open', async () => {
  const result = await statusAfter(({ state: { record } }) => {
    record!.config = configurationText({ ...newest(record!.config ?? '')!, settings: settingsFrom(CHOSEN) });
  });
  expect(result.data).toMatchObject({ settings: { ...CHOSEN, dedupMs: null, producerType: null, autoRecover: false } });
  const showing = (['table', 'wide', 'plain', 'csv'] as const).filter((format) =>
    renderText(result, { format, width: 200, colour: false, quiet: false, fields: [], drawTable }).includes(
      'dedup-window not chosen yet, dedup-items 765432, max-block-bytes 3MiB',
    ),
  );
  expect(showing).toEqual(['wide']);
});

test('the settings of empty nodes are unknown', async () => {
  expect((await statusAfter((server) => server.wipe())).data).toMatchObject({ settings: null });
});

test('a fleet has one line for the lanes that share their settings', () => {
  const lanes = [
    ...['a', 'b', 'c', 'd'].map((name) => ({ name, settings: reportSettings(DEFAULT_AGREED) })),
    { name: 'large', settings: reportSettings({ ...DEFAULT_AGREED, ...CHOSEN }) },
    { name: 'lost', settings: null },
  ];
  expect(fleetSettingsFacts(lanes).map(([, text]) => text)).toEqual([
    expect.stringMatching(/1MiB.*\(4 lanes\)$/),
    expect.stringMatching(/3MiB.*\(large\)$/),
    'unknown (lost)',
  ]);
});

test.each([
  [[null], 'no key has been evicted'],
  [[null, undefined], 'unknown'],
  [[9000, null, 4000], 'keys of the last 4 s are remembered (lane l2, the shortest window)'],
])('lanes with de-duplication windows of %j ms → %s', (lengths, text) => {
  const lanes = lengths.map((lengthMs, at) => ({
    name: `l${at}`,
    dedupWindow: lengthMs === undefined ? undefined : { lengthMs, limitedByCount: false },
  }));
  expect(windowFact(lanes)[1]).toBe(text);
});
