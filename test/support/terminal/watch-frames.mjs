// Prints, as JSON, the frames of a tour through `seq watch`, and the widths of the characters that it may have to draw.
import stringWidth from 'string-width';
import { renderOnce } from '../../../src/tui/once.js';
import { as, fleet } from '../states/fleet-overview.js';
import { HEALTHY, WatchScreen } from './watch-screen.js';

const WIDE = '日本語 ⌚ ❤️ 👍🏽 👩‍👩‍👧 🇩🇪 1️⃣ é ─│●';
const frames = [];

async function tour(screen, steps) {
  for (const size of [
    [80, 24],
    [140, 40],
  ]) {
    screen.resize(...size);
    for (const [change, keys] of steps) {
      change();
      await screen.press(keys);
      frames.push(screen.frame);
    }
  }
  screen.close();
}

const lane = new WatchScreen({ title: WIDE });
await tour(lane, [
  [() => lane.probe(HEALTHY), ''],
  [() => lane.probe('x10@3 x10@3 x5@3'), 'j'],
  [() => lane.probe('x11@3 x11@3 ?'), '\r'],
  [() => lane.probe('? ? ?'), '\u001b'],
  [() => lane.probe(HEALTHY), '?'],
  [() => undefined, '?f'],
  [() => undefined, '\u001b'],
]);
const look = { title: WIDE, isBundle: false, scope: '', size: { columns: 100, rows: 30 } };
frames.push(renderOnce(lane.reading, { ...look, theme: { colour: true, unicode: true } }));

const lanes = new WatchScreen({ roots: [null] });
await tour(lanes, [
  [() => lanes.survey(fleet(50, { 3: { ...as('WARN'), reason: `${WIDE} `.repeat(9) } })), ''],
  [() => lanes.survey(fleet(50, { 7: as('CRIT') })), 'jj'],
]);

const widths = Array.from({ length: 0x10000 }, (_, code) => stringWidth(String.fromCharCode(code))).join('');
process.stdout.write(JSON.stringify({ frames, widths }));
