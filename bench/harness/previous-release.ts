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

type Releases = typeof import('../../scripts/releases.mjs');

export function buildPreviousRelease(): Promise<BuiltRelease> {
  return buildRelease(({ RELEASES }) => RELEASES.at(-1)!);
}

export async function buildRelease(selectCommit: (releases: Releases) => string): Promise<BuiltRelease> {
  // Not bundled, because it finds the repository by its own path.
  const script = pathToFileURL(resolve('scripts/releases.mjs')).href;
  const releases = (await import(script)) as Releases;
  const folder = releases.builtRelease(selectCommit(releases));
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
    // The benches of 0.6.0 pass this variable to the commands that they time, and this build's benches do not.
    env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ratios = Promise.all([text(child.stdout), once(child, 'exit')]).then(([json]) =>
    json === '' ? [] : (JSON.parse(json) as { outcomes: Outcome[] }).outcomes.flatMap((outcome) => outcome.ratios),
  );
  return { child, ratios };
}
