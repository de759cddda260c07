// The help pages of every command, drawn from the manifest.
import { resolve } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { Config } from '@oclif/core';
import { expect, test } from 'vitest';
import { SeqHelp } from '../../../../src/cli/start/help.js';
import { commands, lineProblem } from '../../../support/manual/command-lines.js';

const config = await Config.load({ root: resolve(import.meta.dirname, '../../../..') });

class CapturedHelp extends SeqHelp {
  text = '';
  protected override log(...texts: string[]): void {
    this.text += `${stripVTControlCharacters(texts.join('\n'))}\n`;
  }
}

async function page(id: string, maxWidth: number, isShort: boolean): Promise<string> {
  const help = Object.assign(new CapturedHelp(config, { maxWidth }), { isShort });
  await help.showCommandHelp({ ...config.findCommand(id, { must: true }) });
  return help.text;
}

const titlesOf = (text: string): string[] => text.split('\n').filter((line) => /^[A-Z][A-Z ]+$/.test(line));
const visible = commands.filter(({ id }) => !config.findCommand(id)?.hidden);

test.each([60, 80, 100])('-h at %i columns has at most 30 lines, and begins with examples', async (width) => {
  for (const { id } of visible) {
    const text = await page(id, width, true);
    const lines = text.trimEnd().split('\n');
    expect(lines.length, id).toBeLessThanOrEqual(30);
    expect(lines.filter((line) => line.length > width)).toEqual([]);
    expect(titlesOf(text)[0], id).toBe('EXAMPLES');
  }
});

test('--help begins with examples, has every flag, and lists the global flags after the others', async () => {
  for (const { id } of visible) {
    const text = await page(id, 80, false);
    const titles = titlesOf(text);
    expect([titles[0], titles.findLast((title) => title.endsWith('FLAGS'))], id).toEqual(['EXAMPLES', 'GLOBAL FLAGS']);
    const missing = Object.values(config.findCommand(id)!.flags).filter(
      ({ name, hidden }) => !hidden && !new RegExp(`^ +(-\\w, )?--(\\[no-\\])?${name}\\b`, 'm').test(text),
    );
    expect(missing, id).toEqual([]);
  }
});

test('a command without examples runs without arguments, because it is shown as its own example', () => {
  const bare = visible.filter(({ id }) => !config.findCommand(id)?.examples?.length);
  expect(bare.map(({ id }) => lineProblem(`seq ${id.replaceAll(':', ' ')}`)).filter(Boolean)).toEqual([]);
});

test('the flags of run are grouped', async () => {
  expect(titlesOf(await page('run', 80, false))).toEqual(
    expect.arrayContaining(['SEQUENCER FLAGS', 'HTTP FLAGS', 'APPLICATION FLAGS']),
  );
});
