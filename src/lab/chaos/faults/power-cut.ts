// The fault `power-cut`, for a cluster with automatic recovery: SIGKILL of every server and sequencer at once. The
// servers return with or without their data, and nobody types a command. In some cuts one sequencer stays away. Nothing
// may be committed then, and `seq status` must name its store.
import { logLock, revive, type Fault } from './targets.js';

export const POWER_CUT: Fault = {
  name: 'power-cut',
  help:
    'SIGKILL of every server and sequencer at once; servers return with or ' +
    'without their data, and one sequencer may stay down for a while',
  aim: ({ cluster }) => ({
    target: 'everything',
    locks: ['power', ...cluster.places.flatMap(({ name }) => [name, logLock(name)])],
  }),
  weight: 3,
  displaces: true,
  begin: async ({ cluster, intact, power, logPipes, ttlMs }, _target, prng) => {
    const share = prng.pick([0, 0.5, 1]);
    const away = cluster.sequencers.length > 1 && prng.chance(0.35) ? prng.pick(cluster.sequencers).name : null;
    const holdMs = ttlMs * prng.between(0, away === null ? 1 : 4);
    // Spare servers are members during a resize.
    const servers = cluster.servers.map(({ name }) => name).filter((name) => cluster.state(name) !== 'dead');
    const all = [...servers, ...cluster.sequencers.map(({ name }) => name)];
    const losses = cluster.nodes.map(({ name }) => intact.lose(name));
    await Promise.all(all.map((name) => cluster.kill(name))).finally(() => losses.forEach((gone) => gone()));
    for (const pipe of logPipes.values()) pipe.copy();
    const { stored, mayBeRecovering } = await power.noteCut();
    const wiped = servers.filter((name) => prng.chance(share) && cluster.state(name) === 'dead');
    for (const name of wiped) cluster.removeData(name);
    // A store's answer to a round outlasts its process on a server that keeps its data, and the round may end with it.
    const mayHaveAnswered = mayBeRecovering && wiped.length < servers.length;
    const powerOn = (except: string | null) =>
      Promise.all(all.flatMap((name) => (name === except ? [] : revive(cluster, name))));
    if (away !== null) await powerOn(away);
    return {
      what: `kill -9 of everything; data removed: ${wiped.join(', ') || 'none'}${away ? `; ${away} stays away` : ''}`,
      holdMs,
      mustHeal: true,
      heal: async () => {
        try {
          if (away !== null && !mayHaveAnswered) await power.checkWaitsFor(away, stored);
        } finally {
          await powerOn(null);
        }
      },
    };
  },
};
