// The output of `seq verify`.
import { code, count, fields, list, oneOf, steps, text, uint64, type Outputs } from './declare.js';
import { codedResultVerdict } from './verdicts.js';

const where = {
  kind: oneOf('nodes', 'store', 'backup'),
  name: text.describe(
    'The id of a sequencer, the directory of a store, or the target of a backup. Empty for the nodes.',
  ),
  lane: text.nullable().describe('The default lane is the empty name. Null stands for all lanes of the location.'),
};

const location = fields({
  ...where,
  heightFrom: uint64.nullable().describe('The lowest block that was read. Null if there was none.'),
  heightTo: uint64.nullable(),
  blocks: count,
  result: oneOf('intact', 'damaged', 'unchecked'),
}).describe('One lane in one location.');

const problem = fields({
  ...where,
  result: oneOf('damaged', 'unchecked'),
  code,
  height: uint64.nullable().describe('The lowest height that it concerns, if that is known.'),
  why: text,
}).describe('Damage, or the reason why something could not be checked.');

export const VERIFY_OUTPUTS = {
  verify: {
    draft: 2020,
    title: 'data of `seq verify`; a line of -o ndjson is one of its locations',
    data: fields({ ...codedResultVerdict, locations: list(location), problems: list(problem), next: steps }),
    line: location,
  },
} satisfies Outputs;
