// Errors of `seq lab`.
import type { Code } from './code.js';

export const LAB = {
  NO_LAB: {
    meaning: 'No lab exists for this user.',
    causes: ['the lab was never started, or was removed', 'HOME or XDG_STATE_HOME points to another directory'],
    todo: ['start one with `seq lab up`'],
  },
  LAB_BUSY: {
    meaning: 'Another command is changing this lab.',
    causes: ['two lab commands ran at the same time'],
    todo: ['run the command again'],
  },
  LAB_DIFFERS: {
    meaning: 'A lab already exists, with different settings.',
    causes: ['the existing lab was started with other flags'],
    todo: ['run `seq lab down`, which deletes the lab, and then `seq lab up` with the new flags'],
  },
  LAB_NO_SEQUENCER: {
    meaning: 'The lab has no running sequencer that could commit a block.',
    causes: ['all sequencers were killed, are paused, or have exited'],
    todo: ['start one with `seq lab start seq-a`', 'run `seq lab logs seq-a` to see why it exited'],
  },
  LAB_STATE_MALFORMED: {
    meaning: "This release cannot read the lab's state file.",
    causes: ['another release wrote the file', 'the file was edited by hand'],
    todo: ["stop the lab's processes, delete its directory, and run `seq lab up`"],
  },
  BAD_LAB_SIZE: {
    meaning: 'The number of nodes or sequencers is outside the range that a lab supports.',
    causes: ['the number is too small or too large'],
    todo: ['choose a number in the range that the error message gives'],
  },
  NO_SUCH_PROCESS: {
    meaning: 'The lab has no process with this name.',
    causes: ['the name is mistyped'],
    todo: ['run `seq lab status` to list the processes'],
  },
  PROCESS_DEAD: {
    meaning: 'This lab process is not running.',
    causes: ['the process was killed, or it exited'],
    todo: ['start it with `seq lab start NAME`', 'run `seq lab logs NAME` to see why it exited'],
  },
  PROCESS_PAUSED: {
    meaning: 'This lab process cannot be started, because it still exists and is only paused.',
    causes: ['the process was paused with `seq lab pause`'],
    todo: ['resume it with `seq lab unpause NAME`'],
  },
  PROCESS_ENDED: {
    meaning: 'A lab process exited during startup.',
    causes: ["the process's log has the reason"],
    todo: ['run `seq lab logs NAME`'],
  },
  STILL_RUNNING: {
    meaning: 'A lab process still exists 5 s after SIGKILL.',
    causes: ['the process is blocked in the kernel, usually on disk I/O'],
    todo: ['check its state with ps'],
  },
  CANNOT_START: {
    meaning: 'A process could not be started.',
    causes: ['the program is missing, or is not executable'],
    todo: ['check the program mentioned in the error message'],
  },
  REDIS_SERVER_MISSING: {
    meaning: 'The lab needs redis-server or valkey-server, and neither is on PATH.',
    causes: ['Redis is not installed'],
    todo: ['on Debian, run `apt-get install redis-server`', 'on macOS, run `brew install redis`'],
  },
  PS_MISSING: {
    meaning: 'The lab cannot identify its processes, because this system has neither /proc nor ps.',
    causes: ['the lab runs in a minimal container'],
    todo: ['install ps (package procps)'],
  },
  NO_FREE_PORT: {
    meaning: 'The lab found no free port on the loopback interface.',
    causes: ['too many ports are in use'],
    todo: ['stop some of the programs that listen on local ports'],
  },
  NO_DEMO_FILE: {
    meaning: 'The demo found no text file to use as its input.',
    causes: ['this machine has none of the text files that the demo uses by default'],
    todo: ['specify a file with `seq lab demo FILE`'],
  },
  UNFIT_DEMO_FILE: {
    meaning: 'This file cannot be used as the input of the demo.',
    causes: ['the file is too small, or does not consist of text lines'],
    todo: ['specify another file with `seq lab demo FILE`'],
  },
  NO_FAILOVER_SEEN: {
    meaning:
      'The demo committed every line, but did not show a failover, because no block was committed by a new leader.',
    causes: ['the whole file was committed before the leader was killed'],
    todo: ['use a larger file'],
  },
  LAB_UNFINISHED: {
    meaning: 'The lab is only partly started, because an earlier `seq lab up` was interrupted.',
    causes: ['Ctrl-C was pressed'],
    todo: ['run `seq lab up` to finish starting it, or `seq lab down` to remove it'],
  },
  LEAD_MOVED: {
    meaning: 'The leader changed before the demo could kill it.',
    causes: ['the lease expired on a busy machine, or another command acted on the lab'],
    todo: ['run `seq lab demo` again'],
  },
  NO_ANOMALY: {
    meaning:
      'The chaos test passed. Despite the injected faults, no item was lost, duplicated or reordered, and every ' +
      'response was correct.',
    causes: [],
    todo: ['for a longer test, run `seq chaos --duration 10m`'],
  },
  ANOMALIES: {
    meaning: 'The chaos test failed. A response was wrong, or the cluster did not recover in time.',
    causes: [
      'a bug in seq',
      'if only the check "heals in time" failed, the machine may be too busy for the short lease that ' +
        'the test uses',
    ],
    todo: [
      'read the evidence in the output, and the files that were kept',
      'repeat the run with `seq chaos --seed SEED --keep`',
      'on a busy machine, use `seq chaos --ttl 2s`',
    ],
  },
} satisfies Record<string, Code>;
