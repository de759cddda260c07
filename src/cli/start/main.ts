// Starts a command: finds it, or shows help. An unknown command gets exit code 64, a suggestion and (under -o json) the
// envelope. Replaces the framework's own runner, whose unknown-command and crash paths print text and exit 2 or 1.
import { Config } from '@oclif/core/config';
import { printableDocument } from '../../core/text/printable.js';
import { EXIT } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import { askedFormat } from '../command/asked-format.js';
import { identify } from './identify.js';
import { noteDefaulted, noteDescriptors } from '../support/process/environment.js';
import { toSeqError, usageError } from '../support/terminal/failure.js';
import { anyThreadHangs } from '../support/process/hung-threads.js';
import { listenForSignals, passCtrlCToShell } from '../support/process/interrupt.js';
import { closeLogFiles, flushed, ReaderGone, watchStreams, writeErr, writeOut } from '../support/terminal/output.js';
import { envelope } from '../present/envelope.js';
import { renderError } from '../present/error-text.js';
import { terminalWrap } from '../support/terminal/terminal-wrap.js';
import { refuseMisplaced, unknownCommand } from './unknown-command.js';
import { takesColour } from '../command/terminal.js';

export interface Launch {
  argv: string[];
  /** Folder of package.json. */
  root: string;
  /** Variables that were not set, and that the launcher has given a value. */
  defaulted?: readonly string[];
  /** The file descriptors above standard error that the process was started with. */
  descriptors?: readonly number[];
  /** Ends the process at once: only for a second Ctrl-C. */
  end(code: number): void;
}

/**
 * Resolves when the answer has left the process and process.exitCode is set. False: a thread waits for a disk, and only
 * a signal ends the process.
 */
export async function main({ argv, root, defaulted = [], descriptors = [], end }: Launch): Promise<boolean> {
  noteDefaulted(defaulted);
  noteDescriptors(descriptors);
  watchStreams();
  listenForSignals((code) => {
    closeLogFiles();
    end(code);
  });
  try {
    await start(argv, root);
  } catch (thrown) {
    await report(thrown, argv);
  }
  await flushed();
  closeLogFiles();
  passCtrlCToShell();
  return !anyThreadHangs();
}

async function start(argv: string[], root: string): Promise<void> {
  const end = argv.indexOf('--');
  const own = end < 0 ? argv : argv.slice(0, end);
  const asksHelp = own.length === 0 || own[0] === 'help' || own.some((word) => word === '--help' || word === '-h');
  const words = asksHelp ? own.filter((word) => word !== '--help' && word !== '-h' && word !== 'help') : own;
  // Otherwise oclif would look for plugins in the user's data directory, and load them.
  const config = await Config.load({ root, userPlugins: false });
  watchStreams();
  const { id, rest } = identify(words, config.commandIDs);
  const command = id === '' ? undefined : config.findCommand(id);
  refuseHostAfterHelp(own, id, rest);
  if (!asksHelp && command) {
    refuseMisplaced(id, rest, config);
    if (argv.some((word) => word.includes('\ufffd')))
      (await import('../support/process/invalid-bytes.js')).requireUtf8Arguments(argv);
    // `seq check` runs by itself, but a word after it is a mistyped check, as under any other topic.
    if (id === 'check' && rest[0]?.startsWith('-') === false) throw unknownCommand(id, rest, config, true);
    await config.runCommand(id, argv.slice(argv.length - (rest.length + argv.length - own.length)), command);
    return;
  }
  const topic = id !== '' && config.findTopic(id) !== undefined;
  if (
    asksHelp
      ? (id === '' && rest.every((word) => word.startsWith('-'))) ||
        ((command || topic) && rest.every((word) => word.startsWith('-') || command))
      : topic && rest.length === 0
  ) {
    const { SeqHelp, helpWidth } = await import('./help.js');
    // `seq $n` with an empty n, in a script: an error, as for the seq of coreutils.
    const sendToStderr = own.length === 0 && !process.stdout.isTTY;
    const help = new SeqHelp(config, {
      ...config.pjson.oclif.helpOptions,
      maxWidth: helpWidth(process.stdout, process.env),
      sendToStderr,
      all: false,
    });
    help.describesAll = own.includes('--all');
    help.isShort = own.includes('-h') && !own.includes('--help');
    await help.showHelp(id === '' ? [] : [...id.split(':')]);
    process.exitCode = sendToStderr ? EXIT.no : EXIT.ok;
    return;
  }
  if (!asksHelp) refuseMisplaced(id, rest, config);
  throw unknownCommand(id, rest, config, topic && !asksHelp);
}

/** In redis-cli, `-h` names the host. Help and exit code 0 would make such a health check pass. */
function refuseHostAfterHelp(own: string[], id: string, rest: string[]): void {
  const next = own.includes('-h') && !own.includes('--help') ? own[own.indexOf('-h') + 1] : undefined;
  if (next === undefined || next.startsWith('-') || !rest.includes(next) || (id === '' && rest.length === 1)) return;
  throw usageError('-h shows the help, and takes no host', [advice('name each Redis server with --node HOST:PORT')]);
}

async function report(thrown: unknown, argv: string[]): Promise<void> {
  if (thrown instanceof ReaderGone) {
    process.exitCode = EXIT.ok;
    return;
  }
  const error = toSeqError(thrown, { step: 'starting', changed: 'nothing', changedNodes: [], command: '' });
  process.exitCode = error.exit;
  const format = askedFormat(argv, process.env);
  if (format === null) {
    const colour = takesColour(process.env, process.stderr) && !argv.includes('--no-color');
    writeErr(renderError(error, colour, await terminalWrap(process.stderr)));
  } else {
    const document = envelope(
      'error',
      {
        context: null,
        at: new Date().toISOString(),
        durationMs: Math.round(performance.now()),
        nodesAsked: 0,
        nodesAnswered: 0,
        quorum: 0,
      },
      { error },
    );
    const text =
      format === 'yaml'
        ? (await import('../config/yaml.js')).stringify(document)
        : JSON.stringify(document, null, format === 'json' ? 2 : 0);
    await writeOut(`${printableDocument(text.trimEnd())}\n`).catch(() => undefined);
  }
  if (argv.includes('--trace') && thrown instanceof Error) writeErr(`${thrown.stack}\n`);
}
