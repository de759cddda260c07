// A planned move: stop everything, copy every store, recover from the copies, and start the sequencers.
import type { Changes } from './changes.js';
import { Failure, type Service, type Site } from './site.js';
import type { MoveCluster } from './story.js';

/** `meanwhile` runs after the stores were copied too early. */
export async function moveCluster(
  site: Site,
  changes: Changes,
  move: MoveCluster,
  meanwhile: () => Promise<void>,
): Promise<void> {
  const moving = site.services.filter(({ running }) => running);
  const copies = new Map(moving.map((service) => [service, site.newDir('moved')]));
  if (move.isCopiedEarly) {
    copyStores(site, copies);
    await meanwhile();
  }
  site.note('# every sequencer gets SIGTERM');
  for (const service of site.services) await site.end(service, 'SIGTERM');
  if (!move.isCopiedEarly) copyStores(site, copies);
  await restartServers(site, move.nodes);
  const starting = [];
  for (const [service, dir] of copies) starting.push(await sequencerFor(site, service, dir, move.originals));
  await recoverFrom(site, changes, [...copies.values()]);
  for (const service of starting) {
    site.start(service);
    await site.stage.sleep(move.apartMs);
  }
  site.tally.push('clusters are recovered from copies of all stores');
}

function copyStores(site: Site, copies: ReadonlyMap<Service, string>): void {
  for (const [{ dir }, copy] of copies) {
    site.note(`cp -r ${dir} ${copy}`);
    site.stage.copyStore(dir, copy);
  }
}

async function restartServers(site: Site, nodes: MoveCluster['nodes']): Promise<void> {
  site.note(`# the servers are ${nodes}`);
  const members = site.members();
  for (const name of site.servers.keys()) await site.killServer(name);
  if (nodes === 'restarted') return void (await Promise.all(members.map((name) => site.startServer(name))));
  site.servers.clear();
  site.down.clear();
  for (const id of site.listed.keys()) site.listed.set(id, await site.startServer(`moved-${id}`));
}

/** The sequencer that takes the place of `original` after the move. */
async function sequencerFor(
  site: Site,
  original: Service,
  dir: string,
  originals: MoveCluster['originals'],
): Promise<Service> {
  switch (originals) {
    case 'started':
      return original;
    case 'deleted':
      site.note(`rm -r ${original.dir}`);
      site.stage.removeStore(original.dir);
      return Object.assign(original, { dir });
    case 'kept':
      original.state = 'away';
      return Object.assign(await site.add(original.duty), { dir, state: 'enabled' });
  }
}

async function recoverFrom(site: Site, changes: Changes, dirs: readonly string[]): Promise<void> {
  const words = ['cluster', 'recover', ...dirs.flatMap((dir) => ['--store', dir])];
  if (site.lanes.some((lane) => !site.deployment.ownLanes.includes(lane))) words.push('--lanes', '*');
  const dryRun = () => changes.type([...words, '--dry-run', '-o', 'json']);
  let plan = await dryRun();
  if (plan.code === 'OLD_SERVER_SILENT') {
    words.push('--old-server-is-gone', [...site.listed.keys()].join());
    plan = await dryRun();
  }
  if (plan.dataLoss?.risk === 'none') throw new Failure(1, 'a plan that has read only copies states no risk');
  const digest = plan.data?.['digest'];
  const { exit, code, says } =
    typeof digest === 'string' ? await changes.type([...words, '--accept-possible-loss', '--confirm', digest]) : plan;
  if (exit !== 0) throw new Failure(2, `a recovery from copies ends with ${code}`, says);
}
