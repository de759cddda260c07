// What completion offers for a typed line, without a shell or nodes. test/terminal/completion.test.ts presses Tab.
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { offerFor, type TypedFlags } from '../../../../src/cli/start/completion-candidates.js';
import { bashReply, readLine } from '../../../../src/cli/start/completion-line.js';
import { commands } from '../../../support/manual/command-lines.js';

const SHELL = { env: { HOME: '/home/a', STAGE: 'prod' }, wordBreaks: ' \t\n"\'@><=;|&(:' };
const config = {
  topics: [],
  commands: commands.map((command) => ({
    ...command,
    async load() {
      const path = new URL(`../../../../src/commands/${command.id.replaceAll(':', '/')}`, import.meta.url).pathname;
      return (await import(existsSync(`${path}.ts`) ? `${path}.ts` : `${path}/index.ts`)).default;
    },
  })),
} as never;

/** Each kind has one name, which is the kind itself. `^` marks the cursor, which is otherwise at the end. */
async function offered(typed: string, onLookup?: (flags: TypedFlags) => void): Promise<string> {
  const [head = '', tail = ''] = typed.split('^');
  const offer = await offerFor(readLine(head, tail, SHELL), config, async (kinds, flags) => {
    onLookup?.(flags);
    return [...kinds, 'two\nlines'];
  });
  return typeof offer === 'string' ? `<${offer}>` : offer.map(({ text }) => text).join(' ');
}

test.each([
  ['seq st', 'status stepdown store stream'],
  ['seq unc', 'uncordon'],
  ['seq lane unf', 'unfreeze'],
  ['seq help stream in', 'inspect'],
  ['seq completion ', 'bash fish zsh'],
  ['seq check l', 'lag leader'],
  ['seq cordon seq-a --un', '--undo'],
  ['seq cordon seq-a --undo --un', ''],
  ['seq uncordon seq-a --un', ''],
  ['seq status --node a:1 --node', '--node --node-timeout'],
  ['seq hold ', '--for --reason'],
  ['seq cordon ', 'sequencers'],
  ['seq cordon --reason "a b" -y ', 'sequencers'],
  ['seq cordon seq-a ', ''],
  ['seq stepdown --to ', 'sequencers'],
  ['seq epoch heal --to ', ''],
  ['seq lane move a --to ', 'sequencers groups'],
  ['seq lane rm a b ', 'lanes'],
  ['seq lane rm lanes ', ''],
  ['seq lane add ', ''],
  ['seq lane balance --empty a,', 'a,groups'],
  ['seq run --group ', 'groups'],
  ['seq status --lane=l', '--lane=lanes'],
  ["seq status --lanes 'a*,l", 'a*,lanes'],
  ['seq status -qc ', 'contexts'],
  ['seq cluster resize --remove ', 'nodes'],
  ['seq explain ', 'codes'],
  ['seq lab scenario div', 'diverged'],
  ['seq lab kill ', 'leader processes'],
  ['seq wait --for follower=', 'follower=sequencers'],
  ['seq stream tail --from ', 'floor head'],
  ['seq submit ', '<files>'],
  ['seq status --from-bundle=a', '<files>'],
  ['seq run --store ', '<directories>'],
  ['seq backup ls ', '<directories>'],
  ['seq run --id a -- cat -', '<files>'],
  ['seq status > ', '<files>'],
  ['seq cordon 2>/dev/null ', 'sequencers'],
  ['seq 1 ', ''],
  ['seq -w 1 5 ', ''],
  ['seq status --constructor=', ''],
])('%s → %s', async (typed, expected) => {
  expect(await offered(typed)).toBe(expected);
});

test.each([
  ['seq -c prod cordon ', { context: ['prod'] }],
  ['seq cordon -cprod ', { context: ['prod'] }],
  ['seq cordon --context="$STAGE" ', { context: ['prod'] }],
  ["seq cordon -c '$STAGE' ", { context: ['$STAGE'] }],
  ['seq cordon --node a=h:1 --node=b=h:2 --lane x ', { node: ['a=h:1', 'b=h:2'], lane: ['x'] }],
  ['seq cordon s^eq-a -c prod; seq status -c lab', { context: ['prod'] }],
])('%s looks up names with %j', async (typed, expected) => {
  const seen: unknown[] = [];
  await offered(typed, (flags) => seen.push(Object.fromEntries(flags)));
  expect(seen).toEqual([expected]);
});

test('variables before the program are read, and those of an earlier command are not', () => {
  expect(readLine('SEQ_LANE=a true; SEQ_CONFIG=~/a\\ b seq status ', '', SHELL)).toMatchObject({
    assigned: { SEQ_CONFIG: '/home/a/a b' },
    before: ['status'],
  });
});

test.each([
  ['x', 'x $(a)`b`;*', 'x\\ \\$\\(a\\)\\`b\\`\\;\\*'],
  ["'x", "x'$y", "x'\\''$y"],
  ['"x', 'x"$y!', 'x\\"\\$y"\\!"'],
  ['--for=follower=s', '--for=follower=seq-a', 'seq-a'],
  ['a\\ b:c', 'a b:cd', 'cd'],
])('bash, after %s, inserts %s as %s', (typed, candidate, inserted) => {
  expect(bashReply(candidate, readLine(`seq cordon ${typed}`, '', SHELL).current)).toBe(inserted);
});
