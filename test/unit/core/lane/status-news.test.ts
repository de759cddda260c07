// A fleet rewrites a heartbeat only every few minutes unless it has news, so a fact that is no news outlives its cause.
import { expect, test } from 'vitest';
import type { HostFacts } from '../../../../src/core/format/heartbeat/presence.js';
import { newsOf } from '../../../../src/core/lane/status.js';

function newsWith(hostFacts: HostFacts): unknown[] {
  const options = { hostFacts, facts: { lanes: 'many' }, identity: { lane: '' }, store: { first: () => 1 } };
  const unchanged = { eligibility: {}, child: {}, terms: {}, load: {}, window: {}, clusterState: {}, retention: {} };
  const parts = { ...unchanged, storeRepairs: {}, scrub: {}, role: { current: 'follower' }, commits: { pipeline: {} } };
  return newsOf(...([options, parts] as unknown as Parameters<typeof newsOf>));
}

test.each<HostFacts>([{ degradedParts: 'the log fails (EPIPE)' }, { unresponsiveParts: 'the log' }])(
  'the end of %j is news',
  (facts) => {
    expect(newsWith({})).not.toEqual(newsWith(facts));
  },
);
