// @module-tag slow
// `seq lock` with real servers, processes and signals (docs/LOCKS.md). No sequencer runs, unless a test says so.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  afterTest,
  client,
  endAllAfterEach,
  flagsOf,
  initialise,
  Link,
  redis,
  start,
  type Nodes,
} from '../../../support/live-sequencers.js';
import { isAlive, LockRun } from '../../../support/locks.js';
import { until } from '../../../support/patience.js';
import type { RedisServer } from '../../../support/servers/redis-server.js';
import { schemaProblems } from '../../../support/schemas.js';
import { bin, environment, newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

/** Says its fence and process id, and runs until its input ends. */
const HOLD = 'echo "$SEQUENCER_FENCE $$"; read -r line; exit 0';
const FENCE = 'echo "$SEQUENCER_FENCE"';
const PATIENT = ['--node-timeout', '2s'];

async function cluster(): Promise<Record<'r1' | 'r2' | 'r3', RedisServer>> {
  const [r1, r2, r3] = await Promise.all([redis(), redis(), redis()]);
  await initialise({ r1, r2, r3 });
  return { r1, r2, r3 };
}

function lock(nodes: Nodes, script: string, more: string[] = [], name = 'job', env = {}): LockRun {
  const run = new LockRun([name, ...flagsOf(nodes), ...PATIENT, ...more, '--', 'sh', '-c', script], env);
  afterTest(() => run.kill());
  return run;
}

async function holding(run: LockRun): Promise<{ fence: bigint; pid: string }> {
  const [, fence, pid] = await run.says(/^(\d+) (\d+)\n/m);
  return { fence: BigInt(fence!), pid: pid! };
}

async function fenceOf(run: LockRun): Promise<bigint> {
  expect(await run.closed, run.stderr).toBe(0);
  return BigInt(run.stdout);
}

const seq = (nodes: Nodes, ...args: string[]) => runSeq(newHome(), [...args, ...flagsOf(nodes), ...PATIENT]);

describe('the command', () => {
  test('lock: input, output, environment and exit code are those of the command', async () => {
    const nodes = await cluster();
    const run = lock(nodes, 'cat; echo "$SEQUENCER_LOCK ${NODE_ENV-unset}"; echo aside >&2; exit 7', [], 'a/b:c');
    run.child.stdin.end('in\n');
    const killed = lock(nodes, 'kill -KILL $$', [], 'killed');
    const missing = new LockRun(['missing', ...flagsOf(nodes), ...PATIENT, '--', 'no-such-command', '--help']);
    expect([await run.closed, run.stdout, run.stderr]).toEqual([7, 'in\na/b:c unset\n', 'aside\n']);
    expect([await killed.closed, await missing.closed, missing.stdout]).toEqual([137, 127, '']);
    expect(missing.stderr).toContain('no-such-command: the command was not found');
    expect(await client(nodes.r1).hkeys('seq:locks')).toEqual(['+fence']);
  });

  test('lock: held → --no-wait names the holder, status shows it, and a waiter follows with a higher fence', async () => {
    const nodes = await cluster();
    const first = lock(nodes, HOLD);
    const { fence } = await holding(first);
    const refused = lock(nodes, 'echo ran', ['--no-wait', '-o', 'json']);
    const other = lock(nodes, FENCE, ['--no-wait'], 'other');
    const waiter = lock(nodes, FENCE);
    expect([await refused.closed, refused.stdout]).toEqual([75, '']);
    const holder = expect.stringContaining(`:${first.child.pid}`) as string;
    expect(JSON.parse(refused.stderr)).toMatchObject({ error: { code: 'LOCK_BUSY', message: holder } });
    expect(schemaProblems(JSON.parse(refused.stderr))).toEqual([]);
    await fenceOf(other);
    const status = await seq(nodes, 'status', '-o', 'json');
    expect(JSON.parse(status.stdout)).toMatchObject({
      data: { verdict: 'OK', locks: [{ name: 'job', holder, fence: String(fence) }] },
    });
    expect((await seq(nodes, 'check', 'all')).code).toBe(0);
    await seq(nodes, 'lane', 'add', 't-1');
    // The lane has no leader, and that is not hidden behind the locks.
    for (const lanes of [[], ['--lanes', '*']])
      expect(JSON.parse((await seq(nodes, 'status', ...lanes, '-o', 'json')).stdout)).toMatchObject({
        data: { verdict: 'CRIT', reasonCode: 'NO_LEADER', locks: [{ name: 'job' }] },
      });
    await waiter.says(/waiting: lock job is held by/, 'stderr');
    expect(waiter.stdout).toBe('');
    first.child.stdin.end();
    expect(await fenceOf(waiter)).toBeGreaterThan(fence);
  });

  test('lock: signals reach the command, each time, and what it leaves in its group is ended', async () => {
    const nodes = await cluster();
    const signals = ['INT', 'INT', 'HUP', 'QUIT', 'USR1', 'USR2'] as const;
    const traps = `n=0; for s in INT HUP QUIT USR1 USR2; do trap "n=\\$((n+1)); echo \\$n $s" $s; done; trap 'exit 3' TERM`;
    const leftover = "(trap '' INT HUP QUIT USR1 USR2; echo left; exec sleep 600) & echo pid $!";
    const run = lock(nodes, `${traps}; ${leftover}; while :; do wait; done`);
    const [[, pid]] = await Promise.all([run.says(/pid (\d+)\n/), run.says(/left/)]);
    for (const [at, name] of signals.entries()) {
      run.kill(`SIG${name}`);
      await run.says(new RegExp(`^${at + 1} ${name}$`, 'm'));
    }
    run.kill('SIGTERM');
    expect([await run.closed, isAlive(pid!)]).toEqual([3, false]);
  });

  const STEP = `sh -c 'echo "step $$"; exec sleep 600 >&- 2>&-'`;
  // prettier-ignore
  test.each([
    ['SIGTERM, a step under timeout',            `timeout 600 ${STEP}; :`,                             'SIGTERM', 143, false],
    ['SIGHUP, the command exits with 0',         `trap 'exit 0' HUP; setsid ${STEP} & wait`,           'SIGHUP',  129, false],
    ['SIGTERM, a step without mark and session', `env -i setsid ${STEP} & wait`,                       'SIGTERM', 143, false],
    ['the command is killed, a step lacks mark', `env -i timeout 600 ${STEP} & read -r a; kill -9 $$`, 'input',   137, false],
    ['an outer timeout ends the job',            `timeout 600 sh -c 'timeout 600 "$@" & read -r a; kill -ALRM $PPID; wait' sh ${STEP}`, 'input', 124, false],
    ['a shell reports that its step was killed', `setsid ${STEP} & sh -c 'read -r a; kill $$'; exit`,  'input',   143, false],
    ['SIGUSR2, the command fails at it',         `trap 'exit 1' USR2; timeout 600 ${STEP} & wait`,     'SIGUSR2', 1,   false],
    ['SIGUSR1, the command succeeds',            `trap 'exit 0' USR1; setsid ${STEP} & wait`,          'SIGUSR1', 0,   true],
    ['a failure of its own',                     `setsid ${STEP} & read -r a; exit 255`,               'input',   255, true],
    ['a normal exit',                            `setsid ${STEP} & read -r a; exit 0`,                 'input',   0,   true],
  ] as const)('lock: %s → what has left the session survives only a normal exit', async (_, script, end, code, survives) => {
    const run = lock(await cluster(), script);
    const [, step] = await run.says(/step (\d+)\n/);
    afterTest(() => void (isAlive(step!) && process.kill(Number(step), 'SIGKILL')));
    if (end === 'input') run.child.stdin.end();
    else run.kill(end);
    expect([await run.ended, isAlive(step!)]).toEqual([code, survives]);
  });

  test('lock: a filter of its output outlives the command → it ends by itself, without a signal', async () => {
    const filter = `(trap 'echo signalled' TERM; while kill -0 $$ 2>&-; do :; done; sleep 0.1; echo rest)`;
    const run = lock(await cluster(), `${filter} &`);
    expect([await run.closed, run.stdout]).toEqual([0, 'rest\n']);
  });

  test.each([
    ['sh', 'input', 0, 'rest\n'],
    ['sh', 'SIGTERM', 143, ''],
    ['timeout 600 sh', 'input', 0, 'rest\n'],
    ['timeout 600 sh', 'SIGTERM', 143, ''],
  ] as const)('lock: `%s &` outlives the command, until %s → held until then', async (shell, end, code, written) => {
    const nodes = await cluster();
    const run = lock(nodes, `exec 3<&0; ${shell} -c 'read -r a <&3; echo rest' &`);
    await run.says(/held until its other processes have ended: .*sh \(\d+\)/, 'stderr');
    run.kill('SIGUSR1');
    expect(await lock(nodes, 'true', ['--no-wait']).closed).toBe(75);
    if (end === 'input') run.child.stdin.end('\n');
    else run.kill(end);
    expect([await run.closed, run.stdout]).toEqual([code, written]);
  });

  test.each([
    [String.raw`"$@" printf %s $'caf\xe9'`, 64, ''],
    [String.raw`NAME=$'caf\xe9' "$@" printenv NAME`, 64, ''],
    [String.raw`"$@" printf %s $'\xef\xbf\xbd'`, 0, '\ufffd'],
  ])('lock: %s → the bytes arrive unchanged, or the command does not run', async (script, ...expected) => {
    const words = [process.execPath, bin, 'lock', 'job', ...flagsOf(await cluster()), ...PATIENT, '--'];
    const { status, stdout } = spawnSync('bash', ['-c', script, 'bash', ...words], { env: environment(newHome()) });
    expect([status, String(stdout)]).toEqual(expected);
  });

  test.each([[['run', '--apply']], [['replay', '--store', 'none']]])(
    '%j: a variable is not UTF-8 → its child does not run',
    async (command) => {
      const words = [process.execPath, bin, ...command, '--', 'true'];
      const env = environment(newHome(), { SEQ_NODE: 'redis://127.0.0.1:1' });
      const { status, stderr } = spawnSync('bash', ['-c', String.raw`NAME=$'caf\xe9' "$@"`, 'bash', ...words], { env });
      expect([status, String(stderr)]).toEqual([64, expect.stringContaining('variable NAME')]);
    },
  );

  test('lock: SIGUSR1 while it waits → no debugger, and it goes on', async () => {
    const nodes = await cluster();
    const holder = lock(nodes, 'echo held; read -r a');
    await holder.says(/held/);
    const waiter = lock(nodes, 'true');
    await waiter.says(/waiting: lock job/, 'stderr');
    waiter.kill('SIGUSR1');
    holder.child.stdin.end('\n');
    expect([await waiter.closed, waiter.stderr]).toEqual([0, expect.not.stringMatching(/debugger|inspector/i)]);
  });

  test('lock: the command has the descriptors that it has without seq, and no others', async () => {
    const words = [process.execPath, bin, 'lock', 'job', ...flagsOf(await cluster()), ...PATIENT, '--'];
    // 5 and 6 are the two ends of one pipe, as the jobserver of make has them.
    const opened = 'exec 3</dev/null 5< <(:) 6>/dev/fd/5 9>&1 12< <(echo twelve) 63</dev/null';
    const script = `${opened}; "$@" sh -c 'ls /proc/$$/fd; cat /dev/fd/12'; exit`;
    const seen = (before: string[]): string =>
      String(spawnSync('bash', ['-c', script, 'bash', ...before], { env: environment(newHome()) }).stdout);
    expect(seen(words)).toBe(seen([]));
    expect(seen([])).toContain('twelve');
  });

  test('lock: inside its own job, below another lock and env -i → LOCK_NESTED; a detached successor waits', async () => {
    const nodes = await cluster();
    const inner = (name: string, ...more: string[]): string =>
      [process.execPath, bin, 'lock', name, ...flagsOf(nodes), ...PATIENT, ...more, '--'].join(' ');
    const steps = [
      `${inner('other')} env -i PATH="$PATH" HOME="$HOME" ${inner('job')} true`,
      `${inner('job', '--no-wait')} true`,
    ];
    const script = `${steps.map((step) => `${step}; echo $?`).join('; ')}; setsid -f ${inner('job')} echo next; read -r a`;
    const run = lock(nodes, script);
    await run.says(/LOCK_NESTED: lock job [^]*LOCK_BUSY[^]*waiting: lock job/, 'stderr');
    run.child.stdin.end('\n');
    expect([await run.closed, run.stdout]).toEqual([0, '64\n75\nnext\n']);
  });

  test('lock: on a terminal the command reads /dev/tty, and gets one SIGINT for one Ctrl-C', async () => {
    const nodes = await cluster();
    const script = `trap 'echo INT' INT; echo ready; read -r a </dev/tty; echo again; read -r a </dev/tty; echo "got $a"`;
    const terminal = `
import os, pty, sys
pid, fd = pty.fork()
if pid == 0: os.execvp(sys.argv[1], sys.argv[1:])
seen = b''
for word, key in [(b'ready', b'\\x03\\n'), (b'again', b'word\\n'), (b'got', b'')]:
    while word not in seen: seen += os.read(fd, 999)
    os.write(fd, key)
print(seen.count(b'INT'), b'got' in seen, os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;
    const words = [process.execPath, bin, 'lock', 'job', ...flagsOf(nodes), ...PATIENT, '--', 'sh', '-c', script];
    const ran = spawnSync('python3', ['-c', terminal, ...words], { env: environment(newHome()), timeout: 60_000 });
    expect(String(ran.stdout), String(ran.stderr)).toBe('1 True 0\n');
  });

  test('lock: Ctrl-C ends a command under timeout → seq dies of SIGINT, which ends the loop of a shell', async () => {
    const terminal = `
import os, pty, sys
pid, fd = pty.fork()
if pid == 0: os.execvp(sys.argv[1], sys.argv[1:])
seen = b''
while b'ready' not in seen: seen += os.read(fd, 999)
os.write(fd, b'\\x03')
print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;
    const flags = [...flagsOf(await cluster()), ...PATIENT];
    const words = [
      process.execPath,
      bin,
      'lock',
      'job',
      ...flags,
      '--',
      'timeout',
      '600',
      'sh',
      '-c',
      'echo ready; exec sleep 600',
    ];
    const ran = spawnSync('python3', ['-c', terminal, ...words], { env: environment(newHome()), timeout: 60_000 });
    expect(String(ran.stdout), String(ran.stderr)).toBe('-2\n');
  });

  test('lock: Ctrl-C just before the command starts → it is not started, and the lock is released', async () => {
    const nodes = await cluster();
    const home = newHome();
    // The key is pressed while the guard starts, so the command cannot get its signal.
    const preload = `
      import children from 'node:child_process';
      import { syncBuiltinESMExports } from 'node:module';
      const { spawn } = children;
      children.spawn = (program, words, options) => {
        if (words[0].endsWith('guard.js')) process.kill(process.pid, 'SIGINT');
        else console.log('started');
        return spawn(program, words, options);
      };
      syncBuiltinESMExports();`;
    writeFileSync(join(home, 'preload.mjs'), preload);
    const run = lock(nodes, 'exec sleep 600', [], 'job', { NODE_OPTIONS: `--import=${join(home, 'preload.mjs')}` });
    expect([await run.closed, run.stdout]).toEqual([130, '']);
    await fenceOf(lock(nodes, FENCE, ['--no-wait']));
  });

  test.each([
    [['', '--', 'true'], 'BAD_LOCK_NAME|USAGE'],
    [['+fence', '--', 'true'], 'BAD_LOCK_NAME'],
    [['a b\n', '--', 'true'], 'BAD_LOCK_NAME'],
    [['job', 'true'], 'must follow --'],
    [['job', '--ttl', '2m', '--', 'true'], '--ttl must be'],
  ])('lock: %j → 64', async (args, said) => {
    const run = new LockRun(args);
    expect([await run.closed, run.stdout]).toEqual([64, '']);
    expect(run.stderr).toMatch(new RegExp(said));
  });
});

describe('a lease that ends', () => {
  /** Ignores SIGTERM, and has a child that left its process group. */
  const STUBBORN = `trap 'echo TERM' TERM; setsid sh -c "trap '' TERM; exec sleep 600" & echo "$SEQUENCER_FENCE $$"; echo "child $!"; while :; do wait; done`;

  test.each(['SIGKILL', 'SIGSTOP', 'a cut link', 'SIGKILL of the guard, then of seq'] as const)(
    'lock: %s → one SIGTERM, and all of the command is dead when the next one starts',
    async (fault) => {
      const nodes = await cluster();
      const links = { r1: await Link.to(nodes.r1), r2: await Link.to(nodes.r2), r3: await Link.to(nodes.r3) };
      const first = lock(links, STUBBORN, ['--ttl', '3s']);
      const { fence, pid } = await holding(first);
      const [, child] = await first.says(/child (\d+)\n/);
      const next = lock(nodes, `${FENCE}; ! grep -s '^State:.[^ZX]' /proc/${pid}/status /proc/${child}/status >&2`);
      await next.says(/waiting/, 'stderr');
      if (fault === 'SIGKILL of the guard, then of seq') {
        const [guard] = first.children().guards;
        process.kill(guard!, 'SIGKILL');
        await until('another guard', async () => first.children().guards.find((one) => one !== guard));
      }
      if (fault === 'a cut link') for (const link of Object.values(links)) link.cut();
      else first.kill(fault === 'SIGSTOP' ? fault : 'SIGKILL');
      expect(await fenceOf(next)).toBeGreaterThan(fence);
      first.kill('SIGCONT');
      expect(await first.closed).toBe(fault.startsWith('SIGKILL') ? 'SIGKILL' : 75);
      expect(first.stdout.match(/TERM/g)).toEqual(['TERM']);
      if (!fault.startsWith('SIGKILL')) expect(first.stderr).toContain('LOCK_LOST');
    },
  );

  test('lock: seq is killed before it has told a new guard anything → that guard ends the command', async () => {
    const nodes = await cluster();
    const preload = join(newHome(), 'preload.mjs');
    writeFileSync(
      preload,
      `import children from 'node:child_process';
      import { syncBuiltinESMExports } from 'node:module';
      const { spawn } = children;
      let guards = 0;
      children.spawn = (program, words, options) => {
        const child = spawn(program, words, options);
        if (words[0].endsWith('guard.js') && ++guards === 2) process.kill(process.pid, 'SIGKILL');
        return child;
      };
      syncBuiltinESMExports();`,
    );
    const first = lock(nodes, STUBBORN, ['--ttl', '3s'], 'job', { NODE_OPTIONS: `--import=${preload}` });
    await first.says(/child \d+\n/);
    process.kill(first.children().guards[0]!, 'SIGKILL');
    expect(await first.closed).toBe('SIGKILL');
    expect(first.stdout.match(/TERM/g)).toEqual(['TERM']);
  });
});

describe('the nodes', () => {
  test('lock: every node restarts empty in turn, and no sequencer runs → re-admitted, a holder stays, fences grow', async () => {
    const nodes = await cluster();
    // A fence far above the clocks shows that the nodes hand it on.
    const ahead = 5_000_000_000_000_000_000n;
    for (const server of Object.values(nodes)) await client(server).hset('seq:locks', '+fence', String(ahead));
    await nodes.r1.restart({ wipe: true });
    const short = lock(nodes, FENCE, ['--no-wait']);
    expect(await fenceOf(short)).toBe(ahead + 1n);
    expect(short.stderr).toContain('brought r1 up to date');
    const first = lock(nodes, HOLD, ['--ttl', '4s']);
    await holding(first);
    for (const server of [nodes.r2, nodes.r3]) {
      await server.restart({ wipe: true });
      const node = client(server);
      await until('the node is vouched for', async () => (await node.hget('seq:locks', '+busy')) ?? undefined);
    }
    const refused = lock(nodes, FENCE, ['--no-wait']);
    expect([await refused.closed, refused.stdout]).toEqual([75, '']);
    first.child.stdin.end();
    expect([await first.closed, await fenceOf(lock(nodes, FENCE))]).toEqual([0, ahead + 3n]);
    // The terms of these re-admissions were no sequencer's.
    expect(JSON.parse((await seq(nodes, 'status', '-o', 'json')).stdout)).toMatchObject({ data: { verdict: 'OK' } });
  });

  test('lock: every node restarts empty in turn, with seq repair between → no pause, and the fence is handed on', async () => {
    const nodes = await cluster();
    const ahead = 5_000_000_000_000_000_000n;
    for (const server of Object.values(nodes)) await client(server).hset('seq:locks', '+fence', String(ahead));
    for (const server of Object.values(nodes)) {
      await server.restart({ wipe: true });
      const { digest } = JSON.parse((await seq(nodes, 'repair', 'plan', '--json')).stdout).data;
      expect(await seq(nodes, 'repair', 'apply', '--confirm', digest)).toMatchObject({ code: 0 });
    }
    expect(await fenceOf(lock(nodes, FENCE, ['--no-wait']))).toBe(ahead + 1n);
  });

  test('lock: every first node is replaced or removed while it is held → the holder stays alone', async () => {
    const nodes = await cluster();
    const [r4, other] = await Promise.all([redis(), redis()]);
    await until('a leader', (await start('a', nodes)).leads);
    const first = lock(nodes, HOLD, ['--ttl', '4s']);
    const { fence } = await holding(first);
    const next = lock(nodes, FENCE);
    await next.says(/waiting/, 'stderr');
    const changes = [
      ['cluster', 'resize', '--add', `r4=${r4.url}`],
      ['node', 'replace', '--on', 'r1', '--to', other.url],
      ['cluster', 'resize', '--remove', 'r2'],
    ];
    for (const change of changes) {
      const plan = change[0] === 'node' ? await seq({ r3: nodes.r3 }, ...change, '--dry-run', '-o', 'json') : null;
      const consent = plan
        ? ['--confirm', (JSON.parse(plan.stdout) as { data: { digest: string } }).data.digest]
        : ['--yes'];
      const ran = await seq({ r3: nodes.r3 }, ...change, ...consent, '--timeout', '60s');
      expect(ran.code, ran.stderr).toBe(0);
    }
    await Promise.all([nodes.r1.kill(), nodes.r2.kill(), nodes.r3.kill()]);
    const node = client(r4);
    const before = await node.hget('seq:locks', 'job');
    await until(
      'a renewal on the new nodes',
      async () => (await node.hget('seq:locks', 'job')) !== before || undefined,
    );
    expect(next.stdout).toBe('');
    first.child.stdin.end();
    expect(await first.closed, first.stderr).toBe(0);
    expect(await fenceOf(next)).toBeGreaterThan(fence);
  });

  test('lock: the rule of doctor --acl is enough to take, wait and be woken; without the keys → 77', async () => {
    const nodes = await cluster();
    const [rule] = /^ACL SETUSER .*$/m.exec((await seq(nodes, 'doctor', '--acl')).stdout)!;
    const rights = rule.replace('>PASSWORD', '>secret').split(' ').slice(3);
    for (const server of Object.values(nodes)) {
      await client(server).call('ACL', 'SETUSER', 'locker', ...rights);
      await client(server).call('ACL', 'SETUSER', 'narrow', ...rights, 'resetkeys', '~seq:[^l]*', '~seq:l[^o]*');
    }
    const as = (user: string) => ({ SEQ_USERNAME: user, SEQ_PASSWORD: 'secret' });
    const first = lock(nodes, HOLD, [], 'job', as('locker'));
    await holding(first);
    const next = lock(nodes, FENCE, [], 'job', as('locker'));
    const node = client(nodes.r1);
    await until('a subscriber', async () => ((await node.pubsub('CHANNELS', 'seq:_lock.*')) as string[])[0]);
    first.child.stdin.end();
    await fenceOf(next);
    expect(await node.call('ACL', 'LOG')).toEqual([]);
    expect(await lock(nodes, FENCE, [], 'job', as('narrow')).closed).toBe(77);
  });
});
