// `node scripts/peers-chart.mjs`: draws docs/pictures/peers.svg from the client bench's results in bench/latest.json.
// `npm run bench -- client --write` runs it. Each comparison has a scale of its own that begins at zero.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './paths.mjs';

/** @typedef {{ side: string, p50: number, perSecond: number | null }} Row */
/** @typedef {{ title: string, rows: Row[] }} Table */

const WIDTH = 880;
const MARGIN = 20;
const NAME_WIDTH = 104;
const VALUE_WIDTH = 120;
const LINE = 20;
const COLUMNS = 2;
const COLUMN_WIDTH = (WIDTH - MARGIN) / COLUMNS;
const BACKGROUND = '#0d1117';
const TEXT = '#e6edf3';
const QUIET = '#9da7b3';
const OURS = '#58a6ff';
const THEIRS = '#6e7681';

const { outcomes } = JSON.parse(readFileSync(join(root, 'bench/latest.json'), 'utf8'));
/** @type {{ tables: Table[], at: string, form: string, measuredOn: string, loadBefore: number } | undefined} */
const outcome = outcomes.find((/** @type {{ name: string }} */ { name }) => name === 'client');
if (outcome === undefined) throw new Error('bench/latest.json has no result: run npm run bench -- client --write');

/** @param {number} x @param {number} y @param {string} words */
function text(x, y, words, attributes = `fill="${TEXT}"`) {
  return `<text x="${x}" y="${y}" ${attributes}>${words.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</text>`;
}

/** A table without rates is one of delays. @param {Table} table @param {number} x @param {number} y */
function panel({ title, rows }, x, y) {
  const isDelay = rows.some(({ perSecond }) => perSecond === null);
  const values = rows.map(({ p50, perSecond }) => (isDelay ? p50 : (perSecond ?? 0)));
  const scale = (COLUMN_WIDTH - MARGIN - NAME_WIDTH - VALUE_WIDTH) / Math.max(...values);
  const parts = [text(x, y, title.split(':')[0] ?? '', `fill="${TEXT}" font-weight="600"`)];
  for (const [at, { side }] of rows.entries()) {
    const value = values[at] ?? 0;
    const top = y + at * LINE + 8;
    const width = Math.max(1, Math.round(value * scale));
    const figure = Number(value.toPrecision(3)).toLocaleString('en-US');
    parts.push(
      text(x, top + 12, side, `fill="${QUIET}"`),
      `<rect x="${x + NAME_WIDTH}" y="${top}" width="${width}" height="15" fill="${side.startsWith('seq') ? OURS : THEIRS}"/>`,
      text(x + NAME_WIDTH + width + 6, top + 12, isDelay ? `${figure} ms (p50)` : `${figure} items/s`),
    );
  }
  return parts;
}

const parts = [];
let y = MARGIN + 12;
for (let at = 0; at < outcome.tables.length; at += COLUMNS) {
  const tables = outcome.tables.slice(at, at + COLUMNS);
  parts.push(...tables.flatMap((table, column) => panel(table, MARGIN + column * COLUMN_WIDTH, y)));
  y += (Math.max(...tables.map(({ rows }) => rows.length)) + 2) * LINE;
}
const conditions = [
  '200 B items, three replicas, each product through its own client for Node. Items/s: more is better. Delay: less is better.',
  "seq (--eager) syncs the leader's disk before every receipt. JetStream and Redis Streams sync nothing before they answer.",
  `${outcome.measuredOn} for all processes, load ${outcome.loadBefore.toFixed(1)} before the run, ` +
    `${outcome.form} form, ${outcome.at.slice(0, 10)}.`,
];
parts.push(...conditions.map((line, at) => text(MARGIN, y + at * 17, line, `fill="${QUIET}" font-size="12"`)));
const height = y + conditions.length * 17;
writeFileSync(
  join(root, 'docs/pictures/peers.svg'),
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}" ` +
    `role="img" font-family="Helvetica, Arial, sans-serif" font-size="13">\n` +
    `<title>seq beside JetStream, etcd and Redis Streams</title>\n` +
    `<rect width="${WIDTH}" height="${height}" rx="6" fill="${BACKGROUND}"/>\n${parts.join('\n')}\n</svg>\n`,
);
