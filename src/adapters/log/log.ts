// The log of `seq run`: JSON lines on a pipe or file, readable lines on a terminal. Events become lines (lines.ts),
// repeats are collapsed (collapse.ts), secrets are masked (text/redact.ts). The last line says why the process ended,
// with a code. A log reader that goes away or stands still never stops the sequencer (destination.ts). Lines that were
// left out are counted, and the number is logged when lines are taken again.
import pino, { type DestinationStream, type Logger } from 'pino';
import { printable, printableDocument } from '../../core/text/printable.js';
import type { SeqEvent, StopCode } from '../../core/ports/events.js';
import { Collapser } from './collapse.js';
import { openDestination, type LogDestination, type LogOutput } from './destination.js';
import { isJournal, withPriority } from './journal.js';
import { FOR_EVERY_BLOCK, lineOf, type LogLine } from './lines.js';
import { redactor } from '../../core/text/redact.js';
import type { HostLog } from '../../core/ports/log.js';

const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

export interface LogOptions {
  /** On every line as `id`. */
  id: string;
  level?: LogLevel;
  /** 1 is stdout. Ignored when `destination` is given. */
  fd?: number;
  /** How `fd` is written. The default is a thread of this process. */
  output?: LogOutput;
  /** Readable lines instead of JSON; default: whether `fd` is a terminal. */
  pretty?: boolean;
  colour?: boolean;
  /** Values that must never appear. */
  secrets?: readonly string[];
  repeatWindowMs?: number;
  /** For tests: where whole lines go, and the clock (ms) of the collapsing. */
  destination?: DestinationStream;
  now?: () => number;
}

export interface SeqLog extends HostLog {
  /**
   * Writes the collapsed lines, then why the process ends, unless the last line said so already. Idempotent. False: the
   * reader of the log did not take all lines in time.
   */
  close(end: { code: StopCode; reason: string }): Promise<boolean>;
  /** Lines that could not be written. */
  readonly lost: number;
  readonly hangs?: boolean;
}

const MAX_KINDS = 64;
/** How long the end of the process waits for the reader of its log. */
const LAST_LINES_MS = 1000;

export async function openLog(options: LogOptions): Promise<SeqLog> {
  const { repeatWindowMs = 10_000, now = () => performance.now() } = options;
  let lost = 0;
  const logLoss = (left: number): void =>
    write({
      level: 'warn',
      message: `${left} log ${left === 1 ? 'line was' : 'lines were'} dropped because the log was blocked or failed`,
      fields: { code: 'LOG_LINES_LOST', lost: left },
    });
  const out = options.destination ? null : openDestination(options.fd ?? 1, logLoss, options.output);
  const destination = options.destination ?? (await formatted(out as LogDestination, options));
  const redact = redactor(options.secrets ?? []);
  const logger: Logger = pino(
    {
      level: options.level ?? 'info',
      base: { id: options.id, pid: process.pid },
      messageKey: 'message',
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    destination,
  );
  let stopped = false;
  let closed = false;

  const write = ({ level, message, fields }: LogLine, repeated?: number): void => {
    if (!logger.isLevelEnabled(level)) return;
    try {
      logger[level](
        redact(repeated === undefined ? fields : { ...fields, repeated }),
        redact(
          repeated === undefined ? message : `${message} (repeated ${repeated} ${repeated === 1 ? 'time' : 'times'})`,
        ),
      );
    } catch {
      lost += 1;
    }
  };
  const collapser = new Collapser<LogLine>({
    windowMs: repeatWindowMs,
    maxKinds: MAX_KINDS,
    now,
    summary: ({ line, times }) => write(line, times),
  });
  const timer = setInterval(() => collapser.flush(), Math.max(50, repeatWindowMs / 2));
  timer.unref();

  return {
    get lost() {
      return lost + (out?.lost ?? 0);
    },
    event(event) {
      if (FOR_EVERY_BLOCK.has(event.type) && !logger.isLevelEnabled('debug')) return;
      const line = lineOf(event);
      if (!logger.isLevelEnabled(line.level)) return;
      if (line.same !== undefined && !collapser.admit(line.same, line, line.topic)) return;
      if (endsRepeats(event)) collapser.flush(true);
      write(line);
      stopped = event.type === 'stopped';
    },
    laneEvent(lane, event) {
      if (FOR_EVERY_BLOCK.has(event.type) && !logger.isLevelEnabled('debug')) return;
      const { level, message, fields, same, topic } = lineOf(event);
      if (!logger.isLevelEnabled(level)) return;
      const line: LogLine = {
        level: level === 'fatal' ? 'error' : level,
        message: `${lane || 'the default lane'}: ${message}`,
        fields: { ...fields, lane },
      };
      // What happens to a server happens to all its lanes. The first one says it, and the others are counted.
      const whose = event.type === 'node' || event.type === 'backfill' ? '*' : lane;
      const laneTopic = topic && { ...topic, subject: `${whose} ${topic.subject}`, reporter: lane };
      if (same === undefined || collapser.admit(`${whose} ${same}`, line, laneTopic)) write(line);
    },
    line(level, message, fields = {}, same?: string) {
      stopped = false;
      const line: LogLine = { level, message, fields };
      if (same === undefined || collapser.admit(same, line, undefined, { isOngoing: true })) write(line);
    },
    close({ code, reason }) {
      if (!closed) {
        closed = true;
        clearInterval(timer);
        const pending = collapser.kinds;
        if (pending > 0 && !stopped) collapser.flush(true);
        if (!stopped) write(lineOf({ type: 'stopped', code, reason }));
      }
      return out?.drained(LAST_LINES_MS) ?? Promise.resolve(true);
    },
  };
}

/** After these events, a summary of earlier lines would read as news. So the summaries are written first. */
function endsRepeats(event: SeqEvent): boolean {
  if (event.type === 'role') return event.to === 'leader';
  return ['leadership-ended', 'leader-changed', 'fatal-error', 'stopped'].includes(event.type);
}

/** Readable lines for a terminal, JSON lines for everything else. */
async function formatted(out: LogDestination, options: LogOptions): Promise<DestinationStream> {
  const fd = options.fd ?? 1;
  const terminal = (fd === 1 ? process.stdout : fd === 2 ? process.stderr : undefined)?.isTTY ?? false;
  if (isJournal(fd, process.env)) return { write: (line: string) => out.write(withPriority(printableDocument(line))) };
  if (!(options.pretty ?? terminal)) return { write: (line: string) => out.write(printableDocument(line)) };
  const { prettyFactory } = (await import('pino-pretty')).default;
  const format = prettyFactory({
    messageKey: 'message',
    colorize: options.colour ?? terminal,
    translateTime: "UTC:HH:MM:ss.l'Z'",
  });
  return { write: (line: string) => out.write(format(readableRecord(line))) };
}

/** A person needs these, and not every message has them. The other fields are for programs. */
const READABLE_FIELDS = ['code', 'admin', 'advertised', 'next'];

function readableRecord(line: string): Record<string, unknown> {
  const { time, level, message, ...fields } = JSON.parse(line) as { message: string } & Record<string, unknown>;
  const additions = READABLE_FIELDS.flatMap((name) =>
    [fields[name]]
      .flat()
      .flatMap((value) => (typeof value === 'string' && !message.includes(value) ? `${name}: ${value}` : [])),
  );
  return { time, level, message: printable([message, ...additions].join('; ')) };
}
