// Runs `seq chaos` as a person would. The seed comes from the commit, so that no two commits try the same one. The test
// prints it.
import { commitSeed } from '../commit-seed.js';
import { newHome, runSeq, type Ran } from '../spawn-seq.js';

export const seedOfCommit = (): number => commitSeed() % 2 ** 32;

export interface ChaosAnswer {
  ran: Ran;
  /** The temporary directory of the run. */
  temporary: string;
  document: {
    ok: boolean;
    data: Record<string, unknown> & {
      anomalies: { what: string }[];
      counts: Record<string, number>;
      rounds: number;
      faults: { injected: number }[];
    };
  };
}

export async function runChaosCommand(args: string[], limitMs: number): Promise<ChaosAnswer> {
  const temporary = newHome();
  const ran = await runSeq(newHome(), ['chaos', ...args, '-o', 'json'], { limitMs, env: { TMPDIR: temporary } });
  let document: ChaosAnswer['document'];
  try {
    document = JSON.parse(ran.stdout) as ChaosAnswer['document'];
  } catch {
    throw new Error(
      `seq chaos ${args.join(' ')} ended with ${ran.code ?? ran.signal} and no JSON:\n${ran.stderr.slice(-3000)}`,
    );
  }
  if (document.data?.anomalies?.length !== 0) {
    const anomalies = (document.data?.anomalies ?? []).map(({ what }) => `${what}\n`).join('');
    throw new Error(
      `seq chaos ${args.join(' ')}:\n${anomalies}${JSON.stringify(document, null, 1).slice(0, 6000)}\n${ran.stderr.slice(-6000)}`,
    );
  }
  return { ran, temporary, document };
}
