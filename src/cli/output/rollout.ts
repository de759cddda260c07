// The output of `seq rollout`.
import { boolean, fields, list, text, texts, words, type Outputs } from './declare.js';

export const ROLLOUT_OUTPUTS = {
  rollout: {
    draft: 7,
    title: 'data of `seq rollout sequencers` and `seq rollout nodes`',
    data: fields({
      of: words('sequencers', 'nodes'),
      dryRun: boolean,
      targets: list(
        fields({
          id: text,
          host: text.nullable().describe('Null if it is unknown.'),
          role: words('stopped', 'unready', 'standby', 'leader', 'voter').describe('At the start of the rollout.'),
          outageLanes: texts.describe('The lanes that stop while it restarts.'),
        }),
      ).describe('In the order of their restarts. Empty with --abandon.'),
      done: texts.describe('The targets that have restarted and work again.'),
      left: texts.describe('The targets that are not done. The first one may have been restarted.'),
    }),
  },
} satisfies Outputs;
