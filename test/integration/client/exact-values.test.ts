// Generated JSON values and item bytes go through a real sequencer, and come back unchanged from the client and from
// every output format. CSV may put an apostrophe before a cell that a spreadsheet would run as a formula.
import '../../support/fuzz-seed.js';
import * as fc from 'fast-check';
import { parse, stringify } from 'lossless-json';
import { expect, onTestFinished, test } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { SequencerClient } from '../../../src/index.js';
import { Replicas } from '../../support/children/replicas.js';
import { endAllAfterEach, flagsOf } from '../../support/live-sequencers.js';
import { newHome, runSeq } from '../../support/spawn-seq.js';

endAllAfterEach();

const FORMATS = ['json', 'ndjson', 'yaml', 'plain', 'table', 'wide', 'csv'];
const ODD_TEXTS = [
  '=1+1',
  '__proto__',
  'toJSON',
  '\u2028\u200e\u0085\x7f',
  ' a,"b" ',
  'base64:',
  '9007199254740993',
  '',
];

const text = fc.oneof(fc.constantFrom(...ODD_TEXTS), fc.string({ unit: 'binary' }), fc.string());
const largeInteger = fc
  .tuple(fc.constantFrom(1n, -1n), fc.oneof(fc.bigInt(0n, 9n), fc.bigInt(0n, 10n ** 80n)))
  .map(([sign, above]) => sign * (2n ** 53n + above));
const fraction = fc.double({ noNaN: true, noDefaultInfinity: true, noInteger: true });
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(text, largeInteger, fc.maxSafeInteger(), fraction, fc.boolean(), fc.constant(null)),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(text, tie('value'), { maxKeys: 4, noNullPrototype: true }),
  ),
}));

const toNumber = (literal: string) =>
  /^-?\d+$/.test(literal) && !Number.isSafeInteger(Number(literal)) ? BigInt(literal) : Number(literal);
const readJson = (json: string): any => parse(json, null, toNumber);
const readYaml = (yaml: string): any => readJson(stringify(parseYaml(yaml, { intAsBigInt: true }))!);
const withKeys = (items: (string | Buffer)[]) => items.map((data, at) => ({ key: `k${at}`, data }));
const linesOf = (output: string): string[] => output.split('\n').slice(0, -1);
const readCell = (cell: string): string => (cell.startsWith('"') ? cell.slice(1, -1).replaceAll('""', '"') : cell);

async function startEcho() {
  const replicas = await Replicas.make(['--apply'], [], 'echo-child.mjs');
  const { url } = await replicas.start('a');
  const client = new SequencerClient({ urls: [url] });
  onTestFinished(() => client.close());
  const seq = async (args: string[], input?: string): Promise<string> => {
    const ran = await runSeq(newHome(), [...args, ...flagsOf(replicas.nodes)], input === undefined ? {} : { input });
    expect(ran.code, ran.stderr).toBe(0);
    return ran.stdout;
  };
  return { client, seq };
}

test('generated JSON values → the same results and answers, in the client and in every format', async () => {
  const { client, seq } = await startEcho();
  const values = [2n ** 53n + 1n, 2 ** 53 - 1, ...(await fc.sample(value, { numRuns: 200 }))];
  const texts = values.map((one) => stringify(one)!);
  const receipts = await client.submit(withKeys(texts), { wait: 'result' });
  expect(receipts.map(({ result }) => result)).toEqual(values);
  for (const one of [values[0], values]) expect((await client.query(one)).answer).toEqual(one);
  const { answer: ofNumbers } = await client.query([2 ** 60, { below: -(2 ** 69) }, 1e21, 1n]);
  expect(ofNumbers).toEqual([2n ** 60n, { below: -(2n ** 69n) }, 1e21, 1]);

  for (const format of FORMATS) {
    const results = await seq(['submit', '--results', '-o', format], `${texts.join('\n')}\n`);
    const answer = await seq(['query', `[${texts.join()}]`, '-o', format]);
    const readDocument = { json: readJson, ndjson: readJson, yaml: readYaml }[format];
    if (readDocument === undefined) {
      const read = (line: string): unknown => readJson(format === 'csv' ? readCell(line) : line);
      expect([linesOf(results).map(read), read(answer.trimEnd())], format).toEqual([values, values]);
    } else {
      const rows: any[] = format === 'ndjson' ? linesOf(results).map(readJson) : readDocument(results).data.results;
      expect([rows.map(({ result }) => result), readDocument(answer).data.answer], format).toEqual([values, values]);
    }
  }

  const picked = await seq(['submit', '--results', '-o', 'ndjson', '--fields', 'result'], `${texts[0]}\n`);
  expect(picked).toBe('{"result":9007199254740993}\n');

  const decimals = ['0.1234567890123456789012', '1e400', '1.10'];
  for (const format of ['json', 'yaml']) {
    const answer = await seq(['query', `[${decimals.join()}]`, '-o', format]);
    for (const decimal of decimals) expect(answer).toContain(` ${decimal}`);
  }
});

test('generated item bytes → the same bytes, in the client and in every format', async () => {
  const { client, seq } = await startEcho();
  const bytes = fc.oneof(fc.uint8Array(), text).map((data) => Buffer.from(data));
  const items = await fc.sample(
    bytes.filter(({ length }) => length > 0),
    { numRuns: 300 },
  );
  await client.submit(withKeys(items));
  const followed: Buffer[] = [];
  for await (const { data } of client.followItems({ from: 1 }))
    if (followed.push(Buffer.from(data!)) === items.length) break;
  expect(followed).toEqual(items);

  const fromRow = ({ data, base64 }: any): Buffer =>
    data === undefined ? Buffer.from(base64, 'base64') : Buffer.from(data);
  const fromText = (item: string): Buffer =>
    item.startsWith('base64:') ? Buffer.from(item.slice('base64:'.length), 'base64') : Buffer.from(item);
  const fromCsv = (line: string, at: number): Buffer => {
    const item = fromText(readCell(line.replace(/^\d+,\d+,/, '')));
    return /^'\s*[=+\-@\uff1d\uff0b\uff0d\uff20]/.test(String(item)) && items[at]![0] !== 0x27
      ? item.subarray(1)
      : item;
  };
  const fromTable = (output: string): Buffer[] => {
    const [head, ...rows] = linesOf(output);
    return rows.map((row, at) => {
      const cell = row.slice(head!.indexOf('ITEM'));
      // A cell is padded to the width of its heading.
      return fromText(cell === String(items[at]).padEnd('ITEM'.length) ? String(items[at]) : cell);
    });
  };
  const readers: Record<string, (output: string) => Buffer[]> = {
    json: (output) => JSON.parse(output).data.items.map(fromRow),
    yaml: (output) => parseYaml(output).data.items.map(fromRow),
    ndjson: (output) => linesOf(output).map((line) => fromRow(JSON.parse(line))),
    plain: (output) => linesOf(output).map((line) => fromText(line.split('\t')[2]!)),
    csv: (output) => linesOf(output).slice(1).map(fromCsv),
    table: fromTable,
    wide: fromTable,
  };
  for (const format of FORMATS) {
    const output = await seq(['stream', 'tail', '--items', '--from', '1', '-o', format]);
    expect(readers[format]!(output), format).toEqual(items);
  }
});
