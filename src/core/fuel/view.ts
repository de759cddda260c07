// What is known of the nodes of the fuel dialect after they were asked. Only types: probe.ts computes them, and
// findings.ts judges them.
import type { Finding, Assessment } from '../errors/verdicts.js';
import type { RefusalReason } from '../protocol/types.js';
import type { FuelVerdict } from './classify.js';
import type { ConcernCode } from './concern.js';
import type { FuelHeight } from './types.js';

type FuelState = 'OK' | 'WARN' | 'EMPTY' | 'REFUSED' | 'DOWN';

export interface FuelNodeRow {
  id: string;
  url: string;
  state: FuelState;
  /** The lock's owner. Null when the lock is free or unknown (see `state`). */
  holder: string | null;
  ttlMs: number | null;
  epoch: bigint | null;
  entries: number | null;
  indexed: number | null;
  /** The highest height among its newest entries. */
  head: FuelHeight | null;
  /** Heights below the newest committed height. Holes do not count. */
  lag: number | null;
  rttMs: number | null;
  error: { code: RefusalReason | 'NO_ANSWER'; message: string } | null;
  note: string;
  /** The topic of `note`. */
  noteCode: 'OK' | 'NODE_DOWN' | 'NODE_REFUSED' | 'EMPTY' | 'WRONG_KEY' | 'NODE_LAGGING' | 'NODE_UNLEASED';
  runId: string;
  redisVersion: string;
}

export type FindingCode =
  FuelNodeRow['noteCode'] | ConcernCode | 'NO_QUORUM' | 'NO_SUCH_KEYS' | 'NO_LEADER' | 'LEADER_UNKNOWN';

export type FuelFinding = Finding<FindingCode>;

export interface FuelView extends FuelFacts, Assessment {
  findings: FuelFinding[];
}

export interface FuelFacts {
  leaseKey: string;
  configured: number;
  answered: number;
  quorum: number;
  margin: number;
  leader: { owner: string; epoch: bigint | null; ttlMs: number; nodes: string[] } | null;
  leaderKnown: boolean;
  committed: { height: FuelHeight; digest: string; epoch: bigint; nodes: string[] } | null;
  /** Above the newest committed height, newest first. */
  open: FuelVerdict[];
  nodes: FuelNodeRow[];
}
