// Which members may an automatic recovery give a lane (docs/PROTOCOL.md section 8)?
import { expect, test } from 'vitest';
import { rosterDoubts } from '../../../../../src/core/change/recovery/roster-evidence.js';
import { parseConfiguration } from '../../../../../src/core/protocol/configuration.js';

const text = (ids: string): string =>
  '5.0 dedup-ms=86400000 dedup-items=1000000 max-block=1048576 format=2 auto-recover=on | ' +
  [...ids].map((id) => `r${id}=m@redis://r${id}`).join(' ');

test.each([
  ['the default lane, as the stores know it', false, '123', '123', '123', false],
  ['the default lane, on nodes that have forgotten a resize', false, '123', '123', '1234', true],
  ['a lane that a resize has reached before the default lane', true, '1234', '1234', '123', false],
  ['a lane on nodes that have forgotten what its store knows', true, '123', '1234', '1234', true],
  ['such a lane, back at the members of the default lane', true, '123', '1234', '123', false],
])('%s', (_, isOtherLane, planned, newest, home, isDoubted) => {
  const roster = { isVouched: true, givenUp: 2, least: undefined, home: text(home), isOtherLane, others: [] };
  const plan = {
    top: 1,
    provenances: [],
    configuration: parseConfiguration(text(planned))!,
    newest: parseConfiguration(text(newest)),
  };
  expect(rosterDoubts({ roster, stores: [] }, plan).map(({ text }) => text)).toEqual(
    isDoubted ? ['the nodes and the stores list different members'] : [],
  );
});
