// `npm run pictures`: makes the pictures of the terminal in README.md and docs/ from the program. It runs a lab of its
// own in a temporary home, and reads each screen from a real terminal (tmux) of a fixed size. Each screen gives an SVG
// in docs/pictures and the text block below a line `<!-- screen: NAME -->` in a document. A second run changes only
// heights, times and process ids. `npm run pictures -- PART` makes only one of the `PARTS`.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { bootstrapOrEnd, ensureTestTools } from './bootstrap.mjs';
import { root } from './paths.mjs';

const PARTS = { lab: takeLab, difference: takeDifference, fleet: takeFleet, world: takeWorld };
const only = process.argv[2];
if (only !== undefined && !Object.hasOwn(PARTS, only))
  throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`);
const LIMIT_MS = 30_000;
const ATTEMPTS = 4;
const ORDERS = { 'order-16': 'buy 1', 'order-17': 'buy 3', 'order-18': 'sell 1', 'order-19': 'buy 7' };
/** tmux prints its 16 colours as SGR 30–37 and 90–97. These are the colours that the pictures use for them. */
const PALETTE = ['#0d1117', '#ff7b72', '#3fb950', '#d29922', '#58a6ff', '#bc8cff', '#39c5cf', '#b1bac4'];
const BRIGHT = ['#6e7681', '#ffa198', '#56d364', '#e3b341', '#79c0ff', '#d2a8ff', '#56d4dd', '#ffffff'];
const BACKGROUND = '#0d1117';
const FOREGROUND = '#e6edf3';
const CELL_WIDTH = 8.4;
const CELL_HEIGHT = 18;
const MARGIN = 12;
const FONT_SIZE = 14;

bootstrapOrEnd();
ensureTestTools();

const home = mkdtempSync(join(tmpdir(), 'seq-pictures-'));
const environment = {
  PATH: process.env.PATH,
  HOME: home,
  XDG_CONFIG_HOME: join(home, 'config'),
  XDG_STATE_HOME: join(home, 'state'),
  LANG: 'C.UTF-8',
  // On a busy machine a healthy node must not appear silent.
  SEQ_NODE_TIMEOUT: '500ms',
};
// Each terminal is a tmux server of its own, because the previous server may not have ended yet.
let terminals = 0;
const socket = () => `seq-pictures-${process.pid}-${terminals}`;
const program = join(root, 'bin', 'run.js');

function seq(...args) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args], {
    env: environment,
    cwd: home,
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`seq ${args.join(' ')} ended with ${status}\n${stdout}${stderr}`);
  return stdout;
}

function tmux(...args) {
  return execFileSync('tmux', ['-L', socket(), '-f', '/dev/null', ...args], {
    encoding: 'utf8',
    env: { ...process.env, TMUX: '', LANG: 'C.UTF-8' },
  });
}

/** Opens a shell in a terminal of this size. In it `seq` is the program. */
function openTerminal(columns, rows) {
  terminals += 1;
  const shell = join(home, 'shell.sh');
  writeFileSync(shell, `seq() { "${process.execPath}" "${program}" "$@"; }\nPS1='$ '\n`);
  const variables = Object.entries({ ...environment, ENV: shell, TERM: 'screen-256color' });
  const size = ['-x', String(columns), '-y', String(rows)];
  const command = ['env', '-i', ...variables.map(([name, value]) => `${name}=${value}`), 'sh', '-i'];
  tmux('new-session', '-d', '-s', 'w', ...size, '-c', home, ...command);
}

const keys = (...names) => tmux('send-keys', '-t', 'w', ...names);
const screen = (...flags) =>
  tmux('capture-pane', '-p', ...flags, '-t', 'w')
    .replace(/\n+$/, '')
    .split('\n');
const closeTerminal = () => spawnSync('tmux', ['-L', socket(), 'kill-server']);

async function until(what, holds) {
  const end = performance.now() + LIMIT_MS;
  while (!holds(screen().join('\n'))) {
    if (performance.now() > end) throw new Error(`${what}: not within ${LIMIT_MS} ms\n${screen().join('\n')}`);
    await pause(100);
  }
}

/**
 * Types a line into a new terminal, and reads the screen once `shows` is true. The typed line stays
 * in the picture unless the program uses the whole screen.
 */
async function take({ columns, rows, line, shows, proceed }) {
  openTerminal(columns, rows);
  try {
    await until('a prompt', (text) => text.trimEnd().endsWith('$'));
    tmux('send-keys', '-t', 'w', '-l', line);
    keys('Enter');
    await until(line, (text) => shows.test(text));
    await proceed?.();
    // The prompt that follows an answer is not part of the picture.
    const lines = screen('-e');
    while (lines.length > 1 && /^\s*\$?\s*$/.test(plain(lines.at(-1)))) lines.pop();
    return { columns, lines };
  } finally {
    closeTerminal();
  }
}

const plain = (line) => line.replace(/\x1b\[[\d;]*m|\x0e|\x0f/g, '').trimEnd();
const escapeXml = (text) => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

/**
 * Cuts one line with SGR sequences into pieces of equal style, each with its column. `style` carries over from line to
 * line.
 */
function pieces(line, style) {
  const found = [];
  let column = 0;
  for (const part of line.split(/(\x1b\[[\d;]*m)/)) {
    const codes = /^\x1b\[([\d;]*)m$/.exec(part);
    if (codes) applySgr(style, codes[1] === '' ? [0] : codes[1].split(';').map(Number));
    else if (part !== '') {
      found.push({ text: part, column, style: { ...style } });
      column += [...part].length;
    }
  }
  return found;
}

function applySgr(style, codes) {
  for (const code of codes) {
    if (code === 0) Object.assign(style, { colour: null, back: null, bold: false, dim: false, inverse: false });
    else if (code === 1) style.bold = true;
    else if (code === 2) style.dim = true;
    else if (code === 22) Object.assign(style, { bold: false, dim: false });
    else if (code === 7) style.inverse = true;
    else if (code === 27) style.inverse = false;
    else if (code >= 30 && code <= 37) style.colour = PALETTE[code - 30];
    else if (code >= 90 && code <= 97) style.colour = BRIGHT[code - 90];
    else if (code === 39) style.colour = null;
    else if (code >= 40 && code <= 47) style.back = PALETTE[code - 40];
    else if (code >= 100 && code <= 107) style.back = BRIGHT[code - 100];
    else if (code === 49) style.back = null;
  }
}

/**
 * Text stays text, so that it can be searched and copied. Each piece states its width, so that any monospaced font
 * fits.
 */
function svg(title, { columns, lines }) {
  const width = Math.ceil(columns * CELL_WIDTH + 2 * MARGIN);
  const height = lines.length * CELL_HEIGHT + 2 * MARGIN;
  const style = {};
  applySgr(style, [0]);
  const drawn = lines.flatMap((line, row) =>
    pieces(line, style).flatMap((piece) => {
      const { inverse, bold, dim } = piece.style;
      const colour = inverse
        ? (piece.style.back ?? BACKGROUND)
        : (piece.style.colour ?? (piece.style.back === null ? FOREGROUND : BACKGROUND));
      const back = inverse ? (piece.style.colour ?? FOREGROUND) : piece.style.back;
      const length = [...piece.text].length;
      const [x, y] = [MARGIN + piece.column * CELL_WIDTH, MARGIN + row * CELL_HEIGHT].map((at) => at.toFixed(1));
      const wide = (length * CELL_WIDTH).toFixed(1);
      const box =
        back === null ? [] : [`<rect x="${x}" y="${y}" width="${wide}" height="${CELL_HEIGHT}" fill="${back}"/>`];
      if (piece.text.trim() === '') return box;
      const look = `fill="${colour}"${bold ? ' font-weight="bold"' : ''}${dim ? ' opacity="0.65"' : ''}`;
      const baseline = (Number(y) + CELL_HEIGHT - 5).toFixed(1);
      return [...box, `<text x="${x}" y="${baseline}" textLength="${wide}" ${look}>${escapeXml(piece.text)}</text>`];
    }),
  );
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">`,
    `<title>${escapeXml(title)}</title>`,
    '<!-- Made by scripts/pictures.mjs from the program. -->',
    `<rect width="${width}" height="${height}" rx="6" fill="${BACKGROUND}"/>`,
    `<g font-family="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="${FONT_SIZE}"` +
      ' shape-rendering="crispEdges" xml:space="preserve" style="white-space:pre">',
    ...drawn,
    '</g>',
    '</svg>',
    '',
  ].join('\n');
}

/** Puts each screen into the code block below its marker. Reports markers that have no screen. */
function updateDocuments(screens) {
  const pages = readdirSync(join(root, 'docs')).map((name) => join('docs', name));
  const documents = ['README.md', 'examples/README.md', ...pages];
  for (const file of documents.filter((name) => name.endsWith('.md'))) {
    const text = readFileSync(join(root, file), 'utf8');
    const updated = text.replace(/(<!-- screen: ([\w-]+) -->\n+)```[a-z]*\n[\s\S]*?```/g, (block, marker, name) => {
      if (only !== undefined && !screens.has(name)) return block;
      if (!screens.has(name)) throw new Error(`${file}: there is no screen '${name}'`);
      return `${marker}\`\`\`text\n${screens.get(name).lines.map(plain).join('\n')}\n\`\`\``;
    });
    if (updated !== text) writeFileSync(join(root, file), updated);
  }
}

const screens = new Map();
const children = [];
/** Tries again when the screen showed something else: on a busy machine a healthy cluster appears slow. */
const picture = async (name, options) => {
  for (let attempt = 1; !screens.has(name); attempt += 1)
    try {
      screens.set(name, await take(options));
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
    }
  process.stderr.write(`pictures: ${name}\n`);
};
const healthy = () => seq('wait', '--for', 'healthy', '--timeout', '1m');

/** Submits a load that rises and falls, so that the sparklines have a shape. Returns the function that ends it. */
function startLoad() {
  const child = spawn(process.execPath, [program, 'submit', '-'], {
    env: environment,
    cwd: home,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  children.push(child);
  const items = () => 'buy 1\n'.repeat(30 + Math.round(25 * Math.sin(performance.now() / 3000)));
  const timer = setInterval(() => child.stdin.write(items()), 250).unref();
  child.stdin.on('error', () => clearInterval(timer));
  return () => {
    clearInterval(timer);
    child.stdin.end();
  };
}

async function takeLab() {
  const watch = { columns: 80, rows: 24, line: 'seq watch' };
  seq('lab', 'up');
  seq('context', 'use', 'lab');
  healthy();
  writeFileSync(join(home, 'orders.txt'), 'buy 3\nsell 1\nbuy 7\n');
  seq('submit', 'orders.txt');
  await picture('status', {
    columns: 100,
    rows: 24,
    line: 'seq status',
    shows: /OK {2}seq-a leads[\s\S]*seq-b +follower [\s\S]*\n\$/,
  });
  await picture('inspect', {
    columns: 100,
    rows: 16,
    line: 'seq stream inspect --limit 6',
    shows: /the nodes agree[\s\S]*the same block[\s\S]*\n\$/,
  });
  const rated = /^.* OK [^]*\n items\/s [\d.]+ +[▁-█]{8}/;
  const stopLoad = startLoad();
  await picture('watch', { ...watch, shows: rated });
  stopLoad();

  seq('lab', 'pause', 'r3');
  await picture('status-warn', {
    columns: 100,
    rows: 26,
    line: 'seq status',
    shows: /next: seq lab unpause r3[\s\S]*\n\$/,
  });
  seq('lab', 'unpause', 'r3');
  healthy();
  // The watch starts on a healthy cluster, so that the events of the incident are in the picture.
  await picture('watch-diverged', {
    columns: 100,
    rows: 28,
    line: 'seq watch --allow-actions',
    shows: rated,
    async proceed() {
      seq('lab', 'scenario', 'diverged');
      await until('the divergence', (text) => /B +A +A[^]*DIVERGED began/.test(text));
    },
  });
  for (const child of children.splice(0)) child.kill('SIGTERM');
  seq('lab', 'down');
}

/**
 * Two blocks with items at one height. The leader writes the first to r1 alone, and the next leader cannot reach r1.
 * `seq lab scenario diverged` would not do, because its blocks are empty.
 */
async function takeDifference() {
  const dataOf = (...args) => JSON.parse(seq(...args, '-o', 'json')).data;
  seq('lab', 'up');
  seq('context', 'use', 'lab');
  healthy();
  const { processes } = dataOf('lab', 'status');
  const named = (wanted) => processes.find(({ name }) => name === wanted);
  const signal = (name, kind) => process.kill(named(name).pid, kind);
  const submit = (sequencer, ...keys) =>
    fetch(`${named(sequencer).url}/v1/submit`, {
      method: 'POST',
      headers: { 'content-type': 'application/x-ndjson' },
      body: keys.map((key) => `${JSON.stringify({ key, data: ORDERS[key] })}\n`).join(''),
    }).then((response) => response.text().then(() => response.ok));

  // Directly after a block, so that no empty block comes between the pause and the items.
  await submit('seq-a', 'order-16');
  // A server that is paused in this way drops the waiting write of a client that has died. SIGSTOP would only delay it.
  for (const node of ['r2', 'r3']) execFileSync('redis-cli', ['-u', named(node).url, 'client', 'pause', '1500']);
  submit('seq-a', 'order-17', 'order-18').catch(() => undefined);
  await pause(300);
  signal('seq-a', 'SIGKILL');
  signal('r1', 'SIGSTOP');
  const end = performance.now() + LIMIT_MS;
  while (!(await submit('seq-b', 'order-17', 'order-19')) && performance.now() < end) await pause(10);
  signal('r1', 'SIGCONT');
  seq('lab', 'start', 'seq-a');
  healthy();

  const [{ height }] = dataOf('stream', 'orphans').orphans;
  const line = `seq stream inspect --height ${height} --data`;
  await picture('inspect-data', { columns: 100, rows: 40, line, shows: /order-18[\s\S]*\n\$/ });
  await picture('watch-blocks', {
    columns: 100,
    rows: 23,
    line: 'seq watch',
    shows: / OK /,
    async proceed() {
      keys(':', String(height), 'Enter');
      await until('both blocks', (text) => /order-18\): not in the chain/.test(text));
    },
  });
  seq('lab', 'down');
}

/** Eighty lanes: one that no process runs, and one under a hold. */
async function takeFleet() {
  seq('lab', 'up', '--lanes', '79');
  seq('context', 'use', 'lab');
  seq('lane', 'balance', '--timeout', '2m');
  seq('lane', 'add', 'dungeon');
  seq('hold', '--lane', 'tile-0041', '--for', '10m', '--reason', 'migration');
  const line = "seq watch --lanes '*'";
  await picture('watch-fleet', { columns: 80, rows: 24, line, shows: /1 CRIT, 1 WARN, 78 OK[\s\S]* 0\.0 / });
  seq('lab', 'down');
}

/** On a pipe, the example prints one picture for each scene. */
function takeWorld() {
  const example = join(root, 'examples', 'world.mjs');
  const scenes = execFileSync(process.execPath, [example], { env: environment, encoding: 'utf8' }).split('\n\n');
  screens.set('world', { lines: scenes.find((scene) => scene.startsWith('kill -9 elm')).split('\n') });
}

try {
  for (const [part, takePart] of Object.entries(PARTS)) if (only === undefined || only === part) await takePart();
  const folder = join(root, 'docs', 'pictures');
  mkdirSync(folder, { recursive: true });
  const titles = {
    status: 'seq status: all is well',
    'status-warn': 'seq status: one node of three does not answer',
    inspect: 'seq stream inspect: which block each node holds at each height',
    'inspect-data': 'seq stream inspect --data: how two blocks at one height differ',
    watch: 'seq watch: all is well',
    'watch-diverged': 'seq watch: one node of three has diverged',
    'watch-blocks': 'seq watch: what differs at one height',
    'watch-fleet': 'seq watch --lanes: eighty lanes, two of them in trouble',
  };
  for (const [name, title] of Object.entries(titles))
    if (screens.has(name)) writeFileSync(join(folder, `${name}.svg`), svg(title, screens.get(name)));
  updateDocuments(screens);
} finally {
  closeTerminal();
  for (const child of children) child.kill('SIGTERM');
  spawnSync(process.execPath, [program, 'lab', 'down'], { env: environment, cwd: home });
  rmSync(home, { recursive: true, force: true });
}
