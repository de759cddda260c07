import * as Flags from '@oclif/core/flags';
import { DiagnosingCommand } from '../cli/command/diagnosing-command.js';
import { aimAt } from '../cli/cluster/aim.js';
import { watchedLane } from '../cli/compose/watched-lane.js';
import { eventLine, eventsResult } from '../cli/present/cluster/events.js';
import type { ResultOf } from '../cli/present/result.js';
import { requireDeclaredFields } from '../cli/support/flags/declared-fields.js';
import { usageError } from '../cli/support/terminal/failure.js';
import { durationFlag, LANES_FLAG, positiveFlag } from '../cli/support/flags/flags.js';
import { advice } from '../core/errors/steps.js';
import { refuseNoAnswer } from '../core/inspect/view/nodes/no-answer.js';
import { fleetEvents, laneEvents, type ClusterEvent } from '../tui/event-feed.js';
import { FleetSource } from '../tui/sources/fleet-source.js';
import { LaneSource } from '../tui/sources/lane-source.js';

export default class Events extends DiagnosingCommand<'events'> {
  static override summary = 'Print a line for each change of leader, node, verdict or membership, for scripts';
  static override description = [
    'Prints the current verdict and leader. With --follow, it then prints each change as an event, and keeps ' +
      'running while nodes are unreachable. Events come from polling, so a state that is shorter than --interval ' +
      'may be missed. For past leader changes, use `seq history`.',
    'Each line has the time, lane, kind, level, subject and text, separated by tabs. -o ndjson adds the verdict, ' +
      'leader and epoch after the event.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> events -c lab --follow',
    "<%= config.bin %> events --follow --lanes 'tile-*' -o ndjson",
  ];
  static override deadline = false;
  static override flags = {
    ...LANES_FLAG,
    follow: Flags.boolean({ char: 'f', description: 'keep running, and print each new change' }),
    interval: durationFlag({ description: 'polling interval, 250ms to 60s (default: 1s)' }),
    count: positiveFlag({ dependsOn: ['follow'], description: 'exit after N polls' }),
  };
  protected readonly kind = 'events';

  protected async perform(): Promise<ResultOf<'events'> | null> {
    const { flags } = await this.parse(Events);
    const format = await this.format();
    if (flags.follow && (format === 'json' || format === 'yaml' || format === 'csv'))
      throw usageError(`-o ${format} prints a single document, so it cannot be used with --follow`, [
        advice('-o ndjson'),
      ]);
    if (flags.follow) requireDeclaredFields(flags.fields ?? [], ['events'], 'line');
    const interval = await this.setting('interval');
    if (interval.value < 250 || interval.value > 60_000)
      throw usageError(`--interval ${interval.value} ms is not between 250ms and 60s`, [advice('--interval 1s')]);
    const present: ClusterEvent[] = [];
    const emit = async (events: ClusterEvent[]): Promise<void> => {
      if (!flags.follow) for (const event of events) present.push(event);
      else if (events.length > 0)
        await this.write(events.map((event) => eventLine(event, format === 'ndjson', flags.fields ?? [])).join(''));
    };
    const count = flags.follow ? flags.count : 1;
    const listed = await this.namedLanes(flags.lanes);
    const cluster = listed?.cluster ?? (await this.cluster());
    const fleet = listed ?? (await this.lanesWithItems(cluster));
    this.step('reading the nodes');
    const { signal } = this;
    const { clock, nodeTimeoutMs: limitMs } = cluster;
    const pace = { clock, signal, count, intervalMs: interval.from === 'default' ? undefined : interval.value };
    if (fleet === null) {
      const lane = watchedLane(cluster, await this.hooksOf(cluster), {
        signal,
        surroundings: this.surroundings.bind(this),
        onClose: this.onClose.bind(this),
      });
      const source = new LaneSource({ ...lane, clock, limitMs });
      await laneEvents(source, { ...pace, check: flags.follow ? () => undefined : refuseNoAnswer }, emit);
    } else {
      await (flags.follow ? fleet.refuseMistakes('closed too') : fleet.list('closed too'));
      await fleetEvents(new FleetSource({ reader: fleet.reader, aim: aimAt(cluster) }), pace, emit);
    }
    this.signal.throwIfAborted();
    return flags.follow ? null : eventsResult(present);
  }
}
