// The filter that writes only the changed cells of a frame, and restores the terminal.
import { describe, expect, test } from 'vitest';
import { Screen } from '../../../src/tui/terminal/screen.js';
import { widthOf } from '../../../src/tui/text.js';

/** As much of a terminal as the screen uses: cursor, erasing, colour; a wide character takes two cells. */
class Drawn {
  private readonly cells: (string | undefined)[][] = [];
  private at: [row: number, column: number] = [0, 0];
  private style = '';

  take(text: string): void {
    // eslint-disable-next-line no-control-regex
    for (const [part, args, end] of text.matchAll(/\u001b\[([\d;?]*)([A-Za-z])|[\s\S]/gu)) {
      const row = (this.cells[this.at[0]] ??= []);
      if (end === 'H') {
        const [line = '1', column = '1'] = args!.split(';');
        this.at = [Number(line) - 1, Number(column) - 1];
      } else if (end === 'K') row.length = Math.min(row.length, this.at[1]);
      else if (end === 'J') this.cells.length = 0;
      else if (end === 'm') this.style = args === '0' ? '' : args!.replace(/^0;/, '');
      else if (end === undefined) {
        for (let cell = 0; cell < widthOf(part); cell += 1)
          row[this.at[1] + cell] = cell === 0 ? `${this.style} ${part}` : '';
        this.at = [this.at[0], this.at[1] + widthOf(part)];
      }
    }
  }

  rows() {
    return Array.from({ length: 4 }, (_, at) =>
      Array.from({ length: 400 }, (_, column) => this.cells[at]?.[column] ?? '  '),
    );
  }
}

describe('tui: screen', () => {
  test('screen: left although its last words throw', () => {
    let written = '';
    const screen = new Screen(
      {
        write: (text) => {
          written += text;
          return true;
        },
      },
      () => {
        throw new Error('boom');
      },
    );
    screen.enter();
    screen.leave();
    // eslint-disable-next-line no-control-regex
    expect(written).toMatch(/\u001b\[\?7h\u001b\[\?25h\u001b\[\?1049l$/);
  });

  const open_ = (clogged = () => false) => {
    const written: string[] = [];
    const screen = new Screen(
      {
        write: (text) => {
          written.push(text);
          return !clogged();
        },
      },
      () => ['last', 'words'],
    );
    return { written, screen };
  };
  test('screen: only rows that changed are written; after forget all of them', () => {
    const { written, screen } = open_();
    screen.enter();
    screen.draw('a\nb\nc');
    screen.draw('a\nB\nc');
    expect(written.at(-1)).toBe('\u001b[2;1HB');
    screen.draw('a\nB\nc');
    expect(written.length).toBe(3);
    screen.draw('a');
    expect(written.at(-1)).toBe('\u001b[2;1H\u001b[K\u001b[3;1H\u001b[K');
    screen.forget();
    screen.draw('a\nB');
    expect(written.at(-1)).toBe('\u001b[0m\u001b[2J\u001b[1;1Ha\u001b[2;1HB');
  });
  test('screen: what was written adds up to the frame, cell for cell, with its colours, whatever changed', () => {
    const { written, screen } = open_();
    screen.enter();
    let seed = 7;
    const any = (below: number) => {
      seed = (seed * 1_103_515_245 + 12_345) % 2 ** 31;
      return seed % below;
    };
    const tones = ['', '2', '1;31', '30;42'];
    const pieces = ['r1', ' OK ', '──', '│', '█▁', '12', '...', ' ', '2.6s', '日本', '🚀'];
    const row = () => {
      let out = '';
      while (any(9) > 0) {
        const tone = tones[any(4)];
        const text = pieces[any(pieces.length - (any(6) === 0 ? 0 : 2))];
        out += tone === '' ? text : `\u001b[${tone}m${text}\u001b[0m`;
      }
      return out;
    };
    const real = new Drawn();
    let rows = [row(), row(), row()];
    for (let round = 0; round < 400; round += 1) {
      rows = rows.map((before) =>
        any(3) === 0 ? row() : any(2) === 0 ? before.replace(/2/g, '7').replace(/▁/g, '█') : before,
      );
      if (any(20) === 0) screen.forget();
      screen.draw(rows.join('\n'));
      real.take(written.splice(0).join(''));
      const whole = new Drawn();
      whole.take(rows.map((text, at) => `\u001b[${at + 1};1H\u001b[K${text}`).join(''));
      expect(real.rows(), `round ${round}`).toEqual(whole.rows());
    }
  });
  test('screen: one digit of a long row costs its place and itself', () => {
    const { written, screen } = open_();
    screen.enter();
    screen.draw(`│ committed 41   0.0s ago${' '.repeat(60)}│`);
    screen.draw(`│ committed 42   0.0s ago${' '.repeat(60)}│`);
    expect(written.at(-1)).toBe('\u001b[1;14H2');
  });
  test.each(['👩‍👩‍👧', '日本', 'e\u0301'])('screen: a row with %s is written whole, as it is', (name) => {
    const { written, screen } = open_();
    const row = (pid: number) => `│ ${name} has restarted (pid ${pid})${' '.repeat(60)}│`;
    screen.enter();
    screen.draw(row(41));
    screen.draw(row(42));
    expect(written.at(-1)).toBe(`\u001b[1;1H\u001b[K${row(42)}`);
  });
  test('screen: Ink sets and resets attributes one by one → a changed cell gets all of its own', () => {
    const { written, screen } = open_();
    screen.enter();
    for (const digit of '12')
      screen.draw(`\u001b[1m\u001b[41m\u001b[97m${digit}\u001b[39m${digit}\u001b[49m\u001b[22m${digit} and more text`);
    expect(written.at(-1)).toBe('\u001b[1;1H\u001b[1;41;97m2\u001b[0;1;41m2\u001b[0m2');
  });

  test('screen: a terminal that did not take it all → the next frame is whole', () => {
    let clogged = false;
    const { written, screen } = open_(() => clogged);
    screen.enter();
    screen.draw('a\nb');
    clogged = true;
    screen.draw('a\nc');
    clogged = false;
    screen.draw('a\nd');
    expect(written.at(-1)).toBe('\u001b[0m\u001b[2J\u001b[1;1Ha\u001b[2;1Hd');
  });
  test('screen: left once, with the last words; nothing is drawn afterwards', () => {
    const { written, screen } = open_();
    screen.draw('too early');
    expect(written).toEqual([]);
    screen.enter();
    screen.leave();
    screen.leave();
    screen.draw('too late');
    expect(written.length).toBe(2);
    expect(written[1]).toMatch(/\u001b\[\?7h\u001b\[\?25h\u001b\[\?1049llast\nwords\n$/);
  });
});
