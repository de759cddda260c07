import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../cli/command/base-command.js';
import { CALLER_FLAGS, HTTP_FLAG } from '../cli/compose/caller.js';
import { requireLane } from '../cli/compose/require-lane.js';
import type { ResultOf } from '../cli/present/result.js';
import { sequencersOf } from '../cli/submit/addresses.js';
import { sequencerUrl } from '../cli/support/flags/sequencer-url.js';
import { throwNamingRedisPorts } from '../cli/submit/redis-port.js';
import { csvText, printableJson } from '../core/text/printable.js';
import { usageError } from '../cli/support/terminal/failure.js';
import { durationFlag } from '../cli/support/flags/flags.js';
import { advice } from '../core/errors/steps.js';
import { parseCursor } from '../core/format/chain/cursor.js';
import { parseVerbatim } from '../core/format/json/exact-json.js';
import { fieldOf } from '../core/format/json/json-text.js';
import { Querier } from '../core/submit/query.js';
import { Sequencers } from '../core/submit/sequencers.js';

export default class Query extends SeqCommand<'query'> {
  static override summary = "Query the application's state machine";
  static override description = [
    'Sends a JSON query to the child process of a sequencer and prints the answer. The read is linearizable on ' +
      'any sequencer, so it reflects every item that was acknowledged before the command started.',
    'With --after, any sequencer whose state has reached that position can answer, and no quorum of ' +
      'nodes is needed to confirm the answer.',
    'The sequencers must run a child process that supports queries (seq run --apply). -o json also prints the ' +
      'height of the state that answered.',
  ].join('\n');
  static override examples = [
    `<%= config.bin %> query -c prod '{"book": "BTC"}'`,
    `<%= config.bin %> query --http http://10.0.0.5:7070 --after 1200 '"count"'`,
  ];
  static override deadline = false;
  static override args = {
    query: Args.string({ required: true, ignoreStdin: true, description: 'the query, as one JSON value' }),
  };
  static override flags = {
    after: Flags.string({
      helpValue: 'HEIGHT|CURSOR',
      description: 'accept an answer from any state at or after this height or cursor',
    }),
    'give-up': durationFlag({ description: 'fail after this long without an answer (10s)' }),
    ...HTTP_FLAG,
    ...CALLER_FLAGS,
  };
  protected readonly kind = 'query';

  protected async perform(): Promise<ResultOf<'query'>> {
    const { flags, args } = await this.parse(Query);
    checkQuery(args.query, flags.after);
    const access = await this.callerAccess();
    flags.http &&= flags.http.map((address) => sequencerUrl(address, access));
    const cluster = flags.http === undefined ? await this.cluster() : undefined;
    if (cluster) await requireLane(cluster, () => this.surroundings(''));
    const { options, meta } = sequencersOf(cluster, flags);
    const sequencers = new Sequencers({ ...options, ...access });
    this.onClose(() => sequencers.close());
    this.step('querying a sequencer');
    const querier = new Querier(sequencers, flags['give-up'] ?? 10_000);
    const { height, body } = await querier
      .query({ json: args.query, after: flags.after, signal: this.signal })
      .catch((error: unknown) => throwNamingRedisPorts(error, flags.http))
      // To the querier, --timeout looks like Ctrl-C.
      .finally(() => this.signal.throwIfAborted());
    const json = printableJson(`${fieldOf(body, 'answer')}`);
    const text = `${json}\n`;
    return {
      data: { height, answer: parseVerbatim(json) },
      texts: { table: text, wide: text, plain: text, csv: `${csvText(json)}\n` },
      ...meta(),
    };
  }
}

function checkQuery(query: string, after: string | undefined): void {
  if (after !== undefined && !/^\d{1,15}$/.test(after) && typeof parseCursor(after) === 'string')
    throw usageError('--after must be a height or a cursor', [advice('--after 1200')]);
  try {
    JSON.parse(query);
  } catch (error) {
    throw usageError(`the query is not JSON: ${(error as Error).message}`, [
      advice(
        'put the JSON in single quotes, and a JSON string also in double quotes: seq ' +
          `query '{"book": "BTC"}', seq query '"count"'`,
      ),
    ]);
  }
}
