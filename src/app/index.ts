// `seqctl/app`: runs an application as the child of `seq run --apply` or `--producer exec` (docs/APPLICATIONS.md).
// This file checks the application and owns the pipes. It loads only modules of Node.
import { Availability } from './availability.js';
import { Inbox } from './inbox.js';
import { surveyJson } from './json-gaps.js';
import { initialState, Lanes, type App } from './lanes.js';
import { tell } from './stderr.js';
import type { Application, Producer } from './types.js';
import { refuseDebuggerSignal } from '../core/base/no-debugger.js';
import { watchRejections } from './unawaited.js';

export type { Application, Block, BlockRequest, CommittedBlock, Item, Producer, Proposal } from './types.js';
export { Unavailable } from './unavailable.js';

const FUNCTIONS = [
  'initial',
  'apply',
  'produce',
  'applyBlock',
  'query',
  'save',
  'load',
  'digest',
  'tick',
  'wakeAt',
  'health',
] as const;
const MOST_VERSION_BYTES = 64;

const writeToSeq = process.stdout.write.bind(process.stdout);
const availability = new Availability(writeToSeq);
if (process.env['SEQUENCER_PROTOCOL'] !== undefined) {
  refuseDebuggerSignal();
  // A line that the program prints before it calls `serve` would already end it.
  printToStderr();
}

/** Serves every lane that `seq` opens, and ends the process when stdin ends. Throws a TypeError for a wrong `app`. */
export function serve<State extends object, Saved = State>(
  app: Application<State, Saved> | Producer<State, Saved>,
): void {
  printToStderr();
  check(app);
  const features = ['snapshot'];
  if (app.query) features.push('query');
  if (app.tick || app.wakeAt) features.push('empty-blocks');
  if (!app.digest) features.push('digest');
  writeToSeq(`${JSON.stringify({ type: 'hello', protocol: 2, features, version: app.version })}\n`);
  watchRejections();
  void converse(app);
}

/**
 * Keeps this sequencer from leading the lane, or any lane, until `setAvailable`. `seq status` shows the reason. Blocks
 * and queries keep coming.
 */
export function setUnavailable(reason: string, lane?: string): void {
  availability.declare(lane, String(reason));
}

/** Lets this sequencer lead the lane, or all lanes, again. */
export function setAvailable(lane?: string): void {
  availability.declare(lane, undefined);
}

async function converse(app: App): Promise<void> {
  const inbox = new Inbox(process.stdin, async (message) => {
    const reply = await lanes.replyTo(message);
    if (reply !== undefined) writeToSeq(`${reply}\n`);
  });
  const lanes: Lanes = new Lanes(app, availability, (lane) => inbox.createPause(lane));
  await inbox.serve();
  // eslint-disable-next-line no-restricted-properties -- the output is written, and the program may hold a timer
  writeToSeq('', () => process.exit(0));
}

function printToStderr(): void {
  process.stdout.write = process.stderr.write.bind(process.stderr);
}

function check(app: App): void {
  const known: string[] = ['version', ...FUNCTIONS];
  for (const name of Object.keys(app))
    if (!known.includes(name)) tell(`warning: serve() ignores "${name}"; it knows ${known.join(', ')}`);
  const produces = app.produce !== undefined || app.applyBlock !== undefined;
  const needed = ['initial', ...(produces ? ['produce', 'applyBlock'] : ['apply']), ...(app.save ? ['load'] : [])];
  for (const name of FUNCTIONS)
    if (typeof app[name] !== 'function' && (needed.includes(name) || app[name] !== undefined))
      throw new TypeError(`serve() needs a function as "${name}"`);
  const { version = '' } = app;
  if (typeof version !== 'string' || Buffer.byteLength(version) > MOST_VERSION_BYTES)
    throw new TypeError(`serve() needs a string of up to ${MOST_VERSION_BYTES} bytes as "version"`);
  // Otherwise the first snapshot would tell, an hour after the deploy.
  if (!app.save) surveyJson(initialState(app, ''), 'state');
}
