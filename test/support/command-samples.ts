// One successful run of every command, in an order that works with one lab. The contract test (test/cli) uses it to
// check formats, streams and limits. A unit test checks that no command is missing here.
export interface Sample {
  args: string[];
  /** Default 0. Several codes if the state of a running cluster or of a busy machine decides. */
  exit?: number | number[];
  /** Changes nothing, however often it runs. So it is tried in every format and through every kind of pipe. */
  probe?: boolean;
  /**
   * Not run in the common test, which lacks the state or the time for it. The value names the test that checks its
   * answer against the schema.
   */
  elsewhere?: string;
}

const LAB = ['-c', 'lab'];
const CHECKED = { probe: true, exit: [0, 1] };

export const SAMPLES: [id: string, sample: Sample][] = [
  ['lab:up', { args: ['--ttl', '2s', '--block-time', '200ms'] }],
  ['lab:status', { args: [], probe: true }],
  ['lab:logs', { args: ['r1', '--lines', '2'], probe: true }],
  ['wait', { args: [...LAB, '--for', 'healthy', '--timeout', '30s'], probe: true }],
  ['status', { args: LAB, probe: true }],
  ['node:list', { args: LAB, probe: true }],
  ['watch', { args: [...LAB, '--once'], probe: true }],
  ['epoch:show', { args: LAB, probe: true }],
  ['events', { args: LAB, probe: true }],
  ['history', { args: LAB, probe: true }],
  ['doctor', { args: LAB, probe: true }],
  ['stream:inspect', { args: LAB, probe: true }],
  ['stream:verify', { args: LAB, probe: true }],
  ['verify', { args: LAB, probe: true }],
  ['stream:diff', { args: [...LAB, '--on', 'r1'], probe: true }],
  ['stream:orphans', { args: LAB, probe: true }],
  ['stream:tail', { args: [...LAB, '--limit', '2'], probe: true }],
  ['check', { args: LAB, ...CHECKED }],
  ...(['all', 'epoch', 'lag', 'leader', 'nodes', 'quorum', 'stream'].map((what) => [
    `check:${what}`,
    { args: LAB, ...CHECKED },
  ]) as [string, Sample][]),
  ['config:show', { args: LAB, probe: true }],
  ['config:validate', { args: [], probe: true }],
  ['context:ls', { args: [], probe: true }],
  ['completion:bash', { args: [], probe: true }],
  ['completion:fish', { args: [], probe: true }],
  ['completion:zsh', { args: [], probe: true }],
  ['completion:line', { args: ['bash'], probe: true }],
  ['explain', { args: ['FENCING_ERROR'], probe: true }],
  ['alerts:print', { args: [], probe: true }],
  ['dashboard:print', { args: [], probe: true }],
  ['service:print', { args: ['systemd', ...LAB], probe: true }],
  ['context:set', { args: ['other', '--node', 'redis://127.0.0.1:1'] }],
  ['context:use', { args: ['other'] }],
  ['context:rm', { args: ['other'] }],
  ['submit', { args: [...LAB, 'items.txt'] }],
  ['snapshot', { args: [] as string[], elsewhere: 'test/integration/core/lane/snapshots.test.ts' }],
  ['query', { args: [...LAB, '1'], elsewhere: 'test/integration/core/child/applications.test.ts' }],
  ['trace', { args: [...LAB, '--height', '1'], exit: [0, 1], probe: true }],
  ['bench', { args: [...LAB, '--dry-run'] }],
  ['hold', { args: [...LAB, '--for', '1m', '--reason', 'a test'] }],
  ['resume', { args: LAB }],
  ['lane:add', { args: [...LAB, 'tile-1', 'tile-2'] }],
  ['lane:ls', { args: LAB, probe: true }],
  ['lane:move', { args: [...LAB, 'tile-1', '--to', 'nobody'], exit: 66 }],
  ['lane:pin', { args: [...LAB, 'tile-1', '--to', 'nobody'], exit: 66 }],
  ['lane:freeze', { args: [...LAB, '--for', '1m', '--dry-run'] }],
  ['lane:unfreeze', { args: LAB }],
  ['lane:unpin', { args: [...LAB, 'tile-1'] }],
  ['lane:balance', { args: [...LAB, '--dry-run'] }],
  ['cordon', { args: [...LAB, 'nobody', '--dry-run'], exit: 66 }],
  ['uncordon', { args: [...LAB, 'seq-a'] }],
  ['rollout:sequencers', { args: [...LAB, '--abandon'] }],
  ['rollout:nodes', { args: [...LAB, '--abandon', '--dry-run'] }],
  ['lane:drain', { args: [...LAB, 'nobody', '--dry-run'], exit: 66 }],
  ['lane:rm', { args: [...LAB, 'tile-2', '--dry-run'] }],
  ['epoch:heal', { args: [...LAB, '--dry-run'] }],
  ['repair:plan', { args: LAB, probe: true }],
  ['repair:verify', { args: LAB, probe: true, exit: [0, 1] }],
  ['repair:apply', { args: [...LAB, '--dry-run'] }],
  ['repair:undo', { args: [...LAB, '--dry-run'], exit: 66 }],
  ['repair', { args: [...LAB, '--dry-run'] }],
  ['stepdown', { args: [...LAB, '--yes', '--timeout', '30s'] }],
  ['cluster:init', { args: LAB, exit: 76 }],
  ['cluster:recover', { args: [...LAB, '--dry-run'] }],
  ['cluster:resize', { args: [], elsewhere: 'test/integration/core/change/membership/resize.test.ts' }],
  ['cluster:set', { args: [], elsewhere: 'test/integration/core/change/membership/resize.test.ts' }],
  ['cluster:upgrade', { args: [...LAB, '--dry-run'] }],
  ['node:replace', { args: [], elsewhere: 'test/integration/core/change/membership/node-replace.test.ts' }],
  ['node:admit', { args: [...LAB, '--on', 'r1', '--timeout', '30s'] }],
  ['stream:export', { args: [...LAB, '--file', 'new.bundle'] }],
  ['lab:pause', { args: ['r3'] }],
  ['lab:unpause', { args: ['r3'] }],
  ['lab:wipe', { args: ['r3'] }],
  ['lab:kill', { args: ['seq-b'] }],
  ['lab:start', { args: ['seq-b'] }],
  ['lab:scenario', { args: ['reset'] }],
  ['lab:demo', { args: [], exit: [0, 75] }],
  ...(['create', 'ls', 'verify', 'restore', 'prune'].map((what) => [
    `backup:${what}`,
    { args: [] as string[], elsewhere: 'test/integration/core/backup/backup.test.ts' },
  ]) as [string, Sample][]),
  ['backup:drill', { args: [], elsewhere: 'test/integration/core/backup/backup-drill.test.ts' }],
  ['store:forget', { args: [...LAB, '--dry-run'] }],
  ['run', { args: [], elsewhere: 'test/integration/cli/run/run-refusals.test.ts' }],
  ['replay', { args: [], elsewhere: 'test/integration/core/replay/replay.test.ts' }],
  ['lock', { args: [], elsewhere: 'test/integration/core/lock/lock.test.ts' }],
  ['chaos', { args: [], elsewhere: 'test/chaos/chaos.test.ts' }],
  ['lab:down', { args: [] }],
];
