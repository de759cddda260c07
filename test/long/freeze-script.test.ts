// examples/freeze-backup.sh under the keyed load of this client and of the released one, with a kill at every step.
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../scripts/releases.mjs';
import { answerOf } from '../released/stage.js';
import { openFreezeSite } from '../support/stories/freeze-site.js';
import { scaled, scaledTimeout } from '../support/scale.js';

const GIVE_UP_MS = 60_000;
/** A rare hang shows only in many runs. With those around the kills, the two layouts make at least 50. */
const PLAIN_RUNS = scaled(25, 7);

/** Matches the samples on which a paging rule fires, even before its `for` has passed. */
function pagingSamples(rules: string): RegExp {
  const paging = rules.split('- alert:').filter((rule) => rule.includes('severity: critical'));
  const codes = paging.flatMap((rule) => /code="\w+"/.exec(rule) ?? []);
  expect(codes).toContain('code="FORKED"');
  return new RegExp(`^seq_(finding.*(${codes.join('|')})|lanes_leaderless|reading_failed).* [1-9]\\d*$`, 'gm');
}

test.each(['one lane', 'a fleet'] as const)(
  '%s',
  async (layout) => {
    const released = await import(join(builtRelease(PREVIOUS), 'dist/index.js'));
    const { urls, seq, json, runScript, startLoad } = await openFreezeSite(layout);
    await json('wait --for healthy');
    const loads = [startLoad('today', GIVE_UP_MS), startLoad('released', GIVE_UP_MS, released.SequencerClient)];
    const paging = pagingSamples((await seq('alerts print')).stdout);
    const scrapes: string[][] = [];
    let isDone = false;
    const scraping = (async () => {
      while (!isDone) {
        for (const url of urls) scrapes.push((await answerOf(`${url}/metrics`)).match(paging) ?? []);
        await pause(1000);
      }
    })();

    let kills = 0;
    for (; ; kills++) {
      const { end, stderr } = await runScript(`((step != ${kills + 1})) || kill -9 $SCRIPT_PID`);
      if (end === 0) break;
      expect(end, stderr).toBe('SIGKILL');
      expect(await runScript()).toMatchObject({ end: 0 });
    }
    expect(kills).toBeGreaterThanOrEqual(8);
    for (let run = 0; run < PLAIN_RUNS; run++) expect(await runScript()).toMatchObject({ end: 0 });
    const expired = await runScript('[[ $2 != verify ]] || sleep 8', { FREEZE_FOR: '6s' });
    expect(expired).toMatchObject({ end: 1, stderr: expect.stringContaining('ended early') });

    isDone = true;
    await scraping;
    const totals = await Promise.all(loads.map((stop) => stop()));
    console.log(JSON.stringify({ layout, kills, scrapes: scrapes.length, totals }));
    expect(totals.flatMap(({ failures }) => failures)).toEqual([]);
    expect(scrapes.flat()).toEqual([]);
  },
  scaledTimeout(1_800_000),
);
