// How a process finds out how it was started, and the step that starts it again.
import { expect, test } from 'vitest';
import { detectLaunch, type ProcessContext } from '../../../../src/cli/run/launch.js';
import { readLaunch } from '../../../../src/core/errors/launch.js';
import { stepLines } from '../../../../src/core/errors/step-lines.js';
import { inLane, seq } from '../../../../src/core/errors/steps.js';
import type { Facts } from '../../../../src/core/inspect/view/findings/facts.js';
import { suggestedAction } from '../../../../src/tui/model/action.js';
import { restart } from '../../../../src/core/inspect/view/findings/intents.js';
import { plannedSteps } from '../../../support/planned-steps.js';

const SHELL: ProcessContext = {
  env: {},
  pid: 50,
  ppid: 40,
  cgroup: '0::/user.slice/user-1000.slice/session-3.scope\n',
  parentArgs: ['bash'],
  ancestry: [],
  isInContainer: false,
  resolver: 'search prod.svc.cluster.local svc.cluster.local\n',
  labDirectory: '/lab',
};
const HOST = '0123456789ab';
const UNIT = '0::/system.slice/seq-prod.service\n';
const MAIN = { INVOCATION_ID: 'x', SYSTEMD_EXEC_PID: '50' };
const POD = { KUBERNETES_SERVICE_HOST: 'x' };
const AGAIN = "seq run --again --store '/data/a b'";
const DESCRIBE = `kubectl describe pod ${HOST} -n prod`;

/** In a pod, below these processes. The first is process 1, unless it is ''. All others are in `session`. */
function below([init, ...others]: string[], session = 1): Partial<ProcessContext> {
  const chain = [...others, 'node seq run'].map((line, at) => ({ pid: 7 + at, session, args: line.split(' ') }));
  return { env: POD, ancestry: [...chain.reverse(), ...(init ? [{ pid: 1, session: 1, args: init.split(' ') }] : [])] };
}

test.each<[string, Partial<ProcessContext>, string]>([
  ['a shell', {}, AGAIN],
  ['a unit', { env: MAIN, cgroup: UNIT }, 'systemctl start seq-prod.service'],
  ["a unit's wrapper", { env: { NOTIFY_SOCKET: '/n' }, cgroup: UNIT }, 'systemctl start seq-prod.service'],
  [
    'an old systemd',
    {
      env: { INVOCATION_ID: 'x' },
      parentArgs: ['/sbin/init'],
      cgroup: '2:cpu:/\n1:name=systemd:/system.slice/seq@a.service\n',
    },
    'systemctl start seq@a.service',
  ],
  [
    'a user unit',
    { env: MAIN, cgroup: '0::/user.slice/user-1000.slice/user@1000.service/app.slice/seq.service\n' },
    'systemctl --user start seq.service',
  ],
  ['a job of cron', { env: { ...MAIN, SYSTEMD_EXEC_PID: '9' }, cgroup: '0::/system.slice/cron.service\n' }, AGAIN],
  ['systemd-run', { env: MAIN, cgroup: '0::/system.slice/run-u12.service\n' }, AGAIN],
  ['runit', { parentArgs: ['runsv', 'seq'] }, 'sv up seq'],
  ['a pod', { env: POD, pid: 1 }, `kubectl describe pod ${HOST} -n prod`],
  ['a shell in a pod', { env: POD, isInContainer: true }, AGAIN],
  ['an orphan in a pod', { env: POD, ppid: 1, parentArgs: ['sleep', 'infinity'] }, AGAIN],
  ['an init', { isInContainer: true, ppid: 1, parentArgs: ['docker-init', 'seqctl', 'run'] }, `docker start ${HOST}`],
  ['an entry script', below(['/bin/sh /entry.sh']), DESCRIBE],
  ['an entry script in Python', below(['python3 entry.py']), DESCRIBE],
  ['tini, a script and npx', below(['tini -- /entry.sh', 'bash -e /entry.sh', 'npm exec', 'sh -c seq']), DESCRIBE],
  ['dumb-init and a script', below(['/usr/bin/dumb-init /entry.sh', 'sh /entry.sh'], 7), DESCRIBE],
  ["a container's script", { ...below(['sh /entry.sh']), env: {}, isInContainer: true }, `docker start ${HOST}`],
  ['a boot script outside a container', { ...below(['init', 'sh /etc/rc.local']), env: {} }, AGAIN],
  ['a script under kubectl exec', below(['', 'sh start.sh'], 7), AGAIN],
  ['a finished kubectl exec', below(['sh /entry.sh'], 5), AGAIN],
  ['an interactive process 1', below(['bash -l', 'sh start.sh']), AGAIN],
  ['a test runner in a pod', below(['sh /job.sh', 'node vitest']), AGAIN],
  ['the lab', { labDirectory: '/data' }, 'seq lab start a'],
])('a sequencer that %s has started → its own restart, as advice that watch does not run', (_, context, command) => {
  const launch = readLaunch(JSON.parse(JSON.stringify(detectLaunch({ ...SHELL, ...context }, HOST, '/data/a b'))));
  const facts = { producer: 'exec:1', sequencers: [], absent: [{ id: 'a', launch }] } as unknown as Facts;
  const steps = inLane('orders', plannedSteps([restart(['a'])], facts));
  const aim = { cluster: { c: 'prod' }, lane: 'orders' };
  expect(stepLines(steps, aim).map(({ label, text }) => [label, text.split(': ')[1]])).toEqual([['advice', command]]);
  expect(steps).toMatchObject([{ action: { type: 'start-sequencers', ids: ['a'] } }]);
  const action = suggestedAction({ allowsActions: true, isFrozen: false, steps: [...steps, seq('status')], aim });
  expect(action).toHaveProperty('refusal');
});

test.each([
  null,
  'systemd',
  { host: 'h', by: 'nomad' },
  { host: 'h', by: 'supervisor', hint: 'start\nnext\treboot' },
  { host: 'h', by: 'supervisor', hint: 'x'.repeat(201) },
  { host: 'h; reboot', by: 'lab' },
  { host: 'h', by: 'systemd', unit: '--all' },
  { host: 'h', by: 'command', store: 'relative' },
  { host: 'h', by: 'command', store: '/'.repeat(2000) },
])('a launch on the nodes is malformed (%#) → it is unknown', (value) => {
  expect(readLaunch(value)).toBeUndefined();
});

test('a declared restart step → text without a command, even if it looks like one', () => {
  const launch = readLaunch({ host: 'h', by: 'supervisor', hint: 'seq stepdown --yes' });
  const facts = { producer: '', sequencers: [], absent: [{ id: 'a', launch }] } as unknown as Facts;
  expect(plannedSteps([restart(['a'])], facts)).toEqual([
    { kind: 'advice', text: expect.stringMatching(/: seq stepdown --yes$/), action: expect.anything() },
  ]);
});

test.each<[Record<string, string>, string]>([
  [{ http: 'h:1', keep: '30d', eager: 'true', 'dedup-window': '2h' }, '--http h:1 --keep 30d -c prod'],
  [{ 'block-time': '200ms', eager: 'true' }, '--block-time 200ms --eager -c prod'],
  [
    { lane: 'own', 'http-token-file': 'set', child: 'apply' },
    '--lane own --http-token-file FILE --apply -c prod -- CMD',
  ],
  [{ lanes: '*', group: 'eu', child: 'exec' }, "--lanes '*' --group eu --producer exec -c prod -- CMD"],
  [{ peer: 'http://a,http://b', backup: '/b...' }, '--peer http://a --peer http://b --backup VALUE -c prod'],
])(
  '--again has found no record of %j → the restart has the published flags, until the sequencer has run',
  (settings, flags) => {
    const launch = { host: 'h', by: 'command', store: '/data/a b' };
    const absent = [{ id: 'a', launch, seenMs: 50, summary: { id: 'a', host: 'h', settings } }];
    const lines = [10, 90].flatMap((ageMs) => {
      const reports = [{ id: 'a', code: 'NO_LAST_START', lane: '', pattern: '', store: launch.store, ageMs }];
      const facts = { lane: '', producer: '', sequencers: [], absent, start: { reports } } as unknown as Facts;
      return stepLines(plannedSteps([restart(['a'])], facts), { cluster: { c: 'prod' }, lane: 'other' });
    });
    expect(lines.map(({ text }) => text.split(': ')[1])).toEqual([
      `seq run --id a --store '/data/a b' ${flags}`,
      AGAIN,
    ]);
  },
);
