// Runs the shipped commands in this process, on a machine in memory: from their words to their text and exit code.
import { subscribe } from 'node:diagnostics_channel';
import type { Config } from '@oclif/core';
import type { SeqCommand } from '../../../src/cli/command/base-command.js';
import { waitForLock } from '../../../src/cli/compose/lock.js';
import { runHost } from '../../../src/cli/compose/run-host.js';
import type { RunMachine } from '../../../src/cli/compose/run-machine.js';
import type { Kind } from '../../../src/cli/output/outputs.js';
import { runSettings } from '../../../src/cli/run/settings.js';
import { identify } from '../../../src/cli/start/identify.js';
import { operatorOf } from '../../../src/cli/support/process/operator.js';
import Lock from '../../../src/commands/lock.js';
import Run from '../../../src/commands/run.js';
import type { SeqLog } from '../../../src/adapters/log/log.js';
import { documentProblems } from '../../support/declared-output.js';
import type { Ended, Published } from '../stage.js';
import type { Life } from './time.js';

export type Commands = Record<string, new (argv: string[], config: Config) => SeqCommand<Kind>>;

export interface Process {
  machine: RunMachine;
  life: Life;
  log: SeqLog;
  /** A sequencer runs on another host than the commands and the other sequencers. */
  isSpread: boolean;
  /** Aborted by SIGTERM. */
  signal: AbortSignal;
}

const CONFIG = { bin: 'seq', version: 'rehearsal', runHook: async () => ({ successes: [] }) } as unknown as Config;

interface Message {
  steps: Published['steps'];
  data?: Pick<Published, 'dataLoss'> | null;
  /** What `-o json` would print. */
  document: unknown;
}

const undeclared: string[] = [];
let written = '';
let published: Published = { steps: [] };

/** From here on, what commands write is kept for their callers. */
export function captureOutput(): void {
  const write = (text: string, done?: () => void) => {
    written += text;
    done?.();
    return true;
  };
  for (const stream of [process.stdout, process.stderr]) Object.assign(stream, { write, isTTY: false });
  subscribe('seq:answer', (message) => {
    const { steps, data, document } = message as Message;
    undeclared.push(...documentProblems(document));
    published = { steps, dataLoss: data?.dataLoss };
  });
}

/** `seq run` with the log and the signals of its own process. */
class RunInMemory extends Run {
  process!: Process;

  protected override async perform(): Promise<null> {
    const { machine, log, signal, isSpread } = this.process;
    const around = await this.surroundings();
    const settings = await runSettings(around.sources, around.clusterSettings(), [], this['child'], {
      version: CONFIG.version,
    });
    if (isSpread) settings.hostname = `host-${settings.id}`;
    await runHost(around, settings, log, signal, machine);
    return null;
  }
}

/** `seq lock NAME --wait D -- printenv SEQUENCER_FENCE`, without a child process. */
class LockInMemory extends Lock {
  // The parser reads only a class's own members.
  static override args = Lock.args;

  override async init(): Promise<void> {
    this.argv = this.argv.slice(0, this.argv.indexOf('--'));
  }

  protected override async perform(): Promise<null> {
    const { args, flags } = await this.parse(Lock);
    const { lease } = await waitForLock({
      name: args.name,
      ttlMs: 10_000,
      waitMs: flags.wait!,
      operator: operatorOf('lock', this.argv),
      signal: this.signal,
      open: () => this.cluster({ lane: '' }),
      note: () => undefined,
    });
    await lease.release();
    await this.present({ data: null, text: lease.fence });
    return null;
  }
}

interface Inner {
  init(): Promise<void>;
  performAndSync(): Promise<unknown>;
  present(result: unknown): Promise<void>;
  catch(error: unknown): Promise<void>;
}

export async function runCommand(commands: Commands, words: readonly string[], own: Process): Promise<Ended> {
  const { id, rest } = identify([...words], Object.keys(commands));
  const Command = { run: RunInMemory, lock: LockInMemory }[id] ?? commands[id];
  if (Command === undefined)
    return { exit: 64, steps: [], text: `UNKNOWN_COMMAND: there is no command ${words.join(' ')}` };
  Object.assign(Command, { id });
  const command = Object.assign(new Command(rest, CONFIG), { machine: own.machine, process: own });
  const ended: Ended = { exit: 0, text: '', steps: [] };
  const inner = command as unknown as Inner;
  // All commands share stdout and the exit code. Each takes them right after it has answered.
  for (const name of ['present', 'catch'] as const) {
    const show = inner[name].bind(command);
    inner[name] = async (what) => {
      await show(what);
      Object.assign(ended, published);
      ended.text += written;
      ended.exit = Number(process.exitCode ?? 0);
      written = '';
      process.exitCode = undefined;
    };
  }
  // A command that is killed still has to take its listeners off this process.
  const killed = new Promise((resolve) => own.life.onEnd(() => resolve(null)));
  const perform = inner.performAndSync.bind(command);
  inner.performAndSync = () => Promise.race([perform(), killed]);
  try {
    await inner.init();
    await command.run();
  } catch (error) {
    await inner.catch(error);
  }
  if (undeclared.length > 0) throw new Error(`undeclared output of seq ${id}: ${undeclared.splice(0).join('; ')}`);
  return own.life.isOver ? { exit: undefined, text: '', steps: [] } : ended;
}
