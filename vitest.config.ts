import { defineConfig } from 'vitest/config';
import { INK_PACKAGES, readPatched } from './scripts/package-patches.mjs';

// scripts/test.mjs starts vitest many times. With this folder, only the first start compiles a source file.
const moduleCache = process.env['SEQ_TEST_MODULE_CACHE'];

// Real Redis servers run beside the tests: files run one after another, each in a process of its own. The two limits say
// nothing about speed: on a machine that others use a test may take ten times longer. Only what stands still reaches them.
export default defineConfig({
  plugins: [{ name: 'package-patches', enforce: 'pre', load: readPatched }],
  // React's production build has no development runtime for JSX.
  oxc: { jsx: { development: false } },
  test: {
    server: { deps: { inline: [INK_PACKAGES] } },
    include: ['test/**/*.test.ts', 'test/**/*.test.tsx'],
    globalSetup: 'test/support/temporary-folder.ts',
    setupFiles: 'test/support/check-responses.ts',
    disableConsoleIntercept: true,
    pool: 'forks',
    fileParallelism: false,
    testTimeout: 300_000,
    hookTimeout: 300_000,
    experimental: { fsModuleCache: moduleCache !== undefined, fsModuleCachePath: moduleCache },
    expect: { poll: { timeout: 120_000 } },
  },
});
