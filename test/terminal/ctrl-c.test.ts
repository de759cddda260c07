// @module-tag slow
// Ctrl-C at a command that waits stops the bash script around it, and the script's trap sees 130.
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { afterTest, endAllAfterEach, flagsOf, initialise, redis } from '../support/live-sequencers.js';
import { LockRun } from '../support/locks.js';
import { bin, environment, newHome } from '../support/spawn-seq.js';

endAllAfterEach();

/** Runs a script in a terminal, presses Ctrl-C when a given text has appeared, and prints all and how bash ended. */
const TERMINAL = `
import os, pty, signal, sys
pid, fd = pty.fork()
if pid == 0:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    os.execvp('bash', ['bash', '-c'] + sys.argv[2:])
seen = b''
while sys.argv[1].encode() not in seen: seen += os.read(fd, 9999)
if sys.argv[1]: os.write(fd, b'\\x03')
try:
    while True: seen += os.read(fd, 9999)
except OSError: print(seen.decode(errors='replace'), 'bash:', os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;

const STOPS = /bash: -2\n$/;

// prettier-ignore
test.each([
  ['a lock that waits',      'seq lock held -- true',                                 'waiting', STOPS],
  ['a job under a lock',     'seq lock job -- cat /proc/version -',                   'Linux',   STOPS],
  ['behind a wrapper',       'timeout --foreground 600 "$0" "$1" lock held -- true',  'waiting', STOPS],
  ['a screen in raw mode',   'seq watch',                                             'quit',    STOPS],
  ['a screen as lines',      'seq watch -o plain',                                    'verdict', /run the same command again[^]*bash: -2\n$/],
  ['a question in raw mode', 'seq lane add a >/dev/null; seq lane rm a',              'to confirm', STOPS],
  ['a sequencer exits with 0', 'seq run --id a --ttl 20s',                                      'epoch',   /next step after 0/],
  ['a sequencer and a trap', 'trap "exit 130" INT; seq run --id a --ttl 20s',                   'epoch',   /bash: 130\n$/],
  // The signal of Ctrl-C reaches the script and the job, and seq has not seen its own when it ends.
  ['a signal that comes late', `seq lock job -- sh -c 'kill -INT $0 $$; sleep 600' $$`, '',      STOPS],
  ['no Ctrl-C, but a job that dies of SIGINT', `seq lock job -- sh -c 'kill -INT $$'`, '',       /next step after 130/],
  ['a script with a trap',   'trap : INT; seq lock held -- true',                     'waiting', /next step after 130/],
])('Ctrl-C in a bash script: %s', async (_, command, prompt, end) => {
  const nodes = { r1: await redis() };
  await initialise(nodes);
  const holder = new LockRun(['held', ...flagsOf(nodes), '--node-timeout', '2s', '--ttl', '1m', '--', 'sh', '-c', 'echo held; read -r a']);
  afterTest(() => holder.kill());
  await holder.says(/held/);
  const script = `bin=$1; seq() { "$0" "$bin" "$@"; }; ${command}; echo "next step after $?"`;
  const env = environment(newHome(), { SEQ_NODE: flagsOf(nodes)[1], SEQ_NODE_TIMEOUT: '2s', TERM: 'xterm' });
  const ran = spawnSync('python3', ['-c', TERMINAL, prompt, script, process.execPath, bin], { env, timeout: 60_000 });
  expect(String(ran.stdout), String(ran.stderr)).toMatch(end);
});
