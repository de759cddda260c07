// The flags that commands share, in groups: cluster and output flags on every command, READ on commands that only read,
// ACT on commands that change something. Flags that are settings come from settings-table.ts.
import type { Interfaces } from '@oclif/core';
import * as Flags from '@oclif/core/flags';
import { settingFlag, settingFlags } from './setting-flags.js';
import { asList } from './setting-types.js';
import { OUTPUT_FORMATS, SHARED_GROUPS } from './settings-table.js';
import { parseCount, parseDuration, parseSize } from './units.js';
import { completes } from './completes.js';

export type OutputFormat = (typeof OUTPUT_FORMATS)[number] | 'nagios' | 'prometheus';

/** ms. `label` names the flag in the error. */
export const durationFlag = Flags.custom<number>({
  helpValue: 'DURATION',
  parse: async (text, _context, options) => parseDuration(text, `--${options.name}`),
});
/** bytes. */
export const sizeFlag = Flags.custom<number>({
  helpValue: 'SIZE',
  parse: async (text, _context, options) => parseSize(text, `--${options.name}`),
});
/** A whole number from 0. */
export const countFlag = Flags.custom<number>({
  helpValue: 'N',
  parse: async (text, _context, options) => parseCount(text, `--${options.name}`),
});
/** A whole number from 1. */
export const positiveFlag = Flags.custom<number>({
  helpValue: 'N',
  parse: async (text, _context, options) => parseCount(text, `--${options.name}`, 1),
});
export const heightFlag = Flags.custom<number>({
  helpValue: 'HEIGHT',
  parse: async (text, _context, options) => parseCount(text, `--${options.name}`),
});
export const epochFlag = Flags.custom<number>({
  helpValue: 'EPOCH',
  parse: async (text, _context, options) => parseCount(text, `--${options.name}`),
});

/** `a,b` and repeated flags → a flat list without empties. */
const listFlag = Flags.custom<string[]>({ parse: async (text) => asList(text) });

/** `-o` for a command with additional formats (`check`: nagios, prometheus). */
export function outputFlag(extra: readonly OutputFormat[] = []) {
  const options = [...OUTPUT_FORMATS, ...extra];
  return settingFlag('output', { options, description: options.join('|') }) as Interfaces.OptionFlag<
    string | undefined
  >;
}

const DIALECT = { dialect: SHARED_GROUPS['FUEL DIALECT'] };
/** Shown by commands that can read the streams of the other dialect. */
export const FUEL_FLAGS = settingFlags(DIALECT);

export const GLOBAL_FLAGS = {
  ...settingFlags({ cluster: SHARED_GROUPS.CLUSTER }),
  output: outputFlag(),
  json: Flags.boolean({ helpGroup: 'OUTPUT', exclusive: ['output'], description: 'same as -o json' }),
  fields: listFlag({ helpGroup: 'OUTPUT', helpValue: 'A,B', description: 'print only these fields' }),
  quiet: Flags.boolean({
    char: 'q',
    helpGroup: 'OUTPUT',
    exclusive: ['verbose', 'trace'],
    description: 'print only the result, without progress or hints',
  }),
  verbose: Flags.boolean({ char: 'v', helpGroup: 'OUTPUT', description: 'log each step to stderr' }),
  trace: Flags.boolean({ helpGroup: 'OUTPUT', description: 'as --verbose, with stack traces' }),
  'no-color': settingFlag('no-color'),
  'no-input': settingFlag('no-input'),
  // Defined on every command, so that one that cannot take them says why instead of reporting an unknown flag.
  ...settingFlags(DIALECT, { hidden: true }),
};

/** A part of the chain: `--from` and `--to`. */
export const RANGE_FLAGS = {
  from: heightFlag({ description: 'the lowest height' }),
  to: heightFlag({ description: 'the highest height' }),
};

/** For commands that only read: all of them can also answer from a file that `seq stream export` wrote. */
export const BUNDLE_FLAG = {
  'from-bundle': Flags.string({
    helpGroup: 'CLUSTER',
    helpValue: 'FILE',
    exclusive: ['context', 'node', 'lane', 'watch', 'follow', 'store', 'peer', 'dialect'],
    description: 'read a bundle from seq stream export instead of the nodes',
  }),
};

/** For commands that can look at many lanes at once: `await this.fleet(flags.lanes)`. */
export const LANES_FLAG = {
  lanes: Flags.string({
    helpValue: 'PATTERN[,PATTERN]',
    exclusive: ['lane', 'on', 'from-bundle', 'dialect'],
    description: 'cover all lanes that match (wildcards: * and ?)',
  }),
};

/** `--lanes` for a command with these flags that make sense for one lane only. */
export function lanesFlagExcluding(...names: string[]): typeof LANES_FLAG {
  return { lanes: { ...LANES_FLAG.lanes, exclusive: [...LANES_FLAG.lanes.exclusive!, ...names] } };
}

/** Commands that only read: `static override flags = { ...READ_FLAGS, … }`. */
export const WATCH_FLAGS = {
  watch: Flags.boolean({ helpGroup: 'WATCH', description: 'repeat the command until interrupted' }),
  interval: settingFlag('interval'),
  count: positiveFlag({ helpGroup: 'WATCH', dependsOn: ['watch'], description: 'stop after N updates' }),
};
export const READ_FLAGS = { ...BUNDLE_FLAG, ...WATCH_FLAGS };

/** Commands that change something: `static override flags = { ...ACT_FLAGS, … }`. */
export const ACT_FLAGS = {
  'dry-run': Flags.boolean({
    char: 'n',
    helpGroup: 'CHANGE',
    description: 'show the plan and change nothing',
  }),
  yes: Flags.boolean({
    char: 'y',
    helpGroup: 'CHANGE',
    description: 'confirm without a prompt, unless the plan needs --confirm',
  }),
  confirm: Flags.string({
    helpGroup: 'CHANGE',
    helpValue: 'DIGEST',
    description: 'apply the plan only if it has this digest (hash)',
  }),
  reason: Flags.string({ helpGroup: 'CHANGE', helpValue: 'TEXT', description: 'reason to store in the audit record' }),
  'expect-leader': completes(
    ['sequencers'],
    Flags.string({
      helpGroup: 'CHANGE',
      helpValue: 'ID',
      description: 'fail unless this sequencer is the leader',
    }),
  ),
  'expect-epoch': epochFlag({ helpGroup: 'CHANGE', description: 'fail unless the cluster is at this epoch' }),
};

/** For a change of the nodes where they hold many lanes. */
export const EVERY_LANE_FLAGS = {
  lanes: Flags.string({
    helpValue: 'PATTERN[,PATTERN]',
    description: "change all lanes that match ('*' for all); the default lane changes last, after every other lane",
    exclusive: ['lane', 'expect-leader', 'expect-epoch'],
  }),
  'leave-lanes': Flags.boolean({
    helpGroup: 'CHANGE',
    description: 'continue even if the change is not applied to other lanes',
  }),
};
