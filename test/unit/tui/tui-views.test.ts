// @module-tag slow
// The screens of `seq watch`: what they show of a reading, and where the keys lead.
import { readdirSync, readFileSync } from 'node:fs';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { IDLE_LOAD } from '../../../src/core/ports/load.js';
import { seq } from '../../../src/core/errors/steps.js';
import type { FleetMember } from '../../../src/core/fleet/processes.js';
import { writeNodeProblems } from '../../../src/core/format/heartbeat/node-problems.js';
import { buildReport, type LaneFindings } from '../../../src/core/inspect/view/planner/cluster-report.js';
import { laneNames } from '../../../src/lab/plan.js';
import { withTimeline } from '../../../src/tui/model/event-log.js';
import { reduce } from '../../../src/tui/model/lane.js';
import { loadSample } from '../../../src/tui/model/load.js';
import { currentPage, type WatchSetup } from '../../../src/tui/model/state.js';
import { widthOf } from '../../../src/tui/text.js';
import { as, fleet } from '../../support/states/fleet-overview.js';
import { HEALTHY, WatchScreen } from '../../support/terminal/watch-screen.js';
import { entry, start } from '../../support/terminal/watch-states.js';

// Loads React as it is shipped. Its development build takes twice the time.
vi.hoisted(() => vi.stubEnv('NODE_ENV', 'production'));
vi.unstubAllEnvs();

const ESC = '\u001b';
const LAGGING = 'x9@3 x9@3 x5@3';
const FLEET = { roots: [null] };
const screens: WatchScreen[] = [];
afterEach(() => screens.splice(0).forEach((screen) => screen.close()));

function open(setup?: Partial<WatchSetup>): WatchScreen {
  screens.push(new WatchScreen(setup));
  return screens.at(-1)!;
}
const after = (...probes: string[]): WatchScreen => [HEALTHY, ...probes].reduce((s, words) => s.probe(words), open());
/** Without borders and line breaks. */
const flat = (frame: string): string => frame.replace(/[|\s]+/g, ' ');

function diverge(screen: WatchScreen): WatchScreen {
  const words = 'x9@3 x9@3 y9@2e3';
  screen.probe(words);
  for (const [id, block] of Object.entries({
    r1: entry('x', 9),
    r2: entry('x', 9),
    r3: { ...entry('y', 9), epoch: 2 },
  })) {
    const read = {
      outcome: 'accepted' as const,
      incarnation: 'boot',
      value: { entries: [block], damaged: [], lastId: '' },
    };
    screen.lane = reduce(screen.lane, { type: 'entries', id, range: { from: 9, to: 9 }, read });
  }
  return screen.probe(words);
}

describe('one lane', () => {
  test('before the first verdict → it says so, and q quits', async () => {
    const screen = open();
    expect(await screen.press('fmoyaq')).toContain('connecting to the nodes');
    expect(screen.calls).toEqual(['quit']);
  });

  test('watch: a silent node keeps its last facts, marked, with their age', async () => {
    const screen = after(...Array<string>(7).fill('x9@3 x9@3 ?'));
    expect(await screen.press()).toMatch(/r3 +DOWN +seq-a\? +\? +3\? +9\? +\? +7s +\?/);
    expect(await screen.resize(60, 16).press()).toMatch(/r3 +DOWN .*7s request failed/);
    expect(flat(await screen.press())).toContain(screen.reading.reason);
  });

  test.each([
    ['? ? ?', /CRIT.*this command cannot reach/],
    ['x9@3 ? ?', /^(?!.*height fell).*locks \?\/3.*committed >=9.*pending \? +diverged \? +conflict \?/s],
    ['x7@3 x7@3 x7@3', /committed 7 /],
    ['x10@3 x10@3 y10@3', /diverged 0 +conflict 1/],
    [HEALTHY, /items\/s \? +receipt p99 \? +oldest \?/],
  ])('the nodes show %s → %s', async (words, expected) => {
    expect(await after(words, words).press()).toMatch(expected);
  });

  test.each([
    ['jjj\r', /NODE r3/],
    [`${ESC}[B\n${ESC}`, /> r2.*SEQUENCERS/s],
    ['G\r\r', /overview > node r3 > height 5/],
    ['\t', /> seq-a/],
    [`\tj\r${ESC}`, /> seq-b.*EVENTS/s],
    [`\t${ESC}\t\r`, /height 9/],
    ['\t\t\t\r', /at that moment/],
    [`${ESC}[Z\r`, /NODE_LAGGING -.*meaning/s],
    ['3\t', /> seq-a/],
    ['1\r', /SEQUENCER seq-a/],
    ['2\r', /height 9/],
    ['8', /CALLERS.*unknown/s],
    ['?', /No key changes the cluster/],
    ['??ffhhll', /NODES.*EVENTS/s],
    ['/r3q', /nothing matches.*filter: r3q_/s],
    ['/r3\tq\u007f\r', /NODES \(\/r3\).*\n.*\n> r3.*\n- SEQ/],
    [`/r3\r${ESC}`, /> r1/],
    [`/r3\r/${ESC}`, /> r1/],
    ['s', /by state.*> r3.*r1.*r2/s],
    ['+', /polling every 500 ?ms/],
    ['o', /saved to seq-watch-2{40}\.json/],
    ['aR', /read-only/],
    ['S', /S needs a sequencer/],
  ])('the keys %j → %s, and no effect', async (keys, expected) => {
    const screen = after(LAGGING);
    expect(await screen.press(keys)).toMatch(expected);
    expect(screen.calls.filter((call) => !call.startsWith('compare'))).toEqual([]);
  });

  test.each([
    ['y', ['copy seq wait --for healthy --timeout 30s -c lab']],
    ['rq', ['refresh', 'quit']],
    ['R', ['seq repair -c lab']],
    ['4SC', ['seq stepdown --expect-leader seq-a -c lab', 'seq cordon seq-a -c lab']],
    ['4j\rS', ['seq stepdown --to seq-b -c lab']],
    ['SC4RlSC', []],
    [' aR4SC', []],
    ['/aR', []],
  ])('with --allow-actions, the keys %j → %j', async (keys, calls) => {
    const screen = open({ allowsActions: true }).probe(LAGGING);
    await screen.press(keys);
    expect(screen.calls).toEqual(calls);
  });

  test('y claims only that it has asked the terminal', async () => {
    expect(await after(LAGGING).press('y')).toContain('asked the terminal to copy: seq wait');
  });

  test.each(['x9@3 x9@3 ?', 'x9@3 ? ?', '? ? ?'])(
    'the nodes show %s → the headline is whole at 80 columns',
    async (words) => {
      const screen = after(words, words, words);
      const [header = ''] = (await screen.press(' ')).split('0:overview');
      const { reason } = screen.reading.report.findings.find(({ code }) => code === screen.reading.reasonCode)!;
      expect(flat(header)).toContain(reason.split('; ')[0]);
      expect(header).toMatch(/(can fail|no quorum|quorum unknown) FROZEN/);
    },
  );

  test.each([
    ['a lane', () => after()],
    ['a fleet', () => open(FLEET).survey(fleet(6))],
    ['a large fleet', () => open({ ...FLEET, size: { columns: 100, rows: 36 } }).survey(fleet(100))],
  ])('%s → no row is blank while a panel hides content', async (_, screen) => {
    const frame = await screen().press();
    expect(/\+\d+ more/.test(frame) && /^ *$/m.test(frame), frame).toBe(false);
  });

  test.each([
    'b:x9@4 b:x9@4 y9@2e3',
    'b:x9@4 b:x9@4 ?',
    'b:x10@4 b:y10@4 b:x9@4r',
    'b:x9@4 b:x9@4 b:x9@4 b:x5@4 ?',
    'b:x9@4 b:x9@4 b:x9@4 y9@2e3 x9@3r',
  ])('the nodes show %s at 80x24 → the leader has its row, and the marks have their headings', async (words) => {
    const screen = open();
    screen.lane = start(words.split(' ').length);
    const frame = await screen.probe(words, { sequencers: 5 }).probe(words, { sequencers: 5 }).press();
    expect(frame).toMatch(/seq-b +LEADER/);
    expect(frame).toMatch(/HEIGHT .*r1 r2 r3/);
  });

  test('a resize removes the focused panel → the keys go to the nodes', async () => {
    const screen = after();
    await screen.press('\t\t');
    expect(await screen.resize(60, 16).press('j')).toContain('> r2');
  });

  test('Space → the screen keeps its reading until the next Space', async () => {
    const screen = after(LAGGING);
    await screen.press(' ');
    expect(await screen.probe('? ? ?').probe('? ? ?').press()).toMatch(/WARN.*FROZEN 2\.0s/);
    expect(await screen.press(' ')).toMatch(/^.*CRIT/);
  });

  test.each(['d', 'jj\r\r', '5\r', 'f\rj\r'])('a divergence, the keys %j → its height is compared', async (keys) => {
    const screen = diverge(open());
    expect(await screen.press(keys)).toContain('HEIGHT 9');
    expect(screen.calls).toEqual(['compare 9']);
  });

  test('the leader cannot reach r3 → the finding and a whole event say so, with the cause', async () => {
    const problems = writeNodeProblems([
      { node: 'r3', kind: 'unreachable', code: 'TIMEOUT', detail: 'no response within 100 ms' },
    ]);
    const screen = after().probe(LAGGING, { change: (view) => (view.sequencers[0]!.extra['nodeProblems'] = problems) });
    const { reason } = screen.reading;
    expect(flat(await screen.press())).toContain('seq-a cannot reach r3 (no response within 100 ms)');
    const events = flat(await screen.probe(HEALTHY).press('e'));
    expect(events).toContain(reason);
    expect(events).toMatch(/seq-a can write to r3 again.*NODE_LAGGING ended.* after 1 s/);
  });

  test('a sequencer has died → it stays listed, and Enter shows its failure', async () => {
    const screen = after().probe(HEALTHY, {
      change(view) {
        view.sequencers.pop();
        view.absent = [{ id: 'seq-b', seenAtMs: view.timeMs - 42_000, lastWord: 'STORE_FAILED: disk full' }];
      },
    });
    expect(await screen.press()).toMatch(/seq-b gone +- +42s/);
    expect(flat(await screen.press('4j\r'))).toContain('failure STORE_FAILED: disk full');
  });

  test.each([
    [[HEALTHY], /the state is unchanged no events/],
    [['x11@3 x11@3 x11@3'], /committed 9, now 11 no events/],
    [
      ['x9@3 x9@3 ?'],
      /OK, now WARN NODE_DOWN margin 1 can fail, now 0 can fail node r3 OK, now DOWN.*r3 is unreachable/,
    ],
    [['x9@3 x9@3 ?', HEALTHY], /unchanged.*NODE_DOWN ended after 1 s.*NODE_DOWN began: r3 is unreachable/],
    [
      ['-x9@3 -x9@3 -x9@3', 'b:x9@4 b:x9@4 b:x9@4'],
      /now seq-b, epoch 4 elections 0, now 1.*now LEADER.*seq-b leads in/,
    ],
  ])('m, then %j, then m → %s', async (probes, expected) => {
    const screen = after();
    expect(await screen.press('m')).toContain('marked 22:13:21Z');
    for (const words of probes) screen.probe(words);
    expect(flat(await screen.press(`m${ESC}m`))).toMatch(expected);
    expect(await screen.press('m')).toContain('EVENTS (0 since');
  });

  test.each([
    [-60_000, 1, 'e', /watch started.*22:12:21 WARN r3 \[2J lost/s],
    [-60_000, 1, 'm', /no events/],
    [1, 1200, 'mG', /earlier events are no longer kept/],
  ])('events recorded %i ms after a mark, %i of them, the keys %j → %s', async (offset, length, keys, expected) => {
    const screen = after();
    await screen.press('m');
    const { reading } = screen;
    const one = { kind: 'node', phase: 'began', severity: 'WARN', code: '', by: '', subject: 'r3' } as const;
    const entries = Array.from({ length }, () => ({ ...one, at: reading.wall + offset, text: `r3${ESC}[2J lost` }));
    expect(await screen.show({ ...reading, log: withTimeline(reading.log, entries) }).press(keys)).toMatch(expected);
  });

  test.each([
    [80, 24, '', /items\/s 120 +_# +receipt p99 4s +# +oldest 3\.9s +_# +76 unknown/],
    [80, 24, 'l', /receipt +2\.1s\/4s +# max 4s.*queue +- .*waiting +7 .*disk free +2\.0M/s],
    [160, 50, '', /76 unknown.*items\/s 120 .*receipt p99 4s .*oldest 3\.9s/s],
  ])('slow receipts are shown at %ix%i after the key "%s"', async (columns, rows, key, expected) => {
    const screen = after(HEALTHY).resize(columns, rows);
    const latency = { receipt: { p50Ms: 2100, p99Ms: 4000 } };
    const slow = { ...IDLE_LOAD, itemsPerSecond: 120, latency, waitingItems: 7, oldestWaitingMs: 3900, unknown: 76 };
    const loads = [IDLE_LOAD, slow].map((load) => loadSample([load], [{ alive: true, storeFreeBytes: 2 * 1024 ** 2 }]));
    const samples = screen.reading.samples.map((sample, index) => ({ ...sample, load: loads[index]! }));
    expect(await screen.show({ ...screen.reading, samples }).press(key)).toMatch(expected);
  });

  test('h → the charts with their scales, and the change of the leader on the axis', async () => {
    const screen = after('b:x9@4 b:x9@4 b:x9@4');
    for (let head = 10; head < 30; head += 1) screen.probe(`x${head}@5 x${head}@5 x${head - 2}@5`);
    expect(await screen.press('h')).toMatch(
      /latency 1\.5ms +p50 1\.5ms.*max 1\.5ms.*1m15s ago +\^\^ {16}now.*per second 1 .*lag in blocks [12] /s,
    );
  });

  test('a new leader → each sparkline marks it', async () => {
    expect(await after(HEALTHY, 'b:x9@4 b:x9@4 b:x9@4').press()).toMatch(
      /items\/s \? +\^ .*p99 \? +\^ .*oldest \? +\^/,
    );
  });

  test('a finding began 3 s ago → AGE says so', async () => {
    expect(await after(...Array<string>(4).fill('x9@3 x9@3 ?')).press('f')).toMatch(/NODE_DOWN +3s /);
  });

  test('tabs → each has its verdict, those that do not fit are counted, and the keys change the lane', async () => {
    const roots = ['', ...laneNames(19)];
    const screen = open({ roots }).probe(HEALTHY);
    for (const lane of roots) screen.show(screen.reading, lane);
    screen.show(after('? ? ?').reading, 'tile-0019');
    expect(await screen.press(']')).toMatch(/^ +\(default\) +OK +> tile-0001 +OK.*\+\d+ +CRIT.*\n \[lab\] +OK/);
    expect(await screen.press(`[${ESC}[D`)).toMatch(/> tile-0019 +CRIT.*\n \[lab\] +CRIT/);
    expect(await screen.resize(80, 6).press()).toMatch(/^ \[lab:tile-0019\]/);
  });
});

describe('a fleet', () => {
  test.each([9, 1000, 1002, 10_000])('the last of %i lanes is CRIT → in the map and at the cursor', async (count) => {
    const frame = await open(FLEET)
      .survey(fleet(count, { [count - 2]: as('WARN'), [count - 1]: as('CRIT') }))
      .press();
    expect(frame).toContain(`CRIT   ${laneNames(count).at(-1)}: why`);
    expect(frame).toContain(`${count} lanes: 1 CRIT, 1 WARN, ${count - 2} OK`);
    expect(frame).toMatch(/X +2 not OK/);
    expect(frame).toMatch(new RegExp(`> ${laneNames(count).at(-1)} +CRIT`));
    expect(frame).toMatch(/seq-g gone.*r5 +OUT in 1/);
  });

  test.each([
    ['', 'tile-0008'],
    ['j', 'tile-0002'],
    [' ', 'tile-0001'],
    ['/05\r', 'tile-0005'],
    ['/qq\r', null],
  ])('the keys %j, then the order changes → Enter opens %s', async (keys, lane) => {
    const screen = open(FLEET).survey(fleet(9));
    await screen.press(keys);
    await screen.survey(fleet(9, { 7: as('CRIT') })).press('\r');
    expect(currentPage(screen.store.state).scope).toBe(lane);
  });

  test('two lanes are WARN → the cursor and the step are those of the more urgent finding', async () => {
    const overview = fleet(2, [as('WARN'), { ...as('WARN'), reasonCode: 'DISK_SLOW', next: [seq('cordon', 'a')] }]);
    overview.report.findings.reverse();
    expect(await open(FLEET).survey(overview).press()).toMatch(/> tile-0002.*next: seq cordon a/s);
  });

  test('sequencers are listed by group, and lead to their lanes', async () => {
    const processes = [
      { id: 'seq-a', group: 'two' },
      { id: 'seq-b', group: 'one' },
    ] as FleetMember[];
    const overview = fleet(2, [{ leader: 'seq-b' }]);
    const screen = open(FLEET).survey({ ...overview, processes, sequencers: overview.sequencers.slice(0, 2) });
    expect(await screen.press('4')).toMatch(/> one +seq-b.*two +seq-a/s);
    expect((await screen.press('\r\r')).match(/tile-\d+/g)).toEqual(['tile-0001']);
  });

  test('callers are added up over the sequencers, and lead to their lane', async () => {
    const screen = open(FLEET).probe(HEALTHY);
    const rates = { requestsPerSecond: 1, itemsPerSecond: 20, errorsPerSecond: 3, errorCode: 'BUSY' };
    for (const row of screen.reading.cluster.sequencers)
      row.callers = [{ name: 'shop', address: '::1', lane: 'tile-0002', ...rates }];
    expect(flat(await screen.survey(fleet(2)).press('8'))).toContain('shop ::1 tile-0002 40 2 6 BUSY');
    expect(await screen.press('\r')).toContain('[lab:tile-0002]');
  });

  test('Enter goes down to a lane, a node and a height, and Esc comes back', async () => {
    const screen = diverge(open(FLEET)).survey(fleet(9));
    screen.show(screen.reading, 'tile-0002');
    expect(await screen.press('j\r\r\r')).toContain('overview > lane tile-0002 > node r1 > height 9');
    expect(await screen.press(ESC.repeat(3))).toMatch(/MAP.*> tile-0002/s);
  });

  test('one lane of a fleet is watched → it says so, and 7 opens the fleet', async () => {
    const screen = open().probe(HEALTHY, { change: (view) => (view.sequencers[0]!.extra['lanes'] = 'many') });
    expect(await screen.press()).toContain('Press 7');
    expect(await screen.survey(fleet(9)).press('7')).toMatch(/9 lanes.*MAP/s);
    expect(await screen.press('7')).toMatch(/^.*\n.*\n\+ LANES/);
    expect(await screen.press(ESC.repeat(2))).toContain('Press 7');
  });

  test('the default lane is watched, and another is CRIT → its verdict, finding and step, until it has recovered', async () => {
    const screen = open({ allowsActions: true }).probe(HEALTHY);
    const next = [{ ...seq('resume'), lane: 't' }];
    const findings = [{ verdict: 'CRIT' as const, code: 'NO_LEADER' as const, reason: 'no leader', nodes: [], next }];
    screen.others = { survey: fleet(2, [as('CRIT')]), sources: [{ lane: 't', findings }] };
    expect(await screen.probe(HEALTHY).press('a')).toMatch(/CRIT +t: no leader.*1 CRIT, 1 OK.*t: NO_LEADER began/s);
    expect(screen.calls).toEqual(['seq resume -c lab --lane t']);
    screen.others = { survey: null, sources: [] };
    expect(await screen.probe(HEALTHY).press()).not.toContain('ended');
    screen.others = { survey: fleet(2), sources: [] };
    expect(await screen.probe(HEALTHY).press()).toMatch(/\[lab\] +OK.*t: NO_LEADER ended after 2 s/s);
  });

  test('S on a sequencer → its lanes, where S runs the stepdown', async () => {
    const overview = fleet(2, [{ leader: 'seq-b' }, { leader: 'seq-a' }]);
    overview.sequencers[0]!.led = 1;
    const screen = open({ ...FLEET, allowsActions: true }).survey(overview);
    expect(await screen.resize(120, 24).press('4/seq-a\rS')).toMatch(/2 lanes: all OK.*led by seq-a.*press S again/s);
    await screen.press('S');
    expect(screen.calls).toEqual(['seq stepdown --expect-leader seq-a -c lab --lane tile-0002']);
  });

  test('only a cordon is left → the overview suggests its undo', async () => {
    const notice = { code: 'CORDONED' as const, reason: 'a', nodes: [], next: [seq('cordon', 'a', { undo: true })] };
    const report = buildReport([{ lane: null, findings: [], notices: [notice] }]);
    expect(
      await open(FLEET)
        .survey({ ...fleet(2), report })
        .press(),
    ).toContain('next: seq cordon a --undo');
  });

  test('three readings → rates from the heights, a takeover counted once, old data said to be old', async () => {
    const screen = open(FLEET)
      .survey(fleet(2))
      .survey(fleet(2, [{ leader: null }]))
      .survey(fleet(2, [{ leader: 'seq-b', height: 10 }]));
    screen.now += 5000;
    expect(await screen.press('g')).toMatch(/data 5.0s old.*tile-0001 \+1 +o\..*1 leader change.*2.5 blocks\/s/s);
  });

  test('twelve long findings at 80x24 → each can be read and run, and start reports stay in sight', async () => {
    const findings = laneNames(12).map((id): LaneFindings['findings'][number] => ({
      verdict: 'WARN',
      code: 'STORE_SLOW',
      subject: { kind: 'sequencer', id },
      reason: `${'very '.repeat(40)}slow ${id}`,
      nodes: [],
      next: [seq('cordon', id)],
    }));
    const notices = [{ code: 'START_BLOCKED' as const, reason: 'z cannot start', nodes: [], next: [] }];
    const report = buildReport([{ lane: null, findings, notices }]);
    const screen = open({ ...FLEET, allowsActions: true }).survey({ ...fleet(1000), report });
    expect(await screen.press()).toMatch(/FINDINGS \(\+9 more\).*z cannot start.*r5 +OUT.*> tile-0001/s);
    for (const [index, { reason }] of findings.entries())
      expect(flat(await screen.press(index === 0 ? 'fa' : 'ja'))).toContain(reason);
    expect(screen.calls).toEqual(laneNames(12).map((id) => `seq cordon ${id} -c lab`));
  });
});

describe('any size, any text', () => {
  const HOSTILE = `主${ESC}]0;x\u0007${ESC}[2J\n${ESC}[5m`;

  function crowd(): WatchScreen {
    const screen = open();
    screen.lane = start(
      9,
      [0, 1, 2].flatMap((i) => [`節点${i}`.repeat(15), `r${i}`.padEnd(60, 'x'), `🚀${i}`]),
    );
    return screen.probe(`${'x9@3 '.repeat(8)}?`, {
      sequencers: 20,
      change(view) {
        view.hold = { by: HOSTILE, reason: HOSTILE, pttlMs: 5000 };
        for (const one of view.sequencers) one.id += HOSTILE.repeat(5);
      },
    });
  }

  test.each([
    [160, 50],
    [80, 24],
    [60, 16],
    [40, 8],
    [39, 8],
    [10, 1],
  ])('%ix%i → every view fits, keeps the verdict, and has no control character', async (columns, rows) => {
    const lanes = open(FLEET).survey(fleet(300, [{ ...as('CRIT'), leader: HOSTILE, reason: HOSTILE }]));
    for (const [screen, keys] of [
      [crowd(), '0\r\rf\r14\r568lh:9\r>? /'],
      [lanes, '0f\r3\r4\r\r'],
      [open(FLEET).survey(fleet(0)), '0l'],
    ] as const) {
      screen.resize(columns, rows);
      for (const key of keys) {
        const lines = (await screen.press(key)).split('\n');
        const frame = lines.join('\n');
        expect(lines.length, frame).toBe(columns < 40 ? 1 : rows);
        expect(Math.max(...lines.map(widthOf)), frame).toBeLessThanOrEqual(columns);
        expect(
          lines.filter((line) => line.startsWith('|') && (widthOf(line) < columns || !line.endsWith('|'))),
          frame,
        ).toEqual([]);
        expect(lines[0]).toMatch(/OK|WARN|CRIT/);
        expect(screen.frame.replace(/\u001b\[([12]|\d\d)m|\n/g, '')).not.toMatch(/\p{Cc}/u);
      }
    }
  });

  test('nine nodes and long names at 80x24 → all nodes are on the first screen, and numbers are whole', async () => {
    const screen = crowd();
    expect((await screen.press()).match(/ (OK|WARN|DOWN) .* [9?] +[0?] /g)).toHaveLength(9);
    expect(await screen.press('4')).toMatch(/\+\d+ more.*~ follower +9 +0 +0s/s);
  });

  test('only Label gives text to Ink', () => {
    const files = readdirSync('src/tui', { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.tsx'));
    expect(files.filter((file) => /<Text\b/.test(readFileSync(`src/tui/${file}`, 'utf8')))).toEqual([
      'components/label.tsx',
    ]);
  });
});
