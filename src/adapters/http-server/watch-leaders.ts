// A sequencer that could not forward to its leader says so: in its log, and in its presence record for `seq status`.
import { setMaxListeners } from 'node:events';
import type { HostLog } from '../../core/ports/log.js';
import type { HostFacts } from '../../core/format/heartbeat/presence.js';
import { LeaderReach, rejectedCredential } from '../../core/sequencer-api/leader-reach.js';
import { askStatus } from '../../core/sequencer-api/sequencer-client.js';
import type { SequencerApi } from '../../core/ports/ports.js';
import { HttpFiles } from './auth/http-files.js';

const EVERY_MS = 5000;
/** An operator looks at the status right after a start, and a follower knows its leader by then. */
const FIRST_ROUND_MS = 1000;
const LIMIT_MS = 4000;

function idsOf(leaders: readonly { id: string }[]): string[] | undefined {
  return leaders.length === 0 ? undefined : leaders.map(({ id }) => id);
}

/** Keeps `facts.unreached` and `facts.lostLeaders` up to date. Returns a function that stops it. */
export function watchLeaders(
  { id: own, files }: { id: string; files: HttpFiles },
  lanes: () => readonly SequencerApi[],
  facts: HostFacts,
  log: HostLog,
): () => void {
  const over = new AbortController();
  setMaxListeners(0, over.signal);
  const reach = new LeaderReach((url) => {
    const token = files.tokens === undefined ? {} : { token: files.tokens.peerToken() };
    return askStatus(url, { ...token, tls: files.outgoing }, LIMIT_MS, over.signal);
  });
  const round = async (): Promise<void> => {
    const leaders = lanes().flatMap((lane) => lane.status().leader ?? []);
    const unreached = await reach.round(leaders.filter(({ id, url }) => id !== own && url !== ''));
    if (over.signal.aborted) return;
    const told = [...(facts.unreached ?? []), ...(facts.lostLeaders ?? [])];
    for (const { id, url, why } of unreached.filter((one) => !told.includes(one.id)))
      log.line('warn', `cannot forward to the leader ${id} at ${url}: ${why}`, { code: 'LEADER_UNREACHED' });
    facts.unreached = idsOf(unreached.filter(({ wasReached }) => !wasReached));
    facts.lostLeaders = idsOf(unreached.filter(({ wasReached }) => wasReached));
    facts.tokenDeniedBy = idsOf(unreached.filter((one) => rejectedCredential(one) === 'token'));
    facts.certificateDeniedBy = idsOf(unreached.filter((one) => rejectedCredential(one) === 'certificate'));
  };
  const timer = setInterval(() => void round(), EVERY_MS);
  const first = setTimeout(() => void round(), FIRST_ROUND_MS);
  return () => {
    clearTimeout(first);
    clearInterval(timer);
    over.abort();
  };
}
