// The cluster of a drill: private Redis servers, on which the restored store is recovered, and a sequencer without a
// child. They get nothing of the operator's configuration, and a restored store uses only the listed addresses
// (core/host/start/copied-store.ts). Their secrets are random, so production could not log in to them either.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { closing } from '../../../core/base/disposable.js';
import { sleep } from '../../../core/base/pause.js';
import { systemClock } from '../../../core/base/system-clock.js';
import { applyRecovery, planRecovery } from '../../../core/change/recovery/recovery.js';
import { EXIT, SeqError } from '../../../core/errors/errors.js';
import { laneAccess } from '../../../core/fleet/lane-access.js';
import { parseObject } from '../../../core/net/http-answer.js';
import { findLane, memberViews } from '../../../core/nodes/discovery/find-lane.js';
import type { Height } from '../../../core/protocol/types.js';
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../../../core/text/default-lane.js';
import { endOfLog, showsPortTaken } from '../../../lab/answering.js';
import { PrivateCluster } from '../../../lab/private-cluster.js';
import { surroundings } from '../../cluster/settings.js';
import { privateRecoveryRequest, type PrivateRecovery } from '../lab.js';
import { openCluster, type Cluster } from '../open-cluster.js';
import type { Workspace } from './workspace.js';

const SEQUENCER = 'seq-a';
/** The host may be busy with production, and nobody waits for a failover here. */
const TIMING = { ttlMs: 10_000, nodeTimeoutMs: 2000 };
const POLL_MS = 200;
/** Without a commit in any further lane. */
const COMMIT_TIMEOUT_MS = 120_000;

export interface RestoredLanes {
  lanes: readonly { lane: string; height: Height; needsProducer: boolean }[];
  /** Otherwise it is a single lane, which may be one of `seq cluster init --lane`. */
  isFleet: boolean;
}

export class DrillCluster implements AsyncDisposable {
  private constructor(private readonly processes: PrivateCluster) {}

  static async start({ path, recordProcess }: Workspace): Promise<DrillCluster> {
    const password = randomBytes(24).toString('hex');
    // Other users of the host can reach a loopback port, and must not read the restored blocks.
    const tokenFile = join(path, 'token');
    writeFileSync(tokenFile, randomBytes(24).toString('hex'), { mode: 0o600 });
    const processes = await PrivateCluster.start({
      directory: path,
      nodes: 3,
      sequencers: 1,
      persist: 'none',
      ttlMs: TIMING.ttlMs,
      bootstrap: false,
      redisLines: ['user default on nopass -@all +ping +info', `user drill on >${password} ~* &* +@all`],
      runArgs: ['--http-token-file', tokenFile],
      env: {
        SEQ_USERNAME: 'drill',
        SEQ_PASSWORD: password,
        SEQ_NODE_TIMEOUT: `${TIMING.nodeTimeoutMs}ms`,
        XDG_STATE_HOME: join(path, 'no-state'),
        NOTIFY_SOCKET: '',
      },
      onSpawned: recordProcess,
    });
    return new DrillCluster(processes);
  }

  get storeDir(): string {
    return this.processes.dataDirectory(SEQUENCER);
  }

  /** Recovers these lanes, and throws the error of the first that is refused. The list of lanes may name others. */
  async recover(restored: RestoredLanes, recovery: PrivateRecovery): Promise<void> {
    await using closers = new AsyncDisposableStack();
    const cluster = closers.use(closing(await this.open(homeOf(restored), recovery.signal)));
    const stores = [{ id: SEQUENCER, dir: this.storeDir }];
    const request = await privateRecoveryRequest(cluster, stores, recovery, closers);
    const plan = await planRecovery(request);
    const refused = plan.lanes.filter(({ state }) => state === 'refused');
    const error = refused.find(({ lane }) => restored.lanes.some((one) => one.lane === lane))?.error;
    if (error) throw error;
    await applyRecovery(plan, request).catch((failure: unknown) => {
      if (refused.length === 0 || !(failure instanceof SeqError) || failure.code !== 'PARTIAL') throw failure;
    });
  }

  /** Runs the sequencer until a quorum of nodes has a new block in each lane that needs no producer. */
  async commit(
    restored: RestoredLanes,
    { signal, progress }: { signal: AbortSignal; progress(done: number, total: number): void },
  ): Promise<void> {
    const heads = restored.lanes.filter(({ needsProducer }) => !needsProducer);
    if (heads.length === 0) return;
    const home = homeOf(restored);
    const pattern = heads.some(({ lane }) => lane === DEFAULT_LANE) ? `*,${DEFAULT_LANE_NAME}` : '*';
    const ofHome = home === DEFAULT_LANE ? [] : ['--lane', home];
    this.processes.edit(SEQUENCER, { args: restored.isFleet ? ['--lanes', pattern] : ofHome });
    await this.processes.startProcess(SEQUENCER, { wait: false });
    await using cluster = closing(await this.open(home, signal));
    const access = await laneAccess(cluster);
    for (const [done, { lane, height }] of heads.entries()) {
      const endAt = systemClock.now() + COMMIT_TIMEOUT_MS;
      while (memberViews(await findLane(access, lane)).filter(({ head }) => head > height).length < cluster.quorum) {
        if (this.processes.state(SEQUENCER) === 'dead' || systemClock.now() > endAt) throw this.notCommitted(lane);
        await sleep({ clock: systemClock, signal }, POLL_MS);
      }
      progress(done + 1, heads.length);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.processes.close();
  }

  private async open(lane: string, signal: AbortSignal): Promise<Cluster> {
    const flags = { node: this.processes.nodeFlags, lane: lane || undefined };
    return openCluster(await surroundings(flags, this.processes.environment()), { signal });
  }

  private notCommitted(lane: string): SeqError {
    const hasEnded = this.processes.state(SEQUENCER) === 'dead';
    const lines = this.processes.log(SEQUENCER);
    const events = lines.map((line) => parseObject(line)).filter((event) => event !== undefined);
    const warning = events.findLast((one) => one['level'] !== 'info' && (one['lane'] ?? lane) === lane)?.['message'];
    const how = hasEnded ? 'exited before it committed' : `committed nothing within ${COMMIT_TIMEOUT_MS / 1000} s`;
    return new SeqError({
      code: hasEnded ? 'PROCESS_ENDED' : 'WAIT_TIMED_OUT',
      exit: hasEnded && !showsPortTaken('sequencer', lines) ? EXIT.data : EXIT.tryAgain,
      message: `the sequencer on the restored store ${how} in lane ${lane || 'default'}`,
      why: !hasEnded && typeof warning === 'string' ? warning : endOfLog(lines.slice(-10)).why,
      changed: 'nothing',
      next: [],
    });
  }
}

function homeOf({ lanes, isFleet }: RestoredLanes): string {
  return isFleet ? DEFAULT_LANE : lanes[0]!.lane;
}
