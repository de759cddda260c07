import { expect, test } from 'vitest';
import { isLaneName, isValidNewName, LANE_NAME_OR_DEFAULT } from '../../../../src/core/text/lane-name.js';

test.each([
  ['tile-7', 'new'],
  ['a'.repeat(32), 'new'],
  ['-a', 'existing'],
  ['', 'default'],
  ['a'.repeat(33), 'invalid'],
  ['Tile', 'invalid'],
  ['_default', 'invalid'],
  ['a:b', 'invalid'],
  ['a\n', 'invalid'],
])('lane name %j → %s', (name, kind) => {
  expect([isValidNewName(name), isLaneName(name), LANE_NAME_OR_DEFAULT.test(name)]).toEqual([
    kind === 'new',
    kind === 'new' || kind === 'existing',
    kind !== 'invalid',
  ]);
});
