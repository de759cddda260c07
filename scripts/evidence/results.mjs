// What the recorded steps mean for the next run and for the table in docs/PROOF.md. Pure.

/**
 * @typedef {import('./runs.mjs').Run} Run
 * @typedef {{ release: string, commit: string }} Build
 * @typedef {Build & { passed: boolean, counts: import('./runs.mjs').Counts, node: string, load: number }} Result
 * @typedef {Record<string, Result>} Results By step.
 */

const TABLE = /(<!-- evidence: begin -->\n)[^]*(<!-- evidence: end -->)/;

/**
 * A step that found an anomaly is not repeated on the same code, because a second attempt may miss the anomaly.
 * @param {Run} run
 * @param {Results} results
 * @param {(commit: string) => boolean} isOutdated
 */
export function pendingSteps({ steps }, results, isOutdated) {
  return steps.filter((step) => results[step] === undefined || isOutdated(results[step].commit));
}

/**
 * @param {Run} run
 * @param {Results} results
 */
export function tableRow({ name, title, steps }, results) {
  const done = steps.flatMap((step) => results[step] ?? []);
  const start = `| ${title} | \`${name}\` | ${done.length} of ${steps.length} |`;
  if (done.length === 0) return `${start} not run | |`;
  const sum = (what) => done.reduce((total, { counts }) => total + counts[what], 0).toLocaleString('en-US');
  const totals = Object.keys(done[0].counts).map((what) => `${sum(what)} ${what}`);
  const distinct = (field) => [...new Set(done.map((result) => result[field]))].join(' and ');
  const load = Math.max(...done.map((result) => result.load));
  const conditions = `${distinct('release')}, commit ${distinct('commit')}, Node.js ${distinct('node')}, load up to ${load}`;
  return `${start} ${done.every(({ passed }) => passed) ? '' : '**Failed.** '}${totals.join(', ')} | ${conditions} |`;
}

/**
 * @param {string} page
 * @param {string[]} rows
 */
export function withTable(page, rows) {
  if (!TABLE.test(page)) throw new Error('docs/PROOF.md lacks the comments that enclose its table of results');
  const table = ['| run | name | steps | result | conditions |', '|---|---|--:|---|---|', ...rows].join('\n');
  return page.replace(TABLE, (_, begin, end) => `${begin}\n${table}\n\n${end}`);
}
