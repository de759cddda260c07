// Dependencies that a bundled CommonJS package requires at once, but uses rarely or never. `require` cannot wait for a
// chunk, so each becomes a file of its own in dist/deferred/, and its user gets a proxy that loads it on first use.
// Such a file has its own copy of what it requires, so list only packages that share no state or class with others.
import { readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';

/** By the package that requires them. */
const DEFERRED = {
  '@oclif/core': [
    'clean-stack',
    'ejs',
    'lilconfig',
    'minimatch',
    'tinyglobby',
    'wordwrap',
    'wrap-ansi',
    'node:child_process',
    'node:perf_hooks',
    'node:readline',
  ],
  ioredis: ['tls'],
  fastify: [
    '@fastify/ajv-compiler',
    '@fastify/fast-json-stringify-compiler',
    '@fastify/proxy-addr',
    'light-my-request',
    'semver',
    'node:http2',
    'node:https',
  ],
  pino: ['thread-stream'],
  'prom-client': ['@opentelemetry/api', 'cluster', 'https', 'tdigest'],
};

/** It answers `__esModule` and `default` itself, because TypeScript's import helper reads them at once. */
const proxyOf = (target) => `
let loaded;
const load = () => (loaded ??= seqRequire(seqPlace('deferred/'))(${JSON.stringify(target)}));
module.exports = new Proxy(function () {}, {
  get: (_, name) => name === '__esModule' || (name === 'default' && !load().__esModule ? load() : load()[name]),
  apply: (_, self, args) => Reflect.apply(load(), self, args),
  construct: (_, args) => Reflect.construct(load(), args),
});`;

/** The plugin for the program's bundle. After that build, `entryPoints()` lists what to bundle for dist/deferred/. */
export function deferPackages() {
  const pending = new Set(
    Object.entries(DEFERRED).flatMap(([user, names]) => names.map((name) => `${user} > ${name}`)),
  );
  const wanted = new Set(pending);
  /** @type {Record<string, string>} */
  const entryPoints = {};
  /** @type {import('esbuild').Plugin} */
  const plugin = {
    name: 'deferred-packages',
    setup(esbuild) {
      const filter = new RegExp(`^(${Object.values(DEFERRED).flat().join('|')})$`);
      esbuild.onResolve({ filter }, async ({ path, importer, kind, resolveDir }) => {
        const pair = `${folderOf(importer)?.[1]} > ${path}`;
        if (kind !== 'require-call' || !wanted.has(pair)) return undefined;
        pending.delete(pair);
        if (isBuiltin(path)) return { path, namespace: 'deferred' };
        const { path: file, errors } = await esbuild.resolve(path, { kind, resolveDir });
        if (errors.length > 0) return { errors };
        const { name, version } = JSON.parse(readFileSync(`${folderOf(file)?.[0]}/package.json`, 'utf8'));
        const out = `${name.replace('@', '').replace('/', '-')}-${version}`;
        entryPoints[out] = file;
        return { path: `./${out}.cjs`, namespace: 'deferred' };
      });
      esbuild.onLoad({ filter: /./, namespace: 'deferred' }, ({ path }) => ({ contents: proxyOf(path) }));
    },
  };
  return {
    plugin,
    entryPoints() {
      if (pending.size > 0)
        throw new Error(`${[...pending].join(', ')}: deferred, but not required; update scripts/deferred-packages.mjs`);
      return entryPoints;
    },
  };
}

/** The folder of the package that a file belongs to, and the package's name. */
const folderOf = (file) => /^.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file);
