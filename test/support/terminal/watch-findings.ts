// Compares the findings of a live `seq watch` with those of `seq status`, in the lab of a home folder.
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { eventually, until } from '../patience.js';
import { bin, environment, runSeq } from '../spawn-seq.js';
import { Terminal } from './tmux.js';

const env = { SEQ_NODE_TIMEOUT: '1s' };

/** Times, heights and rates move between two readings, so every number counts as the same. */
function findingsOf({ report }: any): string[] {
  return [...report.findings, ...report.notices].map(({ verdict, code, nodes, reason, next }: any) =>
    [verdict, code, nodes, reason.replace(/\b\d[\d.,]*( ?(ms|s)\b)?/g, 'N'), next[0]].join(' | '),
  );
}

export async function expectSameFindingsInWatch(home: string): Promise<void> {
  const terminal = new Terminal(80, 24, environment(home, env), home);
  try {
    await terminal.until('a prompt', (rows) => rows.some((row) => row.startsWith('$')));
    terminal.type(`exec ${process.execPath} ${bin} watch -c lab --interval 250ms`);
    await terminal.until('a verdict', (rows) => rows.some((row) => row.includes('NODES')));
    // The cluster may change between the two readings.
    await eventually(async () => {
      const status = JSON.parse((await runSeq(home, ['status', '-c', 'lab', '--json'], { env })).stdout).data;
      terminal.keys('o');
      const name = await until('a snapshot', () => readdirSync(home).find((one) => one.startsWith('seq-watch-')));
      const text = readFileSync(join(home, name), 'utf8');
      rmSync(join(home, name));
      expect(findingsOf(JSON.parse(text).data)).toEqual(findingsOf(status));
    });
  } finally {
    terminal.close();
  }
}
