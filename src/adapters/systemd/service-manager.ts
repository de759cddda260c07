// Notifies the service manager of this machine (sd_notify) of what the sequencer is doing, and that its main loop
// turns. Only under a manager that asks for it, by NOTIFY_SOCKET. That socket takes datagrams, which Node cannot send,
// and `systemd-notify` can. To start a program costs the main loop a millisecond or more. So one shell is started once,
// and a message is a line in its pipe. When this process dies, the pipe ends, and the shell with it.
import { spawn, type ChildProcess } from 'node:child_process';
import type { HostLog } from '../../core/ports/log.js';
import { printable } from '../../core/text/printable.js';

/** `systemctl kill` signals every process of the unit. A shell that dies all the same is replaced. */
const RELAY =
  "trap '' HUP INT QUIT TERM USR1 USR2 ALRM TSTP; " +
  'while IFS= read -r line; do systemd-notify "$line" || exit 1; done';
const RESTART_DELAY_MS = 1000;
const STATUS_POLL_MS = 1000;
const MAX_STATUS_LENGTH = 400;

export interface ServiceManager {
  /** Sets the line that `systemctl status` shows. */
  status(text: string): void;
  /** It serves. From now on the manager hears that it is alive, for as long as `alive` says so, and its status. */
  ready(alive: () => boolean, describe: () => string): void;
  stopping(): void;
  close(): void;
}

/** null: no service manager asks. The variables are taken away, so that no child believes that it is asked. */
export function serviceManager(env: NodeJS.ProcessEnv, log: HostLog): ServiceManager | null {
  const { NOTIFY_SOCKET: socket, WATCHDOG_USEC: usec, WATCHDOG_PID: pid } = env;
  for (const name of ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID']) delete env[name];
  if (!socket) return null;
  const watched = pid === undefined || pid === '' || Number(pid) === process.pid;
  const relayEnv = { PATH: env['PATH'] ?? '/usr/bin:/bin', NOTIFY_SOCKET: socket };
  return new Notifier(relayEnv, log, watched ? Number(usec ?? 0) / 1000 : 0);
}

class Notifier implements ServiceManager {
  private relay: ChildProcess | undefined;
  /** The last value of each variable. A new relay repeats them, because its predecessor may have lost one. */
  private readonly state = new Map<string, string>();
  private watchdogTimer: NodeJS.Timeout | undefined;
  private statusTimer: NodeJS.Timeout | undefined;
  private isClosed = false;

  /** `watchdogMs`: after this long without a sign of life the manager ends the process. 0: never. */
  constructor(
    private readonly env: NodeJS.ProcessEnv,
    private readonly log: HostLog,
    private readonly watchdogMs: number,
  ) {
    this.startRelay();
  }

  status(text: string): void {
    const line = printable(text).slice(0, MAX_STATUS_LENGTH);
    if (line !== this.state.get('STATUS')) this.send('STATUS', line);
  }

  ready(alive: () => boolean, describe: () => string): void {
    this.send('READY', '1');
    this.status(describe());
    this.statusTimer = setInterval(() => this.status(describe()), STATUS_POLL_MS).unref();
    if (!(this.watchdogMs > 0)) return;
    const sign = (): void => {
      if (alive()) this.send('WATCHDOG', '1');
      else this.state.delete('WATCHDOG');
    };
    sign();
    this.watchdogTimer = setInterval(sign, Math.max(1, this.watchdogMs / 3)).unref();
  }

  stopping(): void {
    clearInterval(this.statusTimer);
    this.send('STOPPING', '1');
    this.status('stopping');
  }

  close(): void {
    this.isClosed = true;
    clearInterval(this.watchdogTimer);
    clearInterval(this.statusTimer);
    this.relay?.stdin?.end();
  }

  private send(name: string, value: string): void {
    this.state.set(name, value);
    const pipe = this.relay?.stdin;
    if (pipe?.writable && !pipe.writableNeedDrain) pipe.write(`${name}=${value}\n`);
  }

  private startRelay(): void {
    if (this.isClosed) return;
    const relay = spawn('/bin/sh', ['-c', RELAY], { stdio: ['pipe', 'ignore', 'ignore'], env: this.env });
    const replace = (why: string): void => {
      if (this.isClosed || this.relay !== relay) return;
      this.relay = undefined;
      this.log.line('warn', `cannot notify the service manager: ${why}; retrying`, { event: 'service' }, 'notify');
      setTimeout(() => this.startRelay(), RESTART_DELAY_MS).unref();
    };
    relay.on('error', (error) => replace(error.message));
    relay.on('exit', (_code, signal) => replace(signal ? `its shell received ${signal}` : 'systemd-notify failed'));
    // A relay that is gone has said why.
    relay.stdin?.on('error', () => undefined);
    relay.unref();
    this.relay = relay;
    for (const [name, value] of this.state) this.send(name, value);
  }
}
