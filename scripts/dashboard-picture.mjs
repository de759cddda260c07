// `npm run pictures:dashboard`: draws the panels of `seq dashboard print` into docs/pictures/dashboard.svg. A real
// Prometheus scrapes a lab for a minute, while the leader and then a Redis server are killed. Each panel shows what
// Prometheus answers to the panel's own query, so a query that is wrong fails here.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { bootstrapOrEnd, ensureTestTools } from './bootstrap.mjs';
import { root } from './paths.mjs';

const COLOURS = ['#3fb950', '#58a6ff', '#d29922', '#bc8cff', '#ff7b72', '#39c5cf'];
/** Pixels for one unit of Grafana's grid. */
const COLUMN = 50;
const ROW = 22;

bootstrapOrEnd();
ensureTestTools({ long: true });
const home = mkdtempSync(join(tmpdir(), 'seq-dashboard-'));
const env = { PATH: process.env.PATH, HOME: home, SEQ_NODE_TIMEOUT: '1s' };
const seq = (line) =>
  execFileSync(process.execPath, [join(root, 'bin/run.js'), ...line.split(' ')], { env, encoding: 'utf8' });

async function startPrometheus(sequencers) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}`;
  server.close();
  const static_configs = sequencers.map(({ name, url }) => ({
    targets: [new URL(url).host],
    labels: { instance: name },
  }));
  const config = { global: { scrape_interval: '1s' }, scrape_configs: [{ job_name: 'seq', static_configs }] };
  writeFileSync(join(home, 'prometheus.yml'), JSON.stringify(config));
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`];
  return { address, child: spawn('prometheus', flags, { cwd: home, stdio: 'ignore' }) };
}

/** Twelve seconds of submissions. Those to a dead sequencer fail, as they would. */
async function traffic(sequencers) {
  for (let n = 0; n < 240; n += 1) {
    const sent = fetch(`${sequencers[n % 2].url}/v1/submit`, { method: 'POST', body: `item ${n}` });
    sent.then((answer) => answer.text()).catch(() => undefined);
    await pause(50);
  }
}

/** The series of one query. A point is [share of the time from 0 to 1, value]. */
async function seriesOf({ expr, legendFormat, instant }, { address, start, end }) {
  const query = expr.replace(/\$(cluster|lane)/g, '.*').replaceAll('$__rate_interval', '5s');
  const range = new URLSearchParams({ query, start: instant ? end : start, end, step: '1' });
  const { data, error } = JSON.parse(await (await fetch(`http://${address}/api/v1/query_range?${range}`)).text());
  if (error) throw new Error(`${query}: ${error}`);
  return data.result.map(({ metric, values }) => ({
    name: legendFormat.replace(/{{(\w+)}}/g, (_, label) => metric[label] ?? ''),
    points: values
      .map(([at, value]) => [(at - start) / (end - start), Number(value)])
      .filter(([, value]) => isFinite(value)),
  }));
}

const text = (x, y, words, { size = 10, fill = '#9198a1' } = {}) =>
  `<text x="${x}" y="${y}" font-size="${size}" fill="${fill}">${words}</text>`;

function inUnit(value, unit) {
  const round = (number) => Number(number.toPrecision(2));
  if (unit === 'bytes') return value >= 1e9 ? `${round(value / 1e9)} GB` : `${round(value / 1e6)} MB`;
  return unit === 's' ? `${round(value * 1000)} ms` : `${round(value)}${unit ? '/s' : ''}`;
}

/** The inside of a panel, by its type. */
const DRAW = {
  stat: (series, { options }) =>
    series.map(({ name, points }, at) =>
      text(20, 90 + 30 * at, options.textMode === 'value' ? points[0][1] : name, { size: 26, fill: '#e6edf3' }),
    ),
  'state-timeline': (series, _, width) =>
    series.flatMap(({ name, points }, at) => {
      const yes = points.filter(([, value]) => value === 1);
      const bars = yes.map(([time]) => `M${Math.round(50 + time * (width - 65))} ${52 + 34 * at}h6`).join('');
      return [text(10, 56 + 34 * at, name), `<path d="${bars}" stroke="${COLOURS[0]}" stroke-width="24"/>`];
    }),
  timeseries(series, { fieldConfig }, width) {
    const values = series.flatMap(({ points }) => points.map(([, value]) => value));
    const low = Math.min(0, ...values);
    const high = Math.max(0, ...values) || 1;
    const place = ([time, value]) =>
      `${Math.round(55 + time * (width - 65))} ${Math.round(106 - (74 * (value - low)) / (high - low))}`;
    const lines = series.slice(0, COLOURS.length).flatMap(({ name, points }, at) => {
      // Where samples are missing, the line has a gap.
      const path = points.map((point, n) => (n > 0 && point[0] - points[n - 1][0] < 0.03 ? 'L' : 'M') + place(point));
      const legend = text(10 + ((at % 2) * width) / 2, 121 + 11 * Math.floor(at / 2), name, { fill: COLOURS[at] });
      return [`<path d="${path.join('')}" fill="none" stroke="${COLOURS[at]}"/>`, legend];
    });
    const { unit } = fieldConfig.defaults;
    return [text(8, 37, inUnit(high, unit)), text(8, 108, inUnit(low, unit)), ...lines];
  },
};

async function draw(panel, range) {
  const { x, y, w, h } = panel.gridPos;
  if (panel.type === 'row') return text(6, y * ROW + 16, panel.title, { size: 14, fill: '#e6edf3' });
  const series = (await Promise.all(panel.targets.map((target) => seriesOf(target, range)))).flat();
  if (!series.some(({ points }) => points.length > 0)) throw new Error(`the panel "${panel.title}" is empty`);
  return [
    `<g transform="translate(${x * COLUMN + 2} ${y * ROW + 2})">`,
    `<rect width="${w * COLUMN - 4}" height="${h * ROW - 4}" rx="3" fill="#161b22"/>`,
    text(8, 18, panel.title, { size: 12, fill: '#e6edf3' }),
    ...DRAW[panel.type](series, panel, w * COLUMN - 4),
    '</g>',
  ].join('');
}

seq('lab up');
const sequencers = JSON.parse(seq('lab status -o json')).data.processes.filter(({ url }) => url.startsWith('http'));
const { address, child } = await startPrometheus(sequencers);
try {
  await traffic(sequencers);
  const start = Math.floor(Date.now() / 1000);
  const { id } = JSON.parse(seq('status -c lab -o json')).data.leader;
  for (const line of ['lab status', `lab kill ${id}`, `lab start ${id}`, 'stepdown -c lab --yes', 'lab kill r2']) {
    process.stdout.write(`seq ${line}\n`);
    seq(line);
    await traffic(sequencers);
  }
  const range = { address, start, end: Math.floor(Date.now() / 1000) };
  const { panels } = JSON.parse(seq('dashboard print'));
  // The last rows are for many lanes and for consumers, and this lab has neither.
  const last = panels.find(({ title }) => title === 'Processes with many lanes');
  const drawn = await Promise.all(panels.slice(0, panels.indexOf(last)).map((panel) => draw(panel, range)));
  const size = `width="${24 * COLUMN}" height="${last.gridPos.y * ROW}"`;
  const head = `<svg xmlns="http://www.w3.org/2000/svg" ${size} font-family="sans-serif"><rect ${size} fill="#0d1117"/>`;
  writeFileSync(join(root, 'docs/pictures/dashboard.svg'), [head, ...drawn, '</svg>\n'].join('\n'));
} finally {
  child.kill();
  seq('lab down');
  rmSync(home, { recursive: true, force: true, maxRetries: 3 });
}
