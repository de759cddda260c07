import { defineConfig, type TestProjectInlineConfiguration as Project } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { watchedPool } from './scripts/test-pool.mjs';
import { listTestFiles } from './scripts/test-projects.mjs';
import { IS_SCALED_DOWN, scaledTimeout } from './test/support/scale.js';

const MINUTE_MS = 60_000;
/** On two cores, a third cluster starves the leases of the others. */
const REAL_WORKERS = 2;
const files = listTestFiles();

// The timeouts say nothing about speed, because a test may take ten times longer on a busy machine.
const real = { pool: watchedPool(10 * MINUTE_MS), maxWorkers: REAL_WORKERS, sequence: { groupOrder: 4 } };
const virtual = {
  pool: watchedPool(30 * MINUTE_MS),
  maxWorkers: 2,
  sequence: { groupOrder: 2 },
  testTimeout: 0,
  hookTimeout: 0,
};
const PROJECTS: Record<string, Project['test']> = {
  virtual: { ...virtual, isolate: false, maxWorkers: 1, sequence: { groupOrder: 1 } },
  'virtual-mocked': virtual,
  'virtual-slow': virtual,
  real,
  'real-slow': real,
  // At full scale, a long test needs the whole machine.
  long: {
    pool: watchedPool(scaledTimeout(65 * MINUTE_MS)),
    maxWorkers: IS_SCALED_DOWN ? REAL_WORKERS : 1,
    sequence: { groupOrder: 3 },
  },
};

const projects = Object.entries(PROJECTS).map(([name, settings]): Project => ({
  // React's production build has no development runtime for JSX.
  oxc: { jsx: { development: false } },
  test: {
    name,
    include: files.filter(({ project }) => project === name).map(({ file }) => file),
    tags: [{ name: 'slow', description: 'Runs in CI, but not in npm test.' }],
    setupFiles: ['test/support/setup.ts', 'test/support/check-responses.ts'],
    disableConsoleIntercept: true,
    testTimeout: 5 * MINUTE_MS,
    hookTimeout: 5 * MINUTE_MS,
    expect: { poll: { timeout: 2 * MINUTE_MS } },
    ...settings,
  },
}));

class LongestFirst extends BaseSequencer {
  override async sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
    return files.flatMap(({ file }) => specifications.filter(({ moduleId }) => moduleId.endsWith(`/${file}`)));
  }
}

export default defineConfig({ test: { projects, sequence: { sequencer: LongestFirst } } });
