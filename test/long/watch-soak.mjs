// Draws changing frames of `seq watch`, and prints the heap in MB after each tenth. Arguments: FRAMES LANES.
import { as, fleet } from '../support/states/fleet-overview.js';
import { WatchScreen } from '../support/terminal/watch-screen.js';

const [frames = 0, lanes = 0] = process.argv.slice(2).map(Number);
const screen = new WatchScreen({ roots: [lanes > 1 ? null : ''], size: { columns: 60, rows: 16 } });
for (let at = 1; at <= frames; at += 1) {
  if (lanes > 1)
    screen.survey(fleet(lanes, { [at % lanes]: { ...as('WARN'), height: at, reason: `${at} `.repeat(30) } }));
  else screen.probe(`x${at}@3 x${at}@3 ${at % 50 === 0 ? '?' : at % 5 === 0 ? 'x1@3' : `x${at}@3`}`);
  await screen.press(at % 100 === 0 ? 'fl0' : '');
  if (at % (frames / 10) > 0) continue;
  globalThis.gc?.();
  console.log((process.memoryUsage().heapUsed / 2 ** 20).toFixed(1));
}
screen.close();
if (screen.frames < frames) throw new Error(`only ${screen.frames} frames were drawn`);
