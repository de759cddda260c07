// The unfinished work of a rollout that is running, has stopped or was killed. Pure.
import { blank, seq } from '../../errors/steps.js';
import { newestRolloutMark, ROLLOUT_KINDS } from '../../format/node-records/rollout-record.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { namesText } from '../../text/names-text.js';
import type { CordonMarks } from './sequencers/cordons.js';
import type { UnfinishedWork } from './unfinished.js';

export function rolloutWork(marks: CordonMarks): UnfinishedWork[] {
  return ROLLOUT_KINDS.flatMap((kind): UnfinishedWork | [] => {
    const { record } = newestRolloutMark(kind, marks);
    if (record === undefined) return [];
    const { left, command: process, ...author } = record;
    const running = process ? `, and its command may still run as pid ${process.pid} on ${process.host}` : '';
    const command = `rollout ${kind}`;
    return {
      kind: 'rollout',
      key: command,
      subject: { kind: 'lane', id: DEFAULT_LANE },
      lanes: [],
      text: `a rollout of the ${kind} has ${left ? namesText(left) : 'many of them'} left${running}`,
      ...author,
      continueWith: { ...seq(command, { only: left?.join() }), child: [blank('COMMAND')] },
      undoWith: seq(command, { abandon: true }),
    };
  });
}
