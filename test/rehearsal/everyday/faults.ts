// The faults and left-overs that a story draws.
import type { Prng } from '../../sim/random.js';
import type { Server } from '../memory/servers.js';
import type { Service } from '../site.js';
import type { Defect } from './application.js';
import type { EverydaySite, Layout } from './site.js';

export interface Fault {
  /** The default is every layout. */
  layouts?: readonly Layout[];
  /** A node loses its vote until it is re-admitted. Two such faults need a recovery, which other stories rehearse. */
  costsVote?: true;
  strike(site: EverydaySite, random: Prng): Promise<unknown>;
}

const FLEETS = ['fleet', 'groups'] as const;
const WHY = ['--reason', 'maintenance'];

const inLane = (lane: string): string[] => (lane === '' ? [] : ['--lane', lane]);

function intactNode(site: EverydaySite, random: Prng): string {
  const isIntact = ({ lanes, isCutOff, isDiskFull }: Server): boolean =>
    lanes !== undefined && !isCutOff && !isDiskFull;
  return random.pick(site.members().filter((name) => isIntact(site.stage.serverOf(name))));
}

/** The leader of some lane, or any other working sequencer. */
function someSequencer(site: EverydaySite, random: Prng): Service[] {
  const leader = site.leaderOf(random.pick(site.servedLanes()));
  const chosen = leader !== undefined && random.chance(0.5) ? leader : random.pick(site.working());
  return site.working().filter((service) => service === chosen);
}

function someGroup(site: EverydaySite, random: Prng): Service[] {
  const group = random.pick(['one', 'two']);
  return site.services.filter((service) => site.groupOf(service) === group);
}

async function stop(site: EverydaySite, services: readonly Service[], signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
  const running = services.filter((service) => site.working().includes(service));
  site.note(`# ${signal} for ${running.map(({ id }) => id).join(', ')}`);
  await Promise.all(running.map((service) => site.end(service, signal)));
}

const anySignal = (random: Prng) => random.pick(['SIGKILL', 'SIGTERM'] as const);

async function killNode(site: EverydaySite, name: string, what: string): Promise<void> {
  site.note(`# ${name} ${what}`);
  await site.killServer(name);
}

function cutOff(site: EverydaySite, name: string): void {
  site.note(`# ${name} is cut off`);
  site.stage.serverOf(name).isCutOff = true;
}

/** Runs a change of the members, and kills it after some of the lanes. */
async function interrupt(site: EverydaySite, random: Prng, words: string[]): Promise<void> {
  // A fleet takes the default lane only after a while.
  await site.ask(['wait', '--for', 'leader', '--timeout', '3s']);
  const digest = (await site.type([...words, '--dry-run', '-o', 'json'])).data?.['digest'];
  if (typeof digest === 'string') await site.type([...words, '--confirm', digest], random.int(20, 1500));
}

export const EVERYDAY_FAULTS: Record<string, Fault> = {
  'dead node': { costsVote: true, strike: (site, random) => killNode(site, intactNode(site, random), 'is killed') },
  'lost node': {
    costsVote: true,
    strike(site, random) {
      const name = intactNode(site, random);
      site.lostServers.add(name);
      return killNode(site, name, 'is lost for good');
    },
  },
  'emptied node': {
    costsVote: true,
    async strike(site, random) {
      const name = intactNode(site, random);
      await killNode(site, name, 'restarts without its data');
      await site.startServer(name);
    },
  },
  'full node': {
    async strike(site, random) {
      const name = intactNode(site, random);
      site.note(`# the disk of ${name} is full`);
      site.stage.serverOf(name).isDiskFull = true;
    },
  },
  'unreachable node': { strike: async (site, random) => cutOff(site, intactNode(site, random)) },
  'node behind': {
    async strike(site, random) {
      const name = intactNode(site, random);
      cutOff(site, name);
      await site.failingLanes(500);
      // The leader would backfill it at once.
      await stop(site, site.services, 'SIGKILL');
      site.note(`# ${name} is reachable again`);
      site.stage.serverOf(name).isCutOff = false;
    },
  },
  'raised epoch': {
    async strike(site, random) {
      const name = intactNode(site, random);
      const lane = random.pick(site.servedLanes());
      site.note(`# the epoch of '${lane}' on ${name} is raised`);
      const { state } = site.stage.serverOf(name).lane(lane);
      state.epoch = (state.epoch ?? 0) + 2;
    },
  },
  'one sequencer down': { strike: (site, random) => stop(site, someSequencer(site, random), anySignal(random)) },
  'all sequencers down': { strike: (site, random) => stop(site, site.services, anySignal(random)) },
  'paused sequencer': {
    async strike(site, random) {
      for (const service of someSequencer(site, random)) {
        site.note(`# SIGSTOP for ${service.id}`);
        site.paused.add(service);
        service.running!.signal('SIGSTOP');
      }
    },
  },
  'dead group': {
    layouts: ['groups'],
    strike: (site, random) => stop(site, someGroup(site, random), anySignal(random)),
  },
  'lost group': {
    layouts: ['groups'],
    async strike(site, random) {
      const group = someGroup(site, random);
      if (site.services.some(({ state }) => state === 'lost') || group.some((one) => site.paused.has(one))) return;
      // Otherwise the loss leaves a gap, which `--gaps` rehearses.
      if (site.application && !(await site.isFullyBackedUp())) return;
      await stop(site, group, 'SIGKILL');
      site.note('# their hosts are lost for good');
      for (const service of group) service.state = 'lost';
    },
  },
  'wrong flag': {
    async strike(site, random) {
      const mistake =
        site.layout === 'groups' && random.chance(0.6) ? { flag: '--group', value: 'typo' } : { flag: '--http' };
      for (const service of someSequencer(site, random)) {
        await stop(site, [service], 'SIGTERM');
        site.mistakes.set(service.id, mistake);
        site.start(service);
        // Only a start that has lasted for a moment is remembered.
        await site.stage.sleep(1000);
      }
    },
  },
  cordon: {
    async strike(site, random) {
      const chosen = someSequencer(site, random);
      for (const { id } of chosen) await site.type(['cordon', id, '--yes', ...WHY]);
      if (random.chance(0.5)) await stop(site, chosen, 'SIGTERM');
    },
  },
  freeze: {
    strike(site, random) {
      const lanes = site.layout === 'one lane' ? [] : ['--lanes', random.pick([site.lanes[0]!, site.lanes.join()])];
      return site.type(['lane', 'freeze', ...lanes, '--for', '1h', '--yes', ...WHY]);
    },
  },
  hold: {
    async strike(site, random) {
      for (const lane of random.chance(0.5) ? site.servedLanes() : [random.pick(site.servedLanes())])
        await site.type(['hold', '--for', '1h', ...WHY, ...inLane(lane)]);
    },
  },
  drain: {
    layouts: FLEETS,
    async strike(site, random) {
      for (const { id } of someSequencer(site, random)) await site.type(['lane', 'drain', id, '--yes', ...WHY]);
    },
  },
  move: {
    layouts: ['groups'],
    async strike(site, random) {
      const lane = random.pick(site.lanes);
      const leader = site.leaderOf(lane);
      const to = leader && site.groupOf(leader) === 'one' ? 'two' : 'one';
      await site.type(['lane', 'move', lane, '--to', to, '--across-groups', ...WHY], random.int(20, 200));
    },
  },
  'half-done replace': {
    costsVote: true,
    async strike(site, random) {
      const on = intactNode(site, random);
      await interrupt(site, random, ['node', 'replace', '--on', on, '--to', await site.startServer(`${on}-spare`)]);
    },
  },
  'half-done resize': {
    costsVote: true,
    async strike(site, random) {
      await interrupt(site, random, ['cluster', 'resize', '--add', `r9=${await site.startServer('r9')}`]);
    },
  },
};

async function restart(site: EverydaySite, service: Service): Promise<void> {
  await stop(site, [service], 'SIGTERM');
  site.start(service);
  await site.stage.sleep(1000);
}

const oneOrAll = (site: EverydaySite, random: Prng): Service[] =>
  random.chance(0.5) ? site.working() : someSequencer(site, random);

const someStandby = (site: EverydaySite, random: Prng): Service[] =>
  site.runnersOf(random.pick(site.servedLanes())).slice(-1);

function childDefect(defect: Defect, choose = oneOrAll): Fault {
  return {
    async strike(site, random) {
      for (const service of choose(site, random)) {
        site.note(`# the child of ${service.id} gets the defect "${defect}"`);
        site.application!.defects.set(service.id, defect);
        if (defect === 'crash' || defect === 'other results') await restart(site, service);
      }
      await site.growChains();
    },
  };
}

function droppedFlag(flag: string, choose = oneOrAll): Fault {
  return {
    async strike(site, random) {
      for (const service of choose(site, random)) {
        site.mistakes.set(service.id, { flag });
        await restart(site, service);
      }
      await site.growChains();
    },
  };
}

export const APPLICATION_FAULTS: Record<string, Fault> = {
  'crashing build': childDefect('crash'),
  // A leader with other results makes them the history, which only the application's owner can judge.
  'changed build': { ...childDefect('other results', someStandby), layouts: ['one lane'] },
  'unavailable child': childDefect('outage'),
  'failing snapshots': childDefect('snapshot error'),
  'crashing snapshots': childDefect('snapshot crash'),
  'dropped child': droppedFlag('--apply'),
  'dropped backup': droppedFlag('--backup'),
  // Without a peer that still has it, a missing --keep looks like a decision.
  'dropped keep': droppedFlag('--keep', someSequencer),
  'failing backup': {
    async strike(site) {
      site.note('# the backup target is full');
      site.stage.backups.failure = 'ENOSPC';
      await site.growChains();
    },
  },
  'long stop': {
    async strike(site, random) {
      await stop(site, someSequencer(site, random), 'SIGTERM');
      await site.growChains();
    },
  },
  'emptied store': {
    async strike(site, random) {
      for (const service of someSequencer(site, random)) {
        await stop(site, [service], anySignal(random));
        site.note(`# the store of ${service.id} is deleted`);
        site.stage.removeStore(service.dir);
      }
    },
  },
};
