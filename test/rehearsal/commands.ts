// The commands by which the owner of a cluster changes it, and what the owner notes of each.
import type { Site } from './site.js';
import { pick, type Deployment, type Event } from './story.js';

export interface Change {
  words: string[];
  /** Called unless the answer says that nothing was changed. */
  after?(isDone: boolean): void;
  /** Its documentation says to run it again when it was interrupted. */
  isFinishedByRepeating?: boolean;
  /** The sequencer that is started afterwards. */
  starts?: { lane: string };
}

/** The script that creates the cluster and its lanes. */
export function provisioningOf({ initFlags, autoRecover, lanes, ownLanes }: Deployment): string[][] {
  return [
    ['cluster', 'init', ...initFlags, ...(autoRecover ? [] : ['--no-auto-recover'])],
    ...(lanes.length > 0 ? [['lane', 'add', ...lanes]] : []),
    ...ownLanes.map((lane) => ['cluster', 'init', '--lane', lane, ...initFlags]),
  ];
}

/** Undefined: the deployment has nothing that this change is about. */
export async function changeOf(
  { what, at }: Event & { is: 'change' },
  site: Site,
  autoRecover: boolean | undefined,
): Promise<Change | undefined> {
  const added = site.lanes.filter((lane) => !site.deployment.ownLanes.includes(lane));
  const lane = pick(site.servedLanes(), at);
  const inLane = lane ? ['--lane', lane] : [];
  const everyLane = site.lanes.length > 0 ? ['--lanes', '*'] : [];
  const node = pick([...site.listed.keys()], at)!;
  const fleet = site.services.filter(({ duty }) => 'lanes' in duty && duty.lanes === '*');
  const unique = site.transcript.length;
  switch (what) {
    case 'set window': {
      const window = `${25 + unique}h`;
      const after = (isDone: boolean) => void (site.window &&= isDone ? window : undefined);
      const selection = site.servedLanes().includes('') ? [] : ['--lane', '_default'];
      return { words: ['cluster', 'set', '--dedup-window', window, '--yes', ...selection], after };
    }
    case 'switch recovery':
      return { words: ['cluster', 'set', '--auto-recover', autoRecover ? 'off' : 'on', '--yes'] };
    case 'add lane': {
      const name = `n${unique}`;
      const { hasLoneLanes } = site.deployment;
      if (fleet.length === 0 && !hasLoneLanes) return undefined;
      const own = hasLoneLanes && { starts: { lane: name } };
      const after = () => void (site.lanes = [...new Set([...site.lanes, name])]);
      return { words: ['lane', 'add', name], after, isFinishedByRepeating: true, ...own };
    }
    case 'remove lane': {
      const name = pick(added.slice(1), at);
      if (name === undefined || fleet.length === 0) return undefined;
      const after = () => void (site.lanes = site.lanes.filter((one) => one !== name));
      return { words: ['lane', 'rm', name], after, isFinishedByRepeating: true };
    }
    case 'hold':
      return { words: ['hold', '--for', '1h', '--reason', `work ${unique}`, ...inLane] };
    case 'stepdown':
      return { words: ['stepdown', '--yes', ...inLane] };
    case 'pin':
    case 'move':
      return fleet.length === 0 ? undefined : { words: ['lane', what, pick(added, at)!, '--to', pick(fleet, at)!.id] };
    case 'add node':
    case 'replace node': {
      const name = `r${site.servers.size + 1}`;
      const url = await site.startServer(name);
      const id = what === 'add node' ? name : node;
      const words =
        what === 'add node'
          ? ['cluster', 'resize', '--add', `${id}=${url}`]
          : ['node', 'replace', '--on', id, '--to', url];
      const after = (isDone: boolean) => void (isDone && site.listed.set(id, url));
      return { words: [...words, ...everyLane, '--yes'], after, isFinishedByRepeating: true };
    }
    case 'remove node': {
      if (site.listed.size < 4) return undefined;
      const after = (isDone: boolean) => void (isDone && site.listed.delete(node));
      return {
        words: ['cluster', 'resize', '--remove', node, ...everyLane, '--yes'],
        after,
        isFinishedByRepeating: true,
      };
    }
    case 'admit':
      return { words: ['node', 'admit', '--on', node, '--yes', ...inLane] };
    case 'heal':
      return { words: ['epoch', 'heal', '--yes', ...inLane] };
    case 'upgrade':
      return { words: ['cluster', 'upgrade', '--yes'] };
    case 'forget': {
      const gone = pick(
        site.services.filter(({ state }) => state !== 'enabled'),
        at,
      );
      return gone && { words: ['store', 'forget', gone.id, '--yes', '--never-runs-again'] };
    }
  }
}
