// Draws the client bench's results as an SVG picture. Each comparison has a scale of its own that begins at zero.
import type { Recording } from '../harness/recording.js';
import type { Table } from '../harness/words.js';
import { formatValue, NOT_MEASURED } from './cells.js';

const WIDTH = 880;
const MARGIN = 20;
const NAME_WIDTH = 148;
const VALUE_WIDTH = 120;
const LINE = 20;
const COLUMNS = 2;
const COLUMN_WIDTH = (WIDTH - MARGIN) / COLUMNS;
const BACKGROUND = '#0d1117';
const TEXT = '#e6edf3';
const QUIET = '#9da7b3';
const OURS = '#58a6ff';
const THEIRS = '#6e7681';

function text(x: number, y: number, words: string, attributes = `fill="${TEXT}"`): string {
  return `<text x="${x}" y="${y}" ${attributes}>${words.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</text>`;
}

/** A table without rates is one of delays. */
function panel({ title, rows }: Table, x: number, y: number): string[] {
  const isDelay = rows.some(({ perSecond }) => perSecond === null);
  const values = rows.map(({ p50, perSecond }) => (isDelay ? p50 : (perSecond ?? 0)));
  const scale = (COLUMN_WIDTH - MARGIN - NAME_WIDTH - VALUE_WIDTH) / Math.max(...values);
  const parts = [text(x, y, title.split(':')[0] ?? '', `fill="${TEXT}" font-weight="600"`)];
  for (const [at, { side }] of rows.entries()) {
    const value = values[at] ?? 0;
    const top = y + at * LINE + 8;
    const width = Math.max(1, Math.round(value * scale));
    const figure = formatValue(value);
    parts.push(
      text(x, top + 12, side, `fill="${QUIET}"`),
      `<rect x="${x + NAME_WIDTH}" y="${top}" width="${width}" height="15" fill="${side.startsWith('seq') ? OURS : THEIRS}"/>`,
      text(x + NAME_WIDTH + width + 6, top + 12, isDelay ? `${figure} ms (p50)` : `${figure} items/s`),
    );
  }
  return parts;
}

export function drawPeersChart({ outcomes }: Recording): string {
  const outcome = outcomes.find(({ name }) => name === 'client');
  const comparisons = outcome?.tables.filter(({ rows }) => rows[0]?.side === 'seq') ?? [];
  const parts: string[] = [];
  let y = MARGIN + 12;
  for (let at = 0; at < comparisons.length; at += COLUMNS) {
    const tables = comparisons.slice(at, at + COLUMNS);
    parts.push(...tables.flatMap((table, column) => panel(table, MARGIN + column * COLUMN_WIDTH, y)));
    y += (Math.max(...tables.map(({ rows }) => rows.length)) + 2) * LINE;
  }
  const conditions = [
    '200 B items, three replicas, each product through its own client for Node.js. Rates: more is better. Delays: less is better.',
    "seq (--eager) syncs the leader's disk before every receipt. JetStream and Redis Streams sync nothing before they answer.",
    outcome ? `Release ${outcome.build} on ${outcome.processors} cores, which all processes shared.` : NOT_MEASURED,
  ];
  parts.push(...conditions.map((line, at) => text(MARGIN, y + at * 17, line, `fill="${QUIET}" font-size="12"`)));
  const height = y + conditions.length * 17;
  return (
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}" ` +
    `role="img" font-family="Helvetica, Arial, sans-serif" font-size="13">\n` +
    `<title>seq beside JetStream, etcd and Redis Streams</title>\n` +
    `<rect width="${WIDTH}" height="${height}" rx="6" fill="${BACKGROUND}"/>\n${parts.join('\n')}\n</svg>\n`
  );
}
