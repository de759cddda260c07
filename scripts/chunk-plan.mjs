// Decides which modules share a file in dist/. esbuild puts modules into one chunk only if exactly the same entry points
// reach them, and every command and every target of an `import()` is an entry point. That alone yields a hundred small
// files for one command, and each costs as much to load as 10 KB of code. So an entry point that uses a part of a group
// of modules imports the rest of it too, if the rest is small. The plan affects speed only.
import { dirname, join } from 'node:path';
import { root } from './paths.mjs';

/** @param {string[]} names */
const files = (names) => names.map((name) => join(root, 'src', `${name}.ts`));

/** What every command loads. An `import()` of one of its modules needs no file. */
const SHELL = files([
  'cli/start/main',
  'cli/command/base-command',
  'cli/cluster/settings',
  'cli/compose/open-cluster',
  'cli/compose/fuel-nodes',
  'cli/support/flags/suggest',
  'core/base/concurrency',
  'core/net/base-url',
]);

const REDIS = ['adapters/redis/node', 'adapters/redis/follow-name'];
const SURVEY = [...REDIS, 'core/inspect/survey/scope', 'cli/compose/target'];

/** What `seq status` loads. Its groups are never split, because most commands that ask the nodes need most of each. */
const STATUS = files(['commands/status', ...SURVEY]);

/** What other frequent commands load in an ordinary run. The further modules that the same ones reach are a group. */
const STARTS = [
  ['commands/check/all', ...SURVEY],
  ['commands/stream/inspect', ...REDIS],
  ['commands/epoch/show', ...REDIS],
  ['commands/stream/tail', ...REDIS],
  ['commands/submit'],
  ['commands/query'],
  ['commands/watch', 'tui/session', ...SURVEY],
  ['commands/run', 'cli/compose/run-host', 'cli/compose/run-machine', 'adapters/log/log', ...REDIS],
].map(files);

/** Modules that need one of these are not grouped with modules that do not, which many more commands use. */
const LARGE_AREAS = ['/core/inspect/', '/src/adapters/redis/'];

/** How much unused source text an entry point accepts to keep one group in one file. Half of it is comments and types. */
const MAX_EXTRA_BYTES = 350_000;

const STATIC_IMPORT = /^(?:import|export) (?!type )(?:[^;']* from )?'(?!node:)([^']+)';/gm;

/**
 * @param {ReadonlyMap<string, string>} sources the text of every source file, by path
 */
export function planChunks(sources) {
  /** The source file that an import means, or the name of a package. */
  const resolve = (/** @type {string} */ importer, /** @type {string} */ name) => {
    if (!name.startsWith('.')) return name;
    const path = join(dirname(importer), name).replace(/\.js$/, '.ts');
    return sources.has(path) ? path : `${path}x`;
  };
  const imports = new Map(
    [...sources].map(([path, text]) => [
      path,
      [...text.matchAll(STATIC_IMPORT)].map(([, name]) => resolve(path, name)),
    ]),
  );
  const reachedFrom = (/** @type {Iterable<string>} */ roots) => {
    const reached = new Set(roots);
    for (const path of reached) for (const next of imports.get(path) ?? []) reached.add(next);
    return reached;
  };
  const ofRoots = (/** @type {string[]} */ roots) =>
    reachedFrom(
      roots.map((path) => {
        const found = [path, `${path}x`].find((one) => sources.has(one));
        if (found === undefined) throw new Error(`${path} has moved; update scripts/chunk-plan.mjs`);
        return found;
      }),
    );

  const shell = ofRoots(SHELL);
  const status = ofRoots(STATUS);
  const starts = STARTS.map(ofRoots);
  /** @type {Map<string, string[]>} */
  const byStarts = new Map();
  for (const path of sources.keys()) {
    const users = [status, ...starts].map((start) => start.has(path));
    if (!users.includes(true) || shell.has(path)) continue;
    const used = status.has(path) ? 'status' : users.join();
    const needs = [...reachedFrom([path])].filter((name) => !shell.has(name));
    const packages = needs.filter((name) => !sources.has(name));
    const areas = LARGE_AREAS.filter((area) => needs.some((name) => name.includes(area)));
    const key = [used, ...packages.sort(), ...areas].join();
    byStarts.set(key, [...(byStarts.get(key) ?? []), path]);
  }
  const groups = [...byStarts.values()].map((members) => ({ members, reached: [...reachedFrom(members)] }));

  return {
    resolve,
    isInShell: (/** @type {string} */ path) => shell.has(path),
    /** The modules that an entry point imports besides its own. It never gains a package. */
    companionsOf(/** @type {string} */ entry) {
      const loaded = reachedFrom([entry, ...SHELL]);
      const companions = [...SHELL];
      const sizeOf = (/** @type {string} */ path) => (loaded.has(path) ? 0 : (sources.get(path)?.length ?? Infinity));
      const isWorthJoining = ({ members, reached }) =>
        members.some((path) => loaded.has(path)) &&
        !members.every((path) => loaded.has(path)) &&
        (status.has(members[0]) || reached.reduce((sum, path) => sum + sizeOf(path), 0) <= MAX_EXTRA_BYTES);
      for (let group; (group = groups.find(isWorthJoining));) {
        companions.push(...group.members.filter((path) => !loaded.has(path)));
        for (const path of group.reached) loaded.add(path);
      }
      return companions;
    },
  };
}
