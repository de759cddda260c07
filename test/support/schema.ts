// Does `data` of a command's JSON answer fit schemas/<kind>.json, and the closed form of its declaration?
import { dataProblems } from './declared-output.js';
import { publishedProblems } from './schemas.js';

/** What does not fit, or ''. */
export function schemaProblems({ kind, data }: { kind: string; data: unknown }): string {
  return [...publishedProblems(kind, data), ...dataProblems(kind, data)].join(', ');
}
