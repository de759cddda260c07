// Where a story is played: machines in memory and in virtual time (memory/), or real processes (real-stage.ts).
import type { NodePort, Receipt } from '../../src/core/ports/ports.js';
import type { StepLine } from '../../src/core/errors/step-lines.js';
import type { NextStep } from '../../src/core/errors/steps.js';
import type { StoreFolder } from '../../src/core/ports/store-folder.js';
import type { DataLoss } from '../../src/core/change/recovery/data-loss.js';

/** A step as it was printed, and the value that it was printed from. */
export interface Step extends StepLine {
  step: NextStep;
}

/** What a command has published on the channel `seq:answer`. */
export interface Published {
  steps: Step[];
  dataLoss?: DataLoss | undefined;
}

/** How a command ended, and what it wrote to stdout and stderr. */
export interface Ended extends Published {
  /** Undefined: it was killed. */
  exit: number | undefined;
  text: string;
}

export interface Running {
  ended: Promise<Ended>;
  /** The URLs of the servers that it has sent a request to. Only a stage in memory knows them. */
  contacted?: ReadonlySet<string>;
  /** The codes of the alarms in its log, on the same stage. */
  alarms?: ReadonlySet<string>;
  signal(name: 'SIGKILL' | 'SIGTERM' | 'SIGSTOP' | 'SIGCONT'): void;
}

/** `cp -r`, a restored backup, or a snapshot of the volume, which keeps the inode. */
export type CopyKind = 'copy' | 'restore' | 'snapshot';

export interface Stage {
  /** Whatever waits for something gives it this many times as long. */
  readonly slowness: number;
  /** Runs the story, and then ends every process of it. */
  during<T>(work: () => Promise<T>): Promise<T>;
  now(): number;
  sleep(ms: number): Promise<void>;
  /** Starts `seq` with these words. `nodes` is its SEQ_NODE. */
  seq(words: readonly string[], nodes: string): Running;
  /** Sends one item to the sequencer at this address. Undefined: it gave no receipt. */
  submit(address: string, lane: string, item: { key: string; data: Uint8Array }): Promise<Receipt | undefined>;
  /** A free `HOST:PORT` for `--http`. */
  newAddress(): Promise<string>;

  /** Starts the server of this name, with what it has on its disk. Returns its URL. */
  startServer(name: string): Promise<string>;
  killServer(name: string): Promise<void>;
  /** The clocks of all servers are this far behind from now on. */
  setClocksBack(ms: number): void;
  /** SAVE. */
  dump(name: string): Promise<void>;
  /** Restarts a server with the present data of another one. */
  loadDump(from: string, to: string): void;
  /** Its append-only file is synced for the last time: the next kill takes what is written from now on. */
  lastSync(name: string): void;
  /** For the judge: it reads a lane of any cluster. */
  openNode(name: string, lane: string): NodePort;

  /** The directory of the store of this name. */
  dirOf(name: string): string;
  /** Undefined: there is no store. */
  readStore(dir: string): StoreFolder | undefined;
  copyStore(from: string, to: string, kind?: CopyKind): void;
  removeStore(dir: string): void;
}
