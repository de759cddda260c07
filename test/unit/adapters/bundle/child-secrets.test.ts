// What a bundle without payloads keeps of the texts that sequencers have written to the nodes.
import { expect, test } from 'vitest';
import { withoutLaneData } from '../../../../src/adapters/bundle/child-secrets.js';
import { readStateRecord, writeStateRecord } from '../../../../src/core/format/heartbeat/state-record.js';
import { readTermRecords, writeTermRecord } from '../../../../src/core/format/node-records/term-record.js';
import { withoutChildText } from '../../../../src/core/text/child-text.js';

const SECRET = 'card-4111';
const WHY = `it wrote ${JSON.stringify(`"${SECRET}" \\ ${SECRET}`)}; it was applying block 7`;

test('a message loses its quotations, wherever it was truncated', () => {
  expect(withoutChildText(WHY)).toBe('it wrote (withheld); it was applying block 7');
  for (let length = 0; length < WHY.length; length++) {
    expect(withoutChildText(WHY.slice(0, length))).not.toContain('card');
    expect(withoutChildText(`${WHY.slice(0, length)}; ${WHY}`)).not.toContain('card');
  }
});

test('heartbeats, logs and digests lose the text of a child, and stay readable', () => {
  const accepted = <T>(value: T) => ({ outcome: 'accepted', incarnation: '', value });
  const votes = [{ id: 'a', print: 'abcde', digest: SECRET }];
  const states = writeStateRecord({
    life: 'l',
    openedAt: 0,
    prints: [],
    asks: [],
    digests: [[7, SECRET]],
    dispute: { height: 7, standing: 'outvoted', votes },
  });
  const child = JSON.stringify({ failure: { why: WHY }, warnings: [WHY], rewrite: { recorded: { digest: SECRET } } });
  const view = {
    sequencers: [{ id: 'a', extra: { why: WHY, failoverCause: WHY.slice(0, 25), child, states, host: 'h' } }],
    absent: [{ id: 'b', lastWord: WHY }],
    startReports: [{ ageMs: 1, text: JSON.stringify({ message: WHY }) }],
    history: SECRET,
  };
  const end = { kind: 'end', cluster: 'c.1', epoch: 1, leader: 'a', height: 7, timestamp: 1, code: 'X' } as const;
  const log = accepted({ digest: '', records: [writeTermRecord({ ...end, reason: WHY, detail: WHY })] });
  const cleaned: any = withoutLaneData({ probes: [{ reply: accepted(view) }], termLog: log, eventLog: log } as never);
  expect(JSON.stringify(cleaned)).not.toContain('card');
  expect(readTermRecords(cleaned.termLog.value.records, 'c.1')).toMatchObject([{ reason: withoutChildText(WHY) }]);
  const { extra } = cleaned.probes[0].reply.value.sequencers[0];
  const { digests, dispute } = readStateRecord(extra.states)!;
  expect([extra.host, digests]).toEqual(['h', [[7, dispute!.votes[0]!.digest]]]);
});
