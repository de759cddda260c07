// @module-tag slow
// `seq lane freeze` with real processes: HTTP, recovery, and the example script. test/scenarios/change/freeze.test.ts has the
// rules, and test/long/freeze-script.test.ts kills the script at every step.
import { expect, test, vi } from 'vitest';
import { answerOf, ndjson, routesOf } from '../../../../released/stage.js';
import { keyedRequest, openFreezeSite } from '../../../../support/stories/freeze-site.js';
import { eventually } from '../../../../support/patience.js';
import { schemaProblems } from '../../../../support/schemas.js';
import { runUnderAclRule } from '../../../../support/servers/under-acl-rule.js';

runUnderAclRule();

vi.setConfig({ testTimeout: 600_000 });

/** An item that is accepted once keeps its receipt, so retrying cannot hide an open lane. */
const expectFrozen = (routes: string) =>
  eventually(async () => {
    const response = await fetch(`${routes}/submit`, keyedRequest('new'));
    expect([response.status, response.headers.get('retry-after'), await response.json()]).toMatchObject([
      503,
      '5',
      { error: { code: 'LANE_FROZEN', retryable: true, why: expect.stringContaining('audit') } },
    ]);
  });

test('one lane: both sequencers refuse new items, a new lane is open, and a manual recovery keeps the freeze', async () => {
  const { stage, urls, seq, json } = await openFreezeSite('one lane');
  expect(schemaProblems(await json('lane freeze --for 1h --reason audit --yes'))).toEqual([]);
  for (const url of urls) {
    await expectFrozen(`${url}/v1`);
    await eventually(async () => {
      const body = ['old', 'new'].map((key) => JSON.stringify({ key, data: key })).join('\n');
      const headers = { 'content-type': 'application/x-ndjson' };
      const response = await fetch(`${url}/v1/submit`, { method: 'POST', body, headers });
      expect([response.status, response.headers.has('retry-after'), ndjson(await response.text())]).toMatchObject([
        207,
        true,
        [{ index: 0 }, { error: { code: 'LANE_FROZEN' } }],
      ]);
    });
  }

  await Promise.all(stage.servers.map((server) => server.kill('SIGKILL')));
  await Promise.all(stage.servers.map((server) => server.restart({ wipe: true })));
  const gone = ['r1', 'r2', 'r3'].map((id) => `--old-server-is-gone ${id}`);
  const recover = ['cluster recover', ...urls.map((url) => `--peer ${url}`), ...gone].join(' ');
  await eventually(async () => {
    const digest = /"digest": ?"(\w+)"/.exec((await seq(`${recover} --dry-run --json`)).stdout)?.[1];
    await json(`${recover} --confirm ${digest} --accept-possible-loss`);
  });
  await json('lane add later');
  expect((await json('resume')).warnings).toContainEqual(expect.stringMatching(/^the default lane is still .*audit/));
});

test('a fleet: only matching lanes are frozen, also after an automatic recovery', async () => {
  const { stage, urls, json, runScript } = await openFreezeSite('a fleet');
  const [x, y] = ['x', 'y'].map((lane) => routesOf(urls[0]!, lane));
  await json('lane freeze --lanes x* --for 1h --reason audit --yes');
  expect(await runScript()).toMatchObject({ end: 1, stderr: expect.stringContaining('another reason') });
  await eventually(async () => expect((await json('status')).data.powerCut.recovers).toBe(true));
  await Promise.all(stage.servers.map((server) => server.kill('SIGKILL')));
  await Promise.all(stage.servers.map((server) => server.restart({ wipe: true })));
  await answerOf(`${y}/submit`, keyedRequest('new'));
  await eventually(async () =>
    expect((await json('lane freeze x --undo --dry-run')).data.lanes[0].before.height).not.toBeNull(),
  );
  await expectFrozen(x!);
  await eventually(() => json('lane unfreeze x'));
  await answerOf(`${x}/submit`, keyedRequest('new'));
});

test('the script succeeds after a kill, fails after a gap in its freeze, and no call fails', async () => {
  const { runScript, startLoad } = await openFreezeSite('a standalone lane');
  const stopLoad = startLoad('load', 600_000);
  expect(await runScript('[[ $* != *--yes* ]] || kill -9 $SCRIPT_PID', { FREEZE_FOR: undefined })).toMatchObject({
    end: 'SIGKILL',
  });
  expect(await runScript()).toMatchObject({ end: 0, stdout: expect.stringMatching(/^book\t\d+\n$/) });
  const freeze = "seq lane freeze book -c prod --reason 'verified backup'";
  const interrupted = await runScript(`[[ $2 != verify ]] || { ${freeze} --undo; ${freeze} --for 1h --yes; }`);
  expect(interrupted).toMatchObject({ end: 1, stderr: expect.stringContaining('ended early') });
  expect((await stopLoad()).failures).toEqual([]);
});
