// Every `seq` command in a code block of a guide is run by a test, unless NOT_RUN gives the reason why it is not.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { mentionProblems } from '../support/manual/command-lines.js';
import { blocksIn, GUIDES, runsSeq, type Block } from '../support/manual/guide-blocks.js';
import { commandsOf, SESSIONS } from '../support/manual/guide-sessions.js';
import { DISK_RUNBOOKS, diskPages, fleetPage, pages } from '../support/manual/runbooks.js';
import { root } from '../support/spawn-seq.js';

const script =
  (page: string, ...headings: string[]) =>
  (block: Block) =>
    block.page === page && block.language === 'sh' && (headings.length === 0 || headings.includes(block.heading));
const transcript = (page: string) => (block: Block) => block.page === page && block.language === 'console';
const runbook = (runbooks: typeof pages) => (block: Block) =>
  block.language === 'sh' && runbooks.some(({ title, text }) => title === block.heading && text.includes(block.body));

/** The tests that read whole blocks from a page and run them. */
const RUN_BY: [test: string, runs: (block: Block) => boolean][] = [
  ['cli/runbooks', runbook(pages)],
  ['cli/runbooks', script('docs/RUNBOOKS.md', 'Check the result')],
  ['cli/runbooks', script('docs/RECOVERY.md', 'Check the result')],
  ['integration/docs/disk-runbooks', runbook(diskPages.filter(({ title }) => DISK_RUNBOOKS.includes(title)))],
  ['integration/docs/purge-runbook', script('docs/DISK.md', 'Erase the remaining bytes')],
  ['integration/docs/scale-out', script('docs/SCALE-OUT.md')],
  ['long/fleet-pages', runbook([fleetPage])],
  ['cli/production-checklist', script('docs/OPERATING.md', 'Test the cluster')],
  ['terminal/transcripts', transcript('README.md')],
  ['terminal/transcripts', transcript('docs/TUTORIAL.md')],
  ['long/tutorial', script('docs/TUTORIAL.md')],
  ['long/divergence-guide', script('docs/DIVERGENCE.md')],
  ['long/kubernetes', script('docs/KUBERNETES.md')],
  ['long/own-servers', script('docs/DEPLOYING.md', 'A cluster under systemd')],
  ['long/systemd', script('docs/DEPLOYING.md', 'systemd')],
  ['long/deploying', script('docs/DEPLOYING.md', 'A TLS cluster on Debian')],
  ['long/deploying', script('docs/SECURITY.md', 'The password of the nodes')],
];

/** The commands that are only checked for valid names and flags. */
const NOT_RUN = [
  {
    page: 'examples/README.md',
    command: /(--lane|lane add) (eth|evm)\b/,
    reason:
      'It needs an Ethereum client. test/long/engine-api and test/long/evm run these programs with their own lines.',
  },
];

const typed = SESSIONS.flatMap(({ steps }) => steps.filter((step) => typeof step !== 'string'));

function withoutTest(blocks: Block[]): { page: string; text: string }[] {
  return blocks
    .filter((block) => !RUN_BY.some(([, runs]) => runs(block)))
    .flatMap(({ page, body, commands }) => {
      const run = typed.filter((step) => step.page === page && body.includes(step.block)).flatMap(commandsOf);
      return commands
        .filter((command) => runsSeq(command) && !run.some(({ text }) => text === command.text))
        .map(({ text }) => ({ page, text }));
    });
}

const blocks = GUIDES.flatMap((page) => blocksIn(page));
const isExcused = ({ page, text }: { page: string; text: string }, excuse: (typeof NOT_RUN)[number]) =>
  excuse.page === page && excuse.command.test(text);

test('guides: every seq command is run by a test (add new blocks to test/support/manual/guide-sessions.ts)', () => {
  expect(withoutTest(blocks).filter((one) => !NOT_RUN.some((excuse) => isExcused(one, excuse)))).toEqual([]);
});

test('guides: the commands that are not run exist, and so do their flags', () => {
  expect(withoutTest(blocks).flatMap(({ text }) => mentionProblems(text.replace('seqctl ', 'seq ')))).toEqual([]);
});

test('guides: every row of the tables still applies', () => {
  const isStale = ([name, runs]: (typeof RUN_BY)[number]) =>
    !existsSync(join(root, `test/${name}.test.ts`)) || !blocks.some(runs);
  expect(RUN_BY.filter(isStale)).toEqual([]);
  const unrun = withoutTest(blocks);
  expect(NOT_RUN.filter((excuse) => !unrun.some((one) => isExcused(one, excuse)))).toEqual([]);
});

test.each([
  ['```sh\nseq status    # a comment\n```', ['seq status']],
  ['1. A list\n\n   ```sh\n   echo a | seq submit \\\n     --results\n   ```', ['echo a | seq submit \\\n  --results']],
  ['```text\n$ seq doctor\nOK  seq can run here\n```', ['seq doctor']],
  ['```\nseq history\n```', ['seq history']],
  ['```sh\ninstall -g seq -m 0640 /var/lib/seq a    # not seq status\n```', []],
])('guard: a guide gains %j → it reports %j', (markdown, reported) => {
  expect(withoutTest(blocksIn('docs/LOCKS.md', markdown)).map(({ text }) => text)).toEqual(reported);
});
