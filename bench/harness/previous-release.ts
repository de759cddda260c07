// The newest release, as the reference of a comparison on the same machine.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { atMost, type Outcome, type Ratio } from './words.js';

/** For a cost ÷ that of the previous release. The tenth allows for the noise between two equal builds. */
export const NO_REGRESSION = atMost(1.1);

interface BuiltRelease {
  version: string;
  folder: string;
}

export async function buildPreviousRelease(): Promise<BuiltRelease> {
  // Not bundled, because it finds the repository by its own path.
  const script = pathToFileURL(resolve('scripts/releases.mjs')).href;
  const { builtRelease, PREVIOUS } = (await import(script)) as typeof import('../../scripts/releases.mjs');
  const folder = builtRelease(PREVIOUS);
  const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string };
  return { version, folder };
}

/**
 * Starts the release's own copy of a bench, because many benches link the engine from its source. The release's harness
 * applies the timeout. `ratios` is empty if the release does not have this bench.
 */
export function startReleasedBench(
  { folder }: BuiltRelease,
  name: string,
  only: readonly string[],
): { child: ChildProcess; ratios: Promise<Ratio[]> } {
  const cases = only.map((text) => `--only=${text}`);
  const child = spawn(process.execPath, ['scripts/bench.mjs', name, '--short', '--json', ...cases], {
    cwd: folder,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ratios = Promise.all([text(child.stdout), once(child, 'exit')]).then(([json]) =>
    json === '' ? [] : (JSON.parse(json) as { outcomes: Outcome[] }).outcomes.flatMap((outcome) => outcome.ratios),
  );
  return { child, ratios };
}
