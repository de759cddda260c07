// The tables of what seq costs in time, CPU and memory, and of how that scales.
import { Cells, fromBench, type TableBuilder } from './cells.js';

const acrossGroups = (bench: Cells, what: string): string[] =>
  ['one group', 'three groups$', 'three groups over one'].map((column) => bench.figure(`${what}*, ${column}`));

const PART_FAULTS = ['hangs', 'is slow', 'fails'];

export const COST_TABLES: Record<string, TableBuilder> = {
  forwarding: fromBench('forwarding', (bench) => [
    ['CPU time per request', 'at the leader', 'through a follower', 'ratio'],
    ...['keyed', 'keyless'].map((kind) => [
      kind,
      ...['direct', 'forwarded', 'forwarded over direct'].map((way) =>
        bench.figure(`CPU time per ${kind} request over TLS, ${way}`),
      ),
    ]),
  ]),

  'optional parts': fromBench('isolation', (bench) => [
    ['p99 ÷ its healthy value', ...PART_FAULTS],
    ...['backup', 'snapshots', 'token file', 'log'].map((part) => [
      part,
      ...PART_FAULTS.map((fault) => bench.figure(`${part} ${fault}: p99 over healthy`)),
    ]),
  ]),

  'fleet repair': fromBench('repair-fleet', (bench) => [
    ['100 damaged lanes among 1,000', 'measured'],
    ['Time of `seq repair --lanes`', bench.figure('*: time')],
    ['Its peak memory', bench.figure('*: peak memory')],
    ['The slowest commit of the busy lanes', bench.figure('*: slowest commit')],
  ]),

  capacity: fromBench('scale-out', (bench) => [
    ['', 'one group', 'three groups', 'ratio'],
    ['Results for items of 32 KiB, just after the start', ...acrossGroups(bench, 'results for items of 32 KiB')],
    ['Results for items of 100 bytes, after those', ...acrossGroups(bench, '60 lanes, 40 ms per item: results')],
    ['CPU time of all sequencers and nodes per small item', ...acrossGroups(bench, 'CPU time')],
    ['Items applied by the busiest process', ...acrossGroups(bench, 'items applied')],
    ['Size of the largest store', ...acrossGroups(bench, 'stored')],
  ]),

  commit: fromBench('commit', (bench) => [
    ['p50 of a commit ÷ p50 of the SETs, 1 KB', 'no persistence', '`everysec`', '`always`'],
    ...[3, 5].map((nodes) => [
      `${nodes} nodes`,
      ...['none', 'everysec', 'always'].map((persistence) => bench.ratio(`n${nodes}.${persistence}.p50`)),
    ]),
  ]),

  'block size': fromBench('commit', (bench) => [
    ['three nodes without persistence', 'p50 of a commit'],
    [
      'Blocks of 1 KB, 64 KB and 1 MiB',
      [1, 64, 1024].map((kb) => bench.latency('By size', `commit ${kb} KB`)).join(', '),
    ],
    ['With 100,000 retained blocks ÷ with 100', bench.ratio('length.100000')],
  ]),

  fleet: fromBench('fleet', (bench) => {
    const list = (...patterns: string[]): string => patterns.map((pattern) => bench.figure(pattern)).join(', ');
    return [
      ['1,000 lanes', 'measured'],
      ['Memory of an idle process', list('1000 idle lanes: memory')],
      [
        'CPU of an idle process, and of an idle Redis server',
        list('*processor of a process', '*processor of a server'),
      ],
      [
        'Rate of 100 busy lanes ÷ one lane, with 1, 100 and 1,000 items a request',
        list('*, 1 a request', '*, 100 a request', '*, 1000 a request'),
      ],
      ['`seq status --lanes`, and `seq lane ls`', list('seq status*p50', 'seq lane ls, p50')],
      [
        '`kill -9` of a process, from the end of the lease until all its lanes have leaders',
        list('kill -9*led again*all'),
      ],
      ['SIGTERM, until all lanes of the process are handed over', list('SIGTERM*handed over')],
      ['Time without a leader for each of those lanes, p50 and p99', list('SIGTERM: gap*p50', 'SIGTERM: gap*p99')],
      ['A third process joins, until the lanes are balanced', list('a third joins two: balanced')],
      ['A Redis server restarts empty, until it is re-admitted in every lane', list('*all lanes re-admitted')],
    ];
  }),

  applications: fromBench('applications', (bench) => [
    ['with a child', 'ratio'],
    [
      'Rate of 64 callers that share a client and wait for results ÷ their rate without a child',
      bench.ratio('results'),
    ],
    ...['leader', 'follower'].map((role) => [
      `p50 of a linearizable read ÷ that of a submission, at the ${role}`,
      bench.ratio(`read.${role}`),
    ]),
  ]),

  copying: (recording) => {
    const data = new Cells(recording, 'data');
    const disk = new Cells(recording, 'disk');
    return [
      ['operation', 'speed', 'peak memory'],
      [
        'The leader refills an empty node with 80 MB, until the node votes',
        data.figure('re-admission*80 MB'),
        data.figure('leader after'),
      ],
      [
        'A follower starts with an empty store and catches up on 80 MB',
        data.figure('follower with*80 MB'),
        data.figure('follower catching up'),
      ],
      ['`seq stream verify`', data.figure('seq stream verify'), data.figure('seq stream verify: most memory')],
      [
        'Backup of 240 MB to a directory',
        disk.figure('backup of 240 MB'),
        disk.figure('backup of 240 MB: most memory'),
      ],
      ['Restore of that backup', disk.figure('restore of 240 MB'), disk.figure('restore of 240 MB: most memory')],
    ];
  },

  refill: fromBench('readmission', (bench) => [
    ['', 'p50', 'p99'],
    ['A submission while a node is refilled ÷ at other times', bench.ratio('p50'), bench.ratio('p99')],
  ]),

  overhead: (recording) => {
    const startup = new Cells(recording, 'startup');
    const monitoring = new Cells(recording, 'monitoring');
    const release = new Cells(recording, 'release');
    return [
      ['', 'measured'],
      ['Run time of `seq status` ÷ that of `node -e 0`', startup.ratio('status')],
      [
        'CPU and memory of an idle leader',
        ['processor', 'memory'].map((what) => startup.figure(`*idle leader*${what}`)).join(', '),
      ],
      [
        'Peak memory of the client, the leader and the standby, with 100,000 calls at once',
        ['client', 'leader', 'standby']
          .map((part) => release.figure(`100,000*this build: peak memory of the ${part}`))
          .join(', '),
      ],
      ...['one lane', '64 lanes'].map((size) => [
        `Share of monitoring in each of two busy sequencers, ${size}`,
        ['seq-a', 'seq-b'].map((id) => monitoring.figure(`measuring in ${id}, ${size}`)).join(', '),
      ]),
    ];
  },
};
