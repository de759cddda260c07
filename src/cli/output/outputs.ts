// Every kind of output, with its declaration. The build writes schemas/ from this table. Commands import only its
// types, so that none of them loads zod.
import type { z } from 'zod';
import type { Presented } from '../../core/format/schema/presented.js';
import { APPLICATION_OUTPUTS } from './application.js';
import { BACKUPS_OUTPUTS } from './backups.js';
import { DIAGNOSIS_OUTPUTS } from './diagnosis.js';
import { FUEL_OUTPUTS } from './fuel.js';
import { LAB_OUTPUTS } from './lab.js';
import { LANES_OUTPUTS } from './lanes.js';
import { LEADERSHIP_OUTPUTS } from './leadership.js';
import { LOCAL_OUTPUTS } from './local.js';
import { MEMBERS_OUTPUTS } from './members.js';
import { REPAIR_OUTPUTS } from './repair.js';
import { ROLLOUT_OUTPUTS } from './rollout.js';
import { STATUS_OUTPUTS } from './status.js';
import { STREAMS_OUTPUTS } from './streams.js';
import { VERIFY_OUTPUTS } from './verify.js';
import { WATCH_OUTPUTS } from './watch.js';

export const OUTPUTS = {
  ...APPLICATION_OUTPUTS,
  ...BACKUPS_OUTPUTS,
  ...DIAGNOSIS_OUTPUTS,
  ...FUEL_OUTPUTS,
  ...LAB_OUTPUTS,
  ...LANES_OUTPUTS,
  ...LEADERSHIP_OUTPUTS,
  ...LOCAL_OUTPUTS,
  ...MEMBERS_OUTPUTS,
  ...REPAIR_OUTPUTS,
  ...ROLLOUT_OUTPUTS,
  ...STATUS_OUTPUTS,
  ...STREAMS_OUTPUTS,
  ...VERIFY_OUTPUTS,
  ...WATCH_OUTPUTS,
};

type Declared = typeof OUTPUTS;

/** The `kind` of an envelope. */
export type Kind = keyof Declared;

/** What a presenter supplies as the `data` of a kind. It is null only for the kinds that have no data. */
export type Data<K extends Kind> = K extends Kind ? Presented<OnSuccess<z.input<Declared[K]['data']>>> : never;

/** What a presenter supplies as one line of `-o ndjson`. */
export type Line<K extends Kind> = K extends Kind
  ? Declared[K] extends { line: infer Declaration }
    ? Presented<z.input<Declaration>>
    : never
  : never;

type OnSuccess<T> = [T] extends [null] ? null : NonNullable<T>;
