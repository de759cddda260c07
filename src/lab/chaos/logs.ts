// What do the sequencers' own logs say? Who led under which epoch, what was committed under it, and which alarms they
// raised.
import { createReadStream, existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { LeaderCommit, Move, Term } from './history.js';
import { COMES_FIRST } from '../../core/fleet/placement.js';

/** The event of the line that a run adds to every log at a power cut. A sequencer's own clock may be wrong. */
export const CUT_EVENT = 'power-cut';

export interface LogFacts {
  entries: { lane: string; entry: LeaderCommit | Term | Move }[];
  /** By code. */
  alarms: Map<string, { count: number; first: string }>;
}

export async function readLogFacts(who: string, file: string, ttlMs: number): Promise<LogFacts> {
  const facts: LogFacts = { entries: [], alarms: new Map() };
  if (!existsSync(file)) return facts;
  let cutsBefore = 0;
  for await (const line of createInterface({ input: createReadStream(file), crlfDelay: Infinity })) {
    const fields = parse(line);
    if (fields === null) continue;
    const { event, epoch, height, hash, message } = fields;
    const add = (entry: LeaderCommit | Term | Move) =>
      facts.entries.push({
        lane: String(fields['lane'] ?? ''),
        entry: { ...entry, ...(cutsBefore > 0 && { cutsBefore }) },
      });
    if (event === CUT_EVENT) cutsBefore++;
    else if (event === 'role' && fields['to'] === 'leader') add({ is: 'term', who, epoch: Number(epoch) });
    else if (event === 'term-renewed') add({ is: 'term', who, epoch: Number(fields['to']) });
    else if (event === 'committed' && fields['by'] === 'leader')
      add({ is: 'commit', who, epoch: Number(epoch), height: Number(height), hash: String(hash) });
    else if (event === 'leadership-ended' && String(fields['reason']).endsWith(COMES_FIRST))
      add({ is: 'move', who, atLeases: Date.parse(String(fields['time'])) / ttlMs });
    else if (event === 'alarm') {
      const code = String(fields['code']);
      const known = facts.alarms.get(code);
      if (known === undefined) facts.alarms.set(code, { count: 1, first: String(message) });
      else known.count++;
    }
  }
  return facts;
}

/** A line cut off by SIGKILL, or a line that is not from the log, is ignored. */
function parse(line: string): { [name: string]: unknown } | null {
  if (!line.startsWith('{')) return null;
  try {
    return JSON.parse(line) as { [name: string]: unknown };
  } catch {
    return null;
  }
}
