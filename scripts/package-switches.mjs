// Makes bundled packages ignore their debugging and development variables. People set these for their own programs, and
// the packages would print passwords and corrupt the output. The environment stays as it is, so children inherit them.
// test/cli/package-switches.test.ts lists the variables that the bundle still reads.

const UNSET = [
  'AWS_LAMBDA_BENCHMARK_MODE',
  'CLI_FLAGS_DEBUG',
  'NODE_DEBUG',
  'OCLIF_DISABLE_ENGINE_WARNING',
  'OCLIF_DISABLE_LINKED_ESM_WARNING',
  'OCLIF_DISABLE_RC',
  'OCLIF_NEXT_VERSION',
  'OCLIF_STDIN_TIMEOUT_MS',
  'TINYGLOBBY_DEBUG',
  '__MINIMATCH_TESTING_PLATFORM__',
];

/** Otherwise `ws` would load native add-ons that happen to be installed beside the package. */
export const WS_CONSTANTS = { 'process.env.WS_NO_BUFFER_UTIL': '"1"', 'process.env.WS_NO_UTF_8_VALIDATE': '"1"' };

/** For esbuild's `define`. It also leaves React's development build out of the bundle. */
export const SWITCH_CONSTANTS = {
  'process.env.NODE_ENV': '"production"',
  ...WS_CONSTANTS,
  ...Object.fromEntries(UNSET.map((name) => [`process.env.${name}`, 'undefined'])),
};

/**
 * These files import `process`, which a constant cannot replace. They read DEV, a test hook and the location of
 * PowerShell. That import would also make Node.js create every lazy property of `process`, such as stdin.
 */
const WITHOUT_ENVIRONMENT = /node_modules.(ink.build.utils|(is-wsl|powershell-utils).index)\.js$/;

/** @type {Record<string, string>} */
const REPLACEMENTS = {
  debug: 'export default () => () => {};',
  process: 'export const env = {}; export default { env, platform: process.platform };',
};

/** @type {import('esbuild').Plugin} */
export const switchAliases = {
  name: 'switch-aliases',
  setup(esbuild) {
    const namespace = 'switch-alias';
    esbuild.onResolve({ filter: /^debug$/ }, ({ path }) => ({ path, namespace }));
    esbuild.onResolve({ filter: /^(node:)?process$/ }, ({ importer }) =>
      WITHOUT_ENVIRONMENT.test(importer) ? { path: 'process', namespace } : undefined,
    );
    esbuild.onLoad({ filter: /./, namespace }, ({ path }) => ({ contents: REPLACEMENTS[path] }));
  },
};
