// The terminal sessions in which test/cli/guides.test.ts types the blocks of the guides that have no test of their own.
import { blockWith, type Command } from './guide-blocks.js';

/** One code block of a guide. Every command in it must exit with 0. */
export interface BlockStep {
  page: string;
  /** Text that only this block of the page contains. */
  block: string;
  /** The page's example values, and what the test has in their place. */
  replace?: Record<string, string>;
  /** Commands that are not typed. */
  skip?: RegExp;
  /** What the block's commands must print. */
  prints?: RegExp;
  /** Each command must print every line that the page shows for it, and not only the `OK` line. */
  checksOutput?: boolean;
}

/** A string is a command of the test's own, which prepares the next block or checks the effect of the last one. */
type Step = string | BlockStep;

export interface Session {
  name: string;
  /** Starts three empty Redis servers, whose addresses are in $R1, $R2 and $R3. */
  hasServers?: boolean;
  steps: Step[];
}

export function commandsOf({ page, block, skip }: BlockStep): Command[] {
  return blockWith(page, block).commands.filter(({ text }) => !skip?.test(text));
}

/** The files that the guides ask their reader to have. */
export const FILES = {
  'store.mjs': blockWith('docs/APPLICATIONS.md', "from 'seqctl/app'").body,
  'sum.mjs': `import { serve } from 'seqctl/app';\n${blockWith('docs/APPLICATIONS.md', 'apply: (state').body}`,
  'rollup.mjs': blockWith('docs/ROLLUP.md', "from 'seqctl/app'").body,
  'rollup.py': blockWith('docs/ROLLUP.md', 'from seqapp').body,
  'report.sh': '#!/bin/sh\necho "report under fence $SEQUENCER_FENCE"\n',
  'lanes.txt': 'tile-1\ntile-2\n',
  token: 'a-token-that-only-this-test-uses\n',
};

const LAB = { '-c prod': '-c lab' };
const TOKEN = { '/etc/seq/token': '$HOME/token' };
const BACKUP = { '/mnt/backup/seq': 'backup', 's3://backups/seq': 'backup' };
const ANY_PORT = '--http 127.0.0.1:0';
const STORE = '/var/lib/seq-prod/store';
const LAB_STORE = '$XDG_STATE_HOME/seq/lab/seq-a/data';
const wait = (condition: string, more = '') => `seq wait --for ${condition} --timeout 1m ${more}`;
const retry = (command: string) => `until ${command}; do sleep 0.2; done`;
const heightOfLastItem = (more = '') => `height=$(seq stream tail --items -o plain ${more} | tail -n 1 | cut -f 1)`;
const STOP_JOBS = 'kill $(jobs -p) && wait';
const recipe = (block: string): BlockStep => ({ page: 'docs/SCRIPTING.md', block, checksOutput: true });
const recipeLine = (block: string): string => commandsOf(recipe(block))[0]!.text;
const repairExitsWith = (code: number): string =>
  `(set -o pipefail; ${commandsOf(recipe('plan.json')).at(-1)!.text}; test $? -eq ${code})`;
const failingRecipe = (block: string): string => `! ${recipeLine(block)}`;

const rollup = (block: string, prints: RegExp): BlockStep => ({ page: 'docs/ROLLUP.md', block, prints });
const rollupSession = (command: string): Session => ({
  name: `a rollup with ${command}`,
  steps: [
    'cp examples/seqapp.py .',
    { ...rollup('seq lab up', /"balance":100.*not covered.*"txs/s), replace: { 'node rollup.mjs': command } },
    rollup('seq lab kill', /"balance":30.*offered.*"alice": ?70/s),
    rollup('away.pem', /"balance":35.*the signer is down/s),
    rollup('seq lab pause', /has 2 versions.*\$\.fence.*\$\.signature/s),
  ],
});

export const SESSIONS: Session[] = [
  {
    name: 'a lab with one lane',
    steps: [
      'seq lab up',
      wait('healthy', '-c lab'),
      { page: 'README.md', block: "echo 'buy 3'", skip: /^(npm|alias) /, prints: /1 item is sequenced/ },
      'seq context use lab',
      { page: 'docs/SCRIPTING.md', block: '$ seq submit' },
      { page: 'docs/SCRIPTING.md', block: '$ seq stream tail', prints: /0 +first\n.*1 +second\n.*2 +third/ },
      heightOfLastItem(),
      { page: 'docs/SCRIPTING.md', block: '$ seq trace', replace: { '--height 6': '--height $height' } },
      { page: 'docs/SCRIPTING.md', block: 'seq events' },
      { page: 'docs/LOCKS.md', block: 'seq lock', replace: LAB, prints: /report under fence \d+/ },
      { page: 'docs/MONITORING.md', block: 'seq alerts print', replace: LAB },
      {
        page: 'docs/MONITORING.md',
        block: 'seq check stream',
        replace: { ...LAB, '/var/lib/prometheus/node-exporter': '$HOME' },
      },
      "grep -q 'alert: Seq' seq-alerts.yml && grep -q panels seq-dashboard.json && grep -q '^seq_' seq.prom",
      { page: 'docs/DEPLOYING.md', block: 'seq service print compose', replace: { ...LAB, ...TOKEN } },
      'grep -q ^services: compose.yaml',
      { page: 'docs/BACKUP.md', block: '$ seq backup create', replace: { ...BACKUP, [STORE]: LAB_STORE } },
      { page: 'docs/BACKUP.md', block: 'seq backup prune', replace: BACKUP },
      { page: 'docs/RESTORE.md', block: '$ seq backup restore', replace: { ...BACKUP, [STORE]: 'restored' } },
      // test/released runs the upgrade between real releases. A lab is already at the current format level.
      { page: 'docs/UPGRADING.md', block: 'seq cluster upgrade' },
      'seq lab kill seq-b',
      retry('seq store forget --dry-run | grep absent'),
      { page: 'docs/RECOVERY.md', block: 'seq store forget seq-c', replace: { ...LAB, 'seq-c': 'seq-b' } },
      'seq lab kill seq-a && seq lab wipe r1 && seq lab wipe r2',
      {
        page: 'docs/LOCKS.md',
        block: '--fence-above',
        replace: { ...LAB, [STORE]: LAB_STORE, FENCE: '1798000000000000' },
        prints: /--fence-above 1798000000000000.*--confirm/s,
      },
    ],
  },
  {
    name: 'recipes with jq',
    steps: [
      'seq lab up && seq context use lab',
      retry(recipeLine('.data.sequencers[]')),
      wait('healthy'),
      recipe('-er .data.leader.id'),
      recipe('.data.sequencers[]'),
      recipe('seq watch |'),
      recipe('-er .data.to'),
      retry(`cp $XDG_STATE_HOME/seq/lab/logs/seq-b.log seq.log && grep '"cause":"handover"' seq.log`),
      recipe('fromjson?'),
      'seq lab scenario diverged',
      failingRecipe('-er .data.leader.id'),
      recipe('.data.report.findings[]'),
      recipe('.data.firstDivergence'),
      `digest=00000000; ${repairExitsWith(76)}`,
      recipe('plan.json'),
      repairExitsWith(0),
      // The page says that this succeeds without a leader.
      'seq repair verify',
      recipe('result.json'),
      'seq lab scenario epoch-drift',
      recipe('seq epoch heal'),
    ],
  },
  {
    name: 'a lab with a fleet',
    hasServers: true,
    steps: [
      'seq lab up --lanes 4 --sequencers 2 && seq context use lab',
      wait('healthy', "--lanes 'tile-*'"),
      { page: 'docs/LANES.md', block: '$ seq status' },
      { page: 'docs/LANES.md', block: 'seq lane ls' },
      'seq stream export --lane tile-0001 --file saved.bundle',
      {
        page: 'docs/MONITORING.md',
        block: 'seq watch --interval',
        replace: { FILE: 'saved.bundle' },
      },
      {
        page: 'docs/LANES.md',
        block: 'seq node replace',
        replace: { '10.0.0.9:6379': '$R1', '10.0.0.4:6379': '$R2' },
      },
      { page: 'docs/LANES.md', block: '$ seq lane drain', prints: /ended: +seq-a/ },
      'seq lab down',
      {
        page: 'docs/LANES.md',
        block: 'seq lab demo',
        replace: { '--lanes 1000': '--lanes 4', '--lanes 100': '--lanes 4' },
      },
    ],
  },
  {
    name: 'your own servers',
    hasServers: true,
    steps: [
      {
        page: 'docs/DEPLOYING.md',
        block: 'backupKeep=all',
        replace: {
          '10.0.0.1': '$R1',
          '10.0.0.2': '$R2',
          '10.0.0.3': '$R3',
          '--password-file /etc/seq/redis-password': '',
          ...TOKEN,
          ...BACKUP,
        },
      },
      { page: 'docs/DEPLOYING.md', block: 'seq cluster init' },
      // test/long/own-servers runs the whole section, under systemd.
      `seq run --id seq-a --store a ${ANY_PORT}`,
      // SCRIPTING.md says that a lane is healthy without a standby.
      wait('healthy'),
      failingRecipe('.data.sequencers[]'),
      `echo 5 | seq submit && ${STOP_JOBS}`,
      { page: 'docs/DISK.md', block: '--keep 75GiB', replace: { ...BACKUP, '/var/lib/seq': 'a' } },
      `${retry('seq backup ls backup | grep default')} && ${STOP_JOBS}`,
      {
        page: 'docs/LANES.md',
        block: '--from-file',
        replace: { ...TOKEN, '10.0.0.11:7070': '127.0.0.1:0 --store a --intended lanes' },
      },
      STOP_JOBS,
    ],
  },
  {
    name: 'child processes',
    hasServers: true,
    steps: [
      // Each example has a new store, which automatic recovery would hold back.
      'seq context set prod --node r1=$R1,r2=$R2,r3=$R3 --use && seq cluster init --no-auto-recover',
      'seq lane add book tile-1',
      `seq run --id seq-a --store a ${ANY_PORT} --apply -- node sum.mjs`,
      `echo 5 | seq submit --results && ${STOP_JOBS}`,
      `seq run --id seq-a --store a ${ANY_PORT} --lanes 'tile-*' --intended lanes -- node examples/world.mjs tiles`,
      `echo 'A enter' | seq submit --lane tile-1 && ${STOP_JOBS}`,
      {
        page: 'docs/EXEC.md',
        block: 'seq snapshot',
        replace: { '-c prod': '-c prod --lane book', '--apply': `--store b ${ANY_PORT} --apply` },
      },
      `echo '{"side":"buy","price":1,"size":1}' | seq submit --lane book --results`,
      heightOfLastItem('--lane book'),
      // A backup gets a block's history record only once the replicas have agreed on it, which is after the receipt.
      retry(
        'seq backup create backup --store b && ' +
          'seq replay --backup backup --lane book --from-snapshot --to $height -- python3 examples/orderbook.py',
      ),
      STOP_JOBS,
      {
        page: 'docs/APPLICATIONS.md',
        block: 'seq replay',
        replace: {
          ...BACKUP,
          [STORE]: 'a',
          // This example gives neither digests nor results.
          '-- node world.mjs': '--allow-uncompared -- node examples/world.mjs',
          'orderbook.py': 'examples/orderbook.py',
          '5120': '$height',
        },
      },
      {
        page: 'examples/README.md',
        block: 'examples/ledger.mjs',
        replace: { '…': `--id seq-a --store c ${ANY_PORT} --eager`, '/tmp/': '$HOME/' },
      },
      retry('grep bob ledger-a.json'),
    ],
  },
  {
    name: 'applications',
    steps: [{ page: 'docs/APPLICATIONS.md', block: 'node store.mjs', prints: /"1".*"2"/s }],
  },
  rollupSession('node rollup.mjs'),
  rollupSession('python3 rollup.py'),
  {
    name: 'the fuel dialect',
    hasServers: true,
    steps: [
      `for node in $R1 $R2 $R3; do
        printf '%s\\n' 'set poa:leader:lock owner px 600000' 'set poa:leader:lock:epoch:token 1' \\
          "xadd poa:leader:lock:block:stream * height 71000 data A epoch 1 timestamp \${now:=$(date +%s)}" |
          redis-cli -u redis://$node
      done`,
      'seq context set prod --node $R1,$R2,$R3',
      {
        page: 'docs/FUEL.md',
        block: 'seq status --dialect',
        replace: { '10.0.0.1': '$R1', '10.0.0.2': '$R2', '10.0.0.3': '$R3' },
        prints: /71000.*committed/,
      },
    ],
  },
];
