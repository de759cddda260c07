// The loads under which a build is compared with the previous release.
import { spawn } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../src/lab/free-port.js';
import { waitUntil } from '../../src/lab/processes.js';
import { DATA, nextKey, sharingSide } from '../client/product.js';
import type { Build, BuildOptions } from '../support/build.js';
import type { Client } from '../support/load.js';
import { findProgram } from '../support/peer.js';

export interface Workload {
  what: string;
  /** What the callers need besides the build is put on `stack`. */
  callersOf(build: Build, stack: AsyncDisposableStack): Client[] | Promise<Client[]>;
  /** The rate over that of the previous release. The default is 1. */
  goal?: number;
  rounds?: { rounds: number; windowMs: number };
}

export interface SetUp {
  /** `folder` is that of the release. Absent for one lane with default flags. */
  optionsOf?(folder: string): Partial<BuildOptions>;
  workloads: Workload[];
}

const CALLERS = 64;
const LARGE_ITEM = Buffer.alloc(16_000, DATA);

const sharing = (callers: number) => (build: Build) => sharingSide(build, callers).clients;
const separate = (build: Build): Promise<Client[]> => build.connect(CALLERS);

function sharingWith(data: Buffer, options?: { wait: 'result' }): Workload['callersOf'] {
  return (build) => {
    const client = build.newClient();
    const send = (): Promise<number> => client.submit({ key: nextKey(), data }, options).then(() => 1);
    return Array.from({ length: CALLERS }, () => ({ send, close: () => client.close() }));
  };
}

/** HAProxy takes the sequencers in turn, so half of the connections or requests reach the standby. */
async function behindHaproxy(build: Build, stack: AsyncDisposableStack): Promise<Client[]> {
  const { path, why } = findProgram('haproxy', 'haproxy');
  if (path === null) throw new Error(why);
  const url = `http://127.0.0.1:${await freePort()}`;
  const file = join(stack.use(mkdtempDisposableSync(join(tmpdir(), 'seq-bench-haproxy-'))).path, 'haproxy.cfg');
  const timeouts = ['connect', 'client', 'server'].map((name) => `timeout ${name} 60s`);
  const servers = build.urls.map((one, at) => `server seq-${at} ${new URL(one).host}`);
  const lines = ['listen seq', 'mode http', `bind ${new URL(url).host}`, 'balance roundrobin', ...timeouts, ...servers];
  writeFileSync(file, `${lines.join('\n')}\n`);
  stack.use(spawn(path, ['-db', '-f', file], { stdio: 'ignore' }));
  await waitUntil({ what: 'HAProxy to start', timeoutMs: 30_000, everyMs: 100 }, () =>
    fetch(`${url}/livez`).then(
      ({ ok }) => ok || undefined,
      () => undefined,
    ),
  );
  return Array.from({ length: CALLERS }, () => {
    const client = build.newClient({ urls: [url] });
    return { send: () => client.submit({ key: nextKey(), data: DATA }).then(() => 1), close: () => client.close() };
  });
}

export const SET_UPS: SetUp[] = [
  {
    workloads: [
      { what: '1 caller', callersOf: sharing(1), goal: 1.7 },
      { what: '64 callers, shared client', callersOf: sharing(CALLERS), goal: 1.8 },
      { what: '1,024 callers, shared client', callersOf: sharing(1024), goal: 1.2 },
      { what: '64 separate callers', callersOf: separate, goal: 3 },
      { what: '64 plain POSTs', callersOf: (build) => build.connectRaw(CALLERS), goal: 1.2 },
      { what: '64 callers behind HAProxy', callersOf: behindHaproxy },
      { what: '64 callers with items of 16 kB', callersOf: sharingWith(LARGE_ITEM) },
    ],
  },
  {
    optionsOf: () => ({ lanes: CALLERS }),
    workloads: [
      { what: '64 callers with a lane each', callersOf: separate, goal: 2 },
      { what: 'one client over 64 lanes', callersOf: sharing(CALLERS), goal: 3 },
    ],
  },
  {
    optionsOf: () => ({ isSecure: true }),
    workloads: [{ what: '64 callers with TLS and a token', callersOf: separate }],
  },
  {
    optionsOf: (folder) => ({ flags: ['--apply', '--', process.execPath, join(folder, 'examples/tally.mjs')] }),
    workloads: [{ what: "64 callers of a child's results", callersOf: sharingWith(DATA, { wait: 'result' }) }],
  },
  {
    optionsOf: () => ({}),
    // Long enough for the window of keys to hold millions.
    workloads: [
      { what: 'five minutes at the highest rate', callersOf: sharing(1024), rounds: { rounds: 60, windowMs: 5000 } },
    ],
  },
];
