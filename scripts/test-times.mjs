// How long each test file takes, and the order of the long run that follows from it.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from './paths.mjs';

/** @typedef {Record<string, number>} Times Seconds by test file. */
/** @typedef {{ suite: { name: string, cpuBound?: boolean | undefined }, files: string[] }} Part */

/** Every run updates this file. */
export const MEASURED_TIMES = '.cache/test-times.json';
/** A committed copy, so that a fresh clone has times, and all runs of a commit have the same order. */
export const COMMITTED_TIMES = '.ci/test-times.json';

/** Estimates for a file without a time, by suite. */
const DEFAULT_SECONDS = { released: 90, cli: 90, chaos: 90, terminal: 30, other: 20 };

/**
 * @param {string} file
 * @returns {Times}
 */
export function readTimes(file) {
  return existsSync(join(root, file)) ? JSON.parse(readFileSync(join(root, file), 'utf8')) : {};
}

/** @param {Times} times */
export function recordTimes(times) {
  const all = Object.entries({ ...readTimes(MEASURED_TIMES), ...times })
    .filter(([file]) => existsSync(join(root, file)))
    .sort(([, a], [, b]) => b - a);
  const path = join(root, MEASURED_TIMES);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${JSON.stringify(Object.fromEntries(all), null, 2)}\n`);
}

/**
 * Splits parts of one file each into two queues. Each has the longest first, so that no file ends long after all others.
 * @template {Part} P
 * @param {P[]} parts
 * @param {Times} times
 * @returns {{ cpuBound: P[], waiting: P[] }}
 */
export function queueLongestFirst(parts, times) {
  const secondsOf = (/** @type {Part} */ { suite, files: [file = ''] }) =>
    times[file] ?? DEFAULT_SECONDS[suite.name] ?? DEFAULT_SECONDS.other;
  const sorted = [...parts].sort((a, b) => secondsOf(b) - secondsOf(a));
  return {
    cpuBound: sorted.filter(({ suite }) => suite.cpuBound),
    waiting: sorted.filter(({ suite }) => !suite.cpuBound),
  };
}
