// Assigns each test file to a vitest project, by its folder and its tag. No file is listed anywhere.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './paths.mjs';

/** The tests in these folders start no servers, so they can wait for the CPU. */
const VIRTUAL_FOLDER = /^test\/(unit|sim|scenarios|rehearsal|model|property)\//;
/** Seconds of the longest files. They only decide the order. */
const TIMES = join(root, '.ci/test-times.json');
/** `.ci/run` runs this file as a step of its own, so it is in no shard. */
export const IMPORT_RULES = 'test/unit/scripts/modules.test.ts';

/**
 * @param {string} file
 * @param {string} text
 */
export function projectOf(file, text) {
  if (file.startsWith('test/long/')) return 'long';
  const kind = VIRTUAL_FOLDER.test(file) ? 'virtual' : 'real';
  if (/^\/\/ @module-tag slow$/m.test(text)) return `${kind}-slow`;
  // The quick virtual tests share their modules, so a mock would reach the other files.
  return kind === 'virtual' && /^vi\.mock\(/m.test(text) ? 'virtual-mocked' : kind;
}

/** The longest files come first, so that none ends long after all others. */
export function listTestFiles() {
  const seconds = existsSync(TIMES) ? JSON.parse(readFileSync(TIMES, 'utf8')) : {};
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .flatMap((name) => (/\.test\.tsx?$/.test(name) ? `test/${name}` : []))
    .sort((a, b) => (seconds[b] ?? 0) - (seconds[a] ?? 0) || (a < b ? -1 : 1))
    .map((file) => ({ file, project: projectOf(file, readFileSync(join(root, file), 'utf8')) }));
}

/**
 * All quick files, and every `count`-th slow one.
 * @param {ReturnType<typeof listTestFiles>} files
 * @param {number} shard From 1 to `count`.
 * @param {number} count
 */
export function selectShard(files, shard, count) {
  const sharded = files.filter(({ file }) => file !== IMPORT_RULES);
  const slow = sharded.filter(({ project }) => project.endsWith('-slow'));
  return sharded.filter((one) => !slow.includes(one) || slow.indexOf(one) % count === shard - 1);
}
